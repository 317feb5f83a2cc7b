/** Functions of bundles in pooled processes. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { succeededNeed } from '../../../../src/core/cell/state/dependency-results.ts';
import { bench, bundled, lives, temporaryFolder, until } from '../../harness.ts';

const steps = `
  import { spawn } from 'node:child_process';
  import { writeFileSync } from 'node:fs';
  let count = 0;
  export function echo(context) { const { signal, log, progress, ...plain } = context; console.log('hello', plain.params); log('and %s', 'log'); console.error('err'); return plain; }
  export const pid = () => ({ pid: process.pid, count: ++count });
  export const slowPid = async () => { await new Promise((done) => setTimeout(done, 150)); return process.pid; };
  export async function fails() { throw new TypeError('went wrong', { cause: new Error('the disk') }); }
  export const throwsText = () => { throw 'just text'; };
  export const env = () => ({ X: process.env.X ?? 'none', run: process.env.SKEIN_KEY ?? 'none' });
  export const list = () => [1, 2];
  export const nothing = () => {};
  export const big = () => ({ big: 'x'.repeat(1100000) });
  export const exits = () => { console.log('before'); process.exit(5); };
  export const late = async () => { setTimeout(() => { throw new Error('nobody catches'); }, 10); await new Promise(() => {}); };
  export const rejects = async () => { Promise.reject(new Error('nobody awaits')); await new Promise(() => {}); };
  export const dies = () => process.kill(process.pid, 'SIGSEGV');
  export const polite = ({ signal }) => new Promise((done, fail) => signal.addEventListener('abort', () => { console.log('aborted', signal.reason.code); fail(signal.reason); }));
  export const child = () => new Promise((done) => spawn('sh', ['-c', 'echo from a child'], { stdio: 'inherit' }).on('close', () => done()));
  export const flood = () => { for (let i = 0; i < 200000; i++) console.log('line ' + i); };
  export const number = 7;
`;

test('a function receives its context, and returns values and a log tail', async (t) => {
  const { run } = bench(t);
  const outcome = await run(
    bundled(steps, 'echo', {
      params: { a: 1 },
      needs: { split: { parts: [1] } },
      env: { X: '1' },
      spec: { env: { Y: '2' } },
      fence: 99_999_999,
      attempt: 3,
    }),
  );
  assert.equal(outcome.error, null);
  assert.deepEqual(outcome.values, {
    params: { a: 1 },
    needs: { split: { ...succeededNeed, outputs: { parts: [1] } } },
    env: { X: '1', Y: '2' },
    attempt: 3,
    fence: 99_999_999,
    runId: 'r1-c0ffee',
    runName: 'demo',
    module: 'build',
    idempotencyKey: 'key-1',
    inputs: {},
    workDir: '',
    checkpointDir: '',
  });
  assert.equal(outcome.tail, 'hello { a: 1 }\nand log\nerr\n');
});

test('the function pool reports every kind of return value and failure [full]', async (t) => {
  const { run } = bench(t, { maxPooled: 1 });
  assert.deepEqual((await run(bundled(steps, 'list'))).values, { value: [1, 2] });
  assert.deepEqual((await run(bundled(steps, 'nothing'))).values, {});
  assert.deepEqual((await run(bundled(steps, 'env', { env: { X: 'set' } }))).values, {
    X: 'set',
    run: 'none',
  });
  assert.deepEqual((await run(bundled(steps, 'env'))).values, { X: 'none', run: 'none' });
  assert.equal((await run(bundled(steps, 'child'))).tail, 'from a child\n');
  assert.match(
    (await run(bundled(steps, 'flood'))).tail,
    /^\[\d+ bytes cut\]\nline [^]*line 199999\n$/,
  );
  const failures: [string, string, RegExp][] = [
    [
      'fails',
      'MODULE_THREW',
      /^TypeError: went wrong\n {2}caused by Error: the disk\n {4}at fails \(.*\.mjs:8:/,
    ],
    ['throwsText', 'MODULE_THREW', /^threw 'just text'/],
    ['big', 'MODULE_OUTPUT', /value "big" takes 1100002 bytes/],
    ['exits', 'MODULE_EXIT', /process exited with exit code 5/],
    ['late', 'MODULE_THREW', /^uncaught error: Error: nobody catches/],
    ['rejects', 'MODULE_THREW', /^uncaught error: Error: nobody awaits/],
    ['dies', 'MODULE_SIGNAL', /process was killed by SIGSEGV/],
    ['absent', 'MODULE_SPAWN', /steps\.ts exports no function "absent"; it exports .*echo/],
    ['number', 'MODULE_SPAWN', /exports no function "number"/],
  ];
  for (const [name, code, message] of failures) {
    const outcome = await run(bundled(steps, name));
    assert.equal(outcome.error?.code, code, `${name}: ${outcome.error?.message}`);
    assert.match(outcome.error?.message ?? '', message);
    if (code === 'MODULE_THREW') assert.match(outcome.tail, /^(\w*Error: |'just text'\n$)/);
    else assert.equal(outcome.tail, name === 'exits' ? 'before\n' : '');
  }
  assert.ok((await run(bundled(steps, 'nothing'))).ok, 'the pool goes on');
});

test('reports why a code bundle cannot be loaded [full]', async (t) => {
  const { run } = bench(t);
  const broken = await run(bundled('export const f = ;', 'f'));
  assert.equal(broken.error?.code, 'MODULE_SPAWN');
  assert.match(broken.error?.message ?? '', /could not be loaded: SyntaxError/);
  const missing = await run(bundled('export const f = 1;', 'f', { bundle: () => undefined }));
  assert.match(
    missing.error?.message ?? '',
    /the run does not contain bundle [0-9a-f]{12} for \.\/steps\.ts/,
  );
});

test('requeues a module if its code bundle cannot be written, and runs it on the next attempt [full]', async (t) => {
  const { run, workDir } = bench(t);
  assert.ok((await run(bundled(steps, 'nothing'))).ok);
  const [supervisor] = readdirSync(workDir).filter((name) => name.startsWith('s-'));
  const late = bundled(`${steps}\n// late`, 'pid');
  assert.ok(late.spec.action.type === 'bundle');
  const inTheWay = join(workDir, supervisor!, `${late.spec.action.bundle}.mjs`);
  mkdirSync(inTheWay);
  assert.equal((await run(late)).error?.code, 'NODE_EXHAUSTED');
  rmdirSync(inTheWay);
  const again = await run(bundled(`${steps}\n// late`, 'pid'));
  assert.ok(again.ok, again.error?.message);
});

test('reuses a process only for sequential calls to the same code bundle [full]', async (t) => {
  const { run } = bench(t, { maxPooled: 3 });
  const first = await run(bundled(steps, 'pid'));
  const second = await run(bundled(steps, 'pid', { runId: 'r2-c0ffee' as never }));
  assert.equal(first.values['pid'], second.values['pid']);
  assert.equal(second.values['count'], 2);
  const other = await run(bundled(`${steps}\n// another`, 'pid'));
  assert.notEqual(other.values['pid'], first.values['pid']);
  const many = await Promise.all(Array.from({ length: 9 }, () => run(bundled(steps, 'slowPid'))));
  const pids = new Set(many.map((outcome) => outcome.values['value']));
  assert.ok(pids.size >= 2 && pids.size <= 3, `${pids.size} processes`);
});

test('old and new code keep their processes while their calls alternate [full]', async (t) => {
  const { run } = bench(t, { maxPooled: 1 });
  const pidOf = async (release: number): Promise<number> =>
    Number((await run(bundled(`${steps}\n// ${release}`, 'pid'))).values['pid']);
  const [older, newer] = [await pidOf(1), await pidOf(2)];
  assert.deepEqual([await pidOf(1), await pidOf(2)], [older, newer]);
  await pidOf(3);
  assert.ok(await until(() => !lives(older)), 'a third bundle replaces a process');
});

for (const [name, hook] of Object.entries({
  'a SIGTERM listener that raises the signal again': `
    setInterval(() => {}, 1000);
    process.once('SIGTERM', () => flush().then(() => process.kill(process.pid, 'SIGTERM')));`,
  'a SIGTERM listener that never exits': `setInterval(() => {}, 1000); process.on('SIGTERM', flush);`,
  'a beforeExit listener': `process.once('beforeExit', flush);`,
  'an exit listener': `setInterval(() => {}, 1000); process.on('exit', write);`,
}))
  test(`an idle process runs ${name}, and ends [full]`, async (t) => {
    const { run } = bench(t, { maxPooled: 1 });
    const file = join(temporaryFolder(t), 'flushed');
    const source = `${steps}
      const write = () => writeFileSync(${JSON.stringify(file)}, '');
      const flush = () => new Promise((done) => setTimeout(done, 50)).then(write);
      ${hook}`;
    const pid = Number((await run(bundled(source, 'pid'))).values['pid']);
    for (const release of [2, 3]) await run(bundled(`${steps}\n// ${release}`, 'pid'));
    assert.ok(await until(() => !lives(pid), 20_000));
    assert.ok(existsSync(file));
  });

test('an execution that is waiting for a process can be cancelled [full]', async (t) => {
  const { run, executor } = bench(t, { maxPooled: 1, graceMs: 100 });
  const holder = bundled(steps, 'polite');
  const waiter = bundled(steps, 'nothing');
  const held = run(holder);
  const waiting = run(waiter);
  executor.cancel(waiter.fence, 'grace', 'MODULE_CANCELLED');
  assert.equal((await waiting).error?.code, 'MODULE_CANCELLED');
  executor.cancel(holder.fence, 'now', 'NODE_STOPPING');
  assert.equal((await held).error?.code, 'NODE_STOPPING');
  assert.ok((await run(bundled(steps, 'nothing'))).ok);
});

test('no function starves when there are more code bundles than processes [full]', async (t) => {
  const { run } = bench(t, { maxPooled: 2 });
  const bundles = Array.from(
    { length: 5 },
    (_, index) => `export const f = () => ({ n: ${index} });`,
  );
  const outcomes = await Promise.all(
    Array.from({ length: 50 }, (_, index) => run(bundled(bundles[index % 5] ?? '', 'f'))),
  );
  assert.deepEqual(
    outcomes.map((outcome) => outcome.values['n']),
    Array.from({ length: 50 }, (_, index) => index % 5),
  );
});

test('idle function processes exit when the executor stops [full]', async (t) => {
  const { run, executor } = bench(t);
  const pid = Number((await run(bundled(steps, 'pid'))).values['pid']);
  assert.ok(lives(pid));
  await new Promise<void>((resolve) => executor.stop(resolve));
  assert.ok(await until(() => !lives(pid)));
});

test('the process pool grows beyond the core count when functions are waiting [full]', async (t) => {
  const { run } = bench(t, { maxPooled: 6 });
  const folder = temporaryFolder(t);
  const waiting = `import { existsSync, writeFileSync } from 'node:fs';
    export async function f({ env }) {
      const file = env.FOLDER + '/' + process.pid;
      writeFileSync(file, '');
      while (existsSync(file)) await new Promise((done) => setTimeout(done, 20));
    }`;
  const ended = Promise.all(
    Array.from({ length: 6 }, () => run(bundled(waiting, 'f', { env: { FOLDER: folder } }))),
  );
  assert.ok(await until(() => readdirSync(folder).length === 6), 'each call has its own process');
  for (const pid of readdirSync(folder)) rmSync(join(folder, pid));
  assert.ok((await ended).every(({ ok }) => ok));
});

test('the process pool grows when short calls keep waiting briefly [full]', async (t) => {
  const cores = availableParallelism();
  const { run } = bench(t, { maxPooled: cores + 1 });
  const code = `export const f = () => new Promise((done) => setTimeout(done, 5, { pid: process.pid }));`;
  const pids = new Set<unknown>();
  const call = async () => pids.add((await run(bundled(code, 'f'))).values['pid']);
  // With these processes warm, no later call waits for long.
  await Promise.all(Array.from({ length: cores }, call));
  const chain = async () => {
    for (let at = 0; at < 1000 && pids.size <= cores; at++) await call();
  };
  await Promise.all(Array.from({ length: cores + 1 }, chain));
  assert.equal(pids.size, cores + 1);
});
