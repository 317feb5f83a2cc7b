/** Which differences in `env` give calls different processes. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { build } from 'esbuild';
import type { RunId } from '../../../../src/core/lib/ids.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { bench, bundled, temporaryFolder, until, type ExecutionOptions } from '../../harness.ts';
import { taskCall } from './task-calls.ts';

const READS_IN_CALL = 'const tasks = { f: () => process.env.ID };';
const READS_ON_FIRST_USE = 'let id; const tasks = { f: () => (id ??= process.env.ID) };';
const RUN_ID = { ID: '${{ run.id }}' };

/** Returns a function that runs calls in turn, and reports their values and number of processes. */
function runner(t: TestContext) {
  const { run } = bench(t, { maxPooled: 1, evaluate: evaluateEnv });
  return async (calls: readonly Execution[]): Promise<{ values: unknown[]; processes: number }> => {
    const results = [];
    for (const call of calls) {
      const { error, values } = await run(call);
      assert.equal(error, null);
      results.push(values);
    }
    const processes = new Set(results.map(({ pid }) => pid)).size;
    return { values: results.map(({ value }) => value), processes };
  };
}

/** Returns the options of two calls that differ in their run, trigger time and item. */
function twoRuns(): ExecutionOptions[] {
  return [1, 2].map((n) => ({
    runId: `r${n}` as RunId,
    trigger: { name: 'nightly', kind: 'schedule', time: n * 1000 },
    item: { index: n, value: `item${n}`, file: null },
  }));
}

function twoCalls(source: string, env: Record<string, string>): Execution[] {
  return twoRuns().map((options) => taskCall(source, 'f', { ...options, spec: { env } }));
}

test("the run's ID, a trigger's time and the item cost no process [full]", async (t) => {
  const run = runner(t);
  const cases: [Record<string, string>, string[]][] = [
    [RUN_ID, ['r1', 'r2']],
    [{ ID: '${{ trigger.time }}' }, ['1970-01-01T00:00:01Z', '1970-01-01T00:00:02Z']],
    [{ ID: '${{ item }}' }, ['item1', 'item2']],
    [{ ID: '${{ run.name }}/${{ toJSON(item) }}' }, ['f/"item1"', 'f/"item2"']],
    [{ ID: "${{ format('{0}/{1}', run.name, env.RUN) }}", RUN: '${{ run.id }}' }, ['f/r1', 'f/r2']],
  ];
  for (const [env, values] of cases)
    assert.deepEqual(await run(twoCalls(READS_IN_CALL, env)), { values, processes: 1 });
});

test("the run's ID in a pipeline's `env` costs a plain function no process [full]", async (t) => {
  const source = 'export const f = () => ({ pid: process.pid, value: process.env.ID });';
  const calls = twoRuns().map((options) => bundled(source, 'f', { ...options, env: RUN_ID }));
  assert.deepEqual(await runner(t)(calls), { values: ['r1', 'r2'], processes: 1 });
});

test('a file may list, set and keep `process.env` without costing a process [full]', async (t) => {
  const source = `
    const { env } = process;
    env.NAMES = Object.keys(env).filter((name) => name === 'ID');
    env.CI = 'changed';
    const tasks = { f: () => [structuredClone(env).ID, process.env.NAMES, process.env.CI].join() };`;
  assert.deepEqual(await runner(t)(twoCalls(source, RUN_ID)), {
    values: ['r1,ID,changed', 'r2,ID,changed'],
    processes: 1,
  });
});

const readsWhileLoading = {
  'by name': 'const id = process.env.ID;',
  'after an await': 'await new Promise((done) => setTimeout(done, 5)); const id = process.env.ID;',
  'through an import': "import { env } from 'node:process'; const id = env.ID;",
  'by spreading': 'const id = { ...process.env }.ID;',
  'from the entries': "const id = new Map(Object.entries(process.env)).get('ID');",
  'from a descriptor': "const id = Object.getOwnPropertyDescriptor(process.env, 'ID').value;",
  'from a clone': 'const id = structuredClone(process.env).ID;',
  'in start-up work that nothing awaits':
    'const id = new Promise((done) => setTimeout(done, 200)).then(() => process.env.ID);',
  'in a child process': `import { execFileSync } from 'node:child_process';
    const id = String(execFileSync(process.execPath, ['-p', 'process.env.ID'])).trim();`,
  'in an asynchronous child process': `import { execFile } from 'node:child_process';
    const id = new Promise((done) =>
      execFile(process.execPath, ['-p', 'process.env.ID'], (_, text) => done(text.trim())));`,
  'in a worker thread': `import { Worker } from 'node:worker_threads';
    const code = "require('node:worker_threads').parentPort.postMessage(process.env.ID)";
    const id = new Promise((done) => new Worker(code, { eval: true }).on('message', done));`,
};

for (const [how, code] of Object.entries(readsWhileLoading))
  test(`a value that loading reads ${how} is right for each call [full]`, async (t) => {
    const calls = twoCalls(`${code} const tasks = { f: () => id };`, RUN_ID);
    assert.deepEqual((await runner(t)(calls)).values, ['r1', 'r2']);
  });

test('a value that start-up work reads between calls separates processes [full]', async (t) => {
  const [gate, read] = ['gate', 'read'].map((name) => join(temporaryFolder(t), name)) as [
    string,
    string,
  ];
  const source = `import { existsSync, writeFileSync } from 'node:fs';
    let id;
    const timer = setInterval(() => {
      if (!existsSync(${JSON.stringify(gate)})) return;
      clearInterval(timer);
      id = process.env.ID;
      setImmediate(() => writeFileSync(${JSON.stringify(read)}, ''));
    }, 5);
    const tasks = { f: () => id ?? process.env.ID };`;
  const run = runner(t);
  const [first, second] = twoCalls(source, RUN_ID);
  await run([first!]);
  writeFileSync(gate, '');
  assert.ok(await until(() => existsSync(read)));
  assert.deepEqual((await run([second!])).values, ['r2']);
});

test('a value that a module reads when a call imports it is right for each call [full]', async (t) => {
  const config = 'data:text/javascript,export const id = process.env.ID';
  const source = `const tasks = { f: async () => (await import('${config}')).id };`;
  assert.deepEqual((await runner(t)(twoCalls(source, RUN_ID))).values, ['r1', 'r2']);
});

test('a value that a bundled module reads when a call imports it is right for each call [full]', async (t) => {
  const directory = temporaryFolder(t);
  writeFileSync(join(directory, 'config.ts'), 'export const id = process.env.ID;');
  const contents = "globalThis.read = async () => (await import('./config.ts')).id;";
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: directory },
    bundle: true,
    format: 'esm',
    write: false,
  });
  const source = `${outputFiles[0]!.text} const tasks = { f: () => read() };`;
  assert.deepEqual((await runner(t)(twoCalls(source, RUN_ID))).values, ['r1', 'r2']);
});

test('`process.env` can be cloned inside another value, and sent to a thread [full]', async (t) => {
  const source = `import { Worker } from 'node:worker_threads';
    const config = { env: process.env };
    const code = "const threads = require('node:worker_threads'); threads.parentPort.postMessage(threads.workerData.env.ID)";
    const inThread = () =>
      new Promise((done) => new Worker(code, { eval: true, workerData: config }).on('message', done));
    const tasks = { f: async () => structuredClone([config])[0].env.ID + (await inThread()) };`;
  assert.deepEqual(await runner(t)(twoCalls(source, RUN_ID)), {
    values: ['r1r1', 'r2r2'],
    processes: 1,
  });
});

test('loading an addon counts as reading every variable [full]', async (t) => {
  const source = `try { process.dlopen({}, 'absent.node'); } catch {} ${READS_IN_CALL}`;
  assert.equal((await runner(t)(twoCalls(source, RUN_ID))).processes, 2);
});

test('a variable that Node.js itself reads while loading is right for each call [full]', async (t) => {
  const source = 'const hour = new Date(0).getHours(); const tasks = { f: () => hour };';
  const calls = twoCalls(source, { TZ: "${{ item == 'item1' && 'UTC' || 'Asia/Tokyo' }}" });
  assert.deepEqual((await runner(t)(calls)).values, [0, 9]);
});

test('calls share a process if they agree on the variables that loading has read [full]', async (t) => {
  const source = 'const { ID } = process.env; const tasks = { f: () => ID + process.env.ITEM };';
  const spec = { env: { ...RUN_ID, ITEM: '${{ item }}' } };
  const calls = twoRuns().map(({ item }) =>
    taskCall(source, 'f', { item: item!, runId: 'r' as RunId, spec }),
  );
  assert.deepEqual(await runner(t)(calls), { values: ['ritem1', 'ritem2'], processes: 1 });
});

test("constants, parameters and secrets separate processes, also beside the run's ID [full]", async (t) => {
  const run = runner(t);
  const cases = (db: string): Record<string, string>[] => [
    { ID: db },
    { ID: `${db}?\${{ run.id }}` },
    { ID: '${{ params.db }}' },
    { ID: '${{ params.db }}?${{ run.id }}' },
    { ID: "${{ format('{0}?{1}', params['db'], run.id) }}" },
    { ID: '${{ env.DB }}', DB: '${{ params.db }}?${{ run.id }}' },
  ];
  for (const index of cases('').keys()) {
    const calls = ['east', 'west'].map((db) =>
      taskCall(READS_ON_FIRST_USE, 'f', { params: { db }, spec: { env: cases(db)[index]! } }),
    );
    assert.match((await run(calls)).values.join(), /^east.*,west/, `case ${index}`);
  }
  const spec = { env: { ID: '${{ secrets.DB }}?${{ run.id }}' } };
  const withSecrets = ['sesame-east', 'sesame-west'].map((value) =>
    taskCall('const tasks = { f() {} };', 'f', { secrets: [{ name: 'DB', value }], spec }),
  );
  assert.equal((await run(withSecrets)).processes, 2);
});

test('what the item chooses separates processes, as does an item beside a secret [full]', async (t) => {
  const run = runner(t);
  const cases: Record<string, string>[] = [
    { ID: "${{ item == 'item1' && 'east' || 'west' }}" },
    { ID: '${{ params[item] }}' },
    { ID: '${{ params[env.KEY] }}', KEY: '${{ item }}' },
  ];
  const params = { item1: 'east', item2: 'west' };
  for (const env of cases) {
    const calls = twoRuns().map((options) =>
      taskCall(READS_ON_FIRST_USE, 'f', { ...options, params, spec: { env } }),
    );
    assert.deepEqual((await run(calls)).values, ['east', 'west'], env['ID']);
  }
  const secrets = [{ name: 'PASSWORD', value: 'open-sesame' }];
  const spec = { env: { ID: 'postgres://app:${{ secrets.PASSWORD }}@${{ item }}/db' } };
  const source = 'let url; const tasks = { f: () => (url ??= new URL(process.env.ID)).host };';
  const calls = twoRuns().map((options) => taskCall(source, 'f', { ...options, secrets, spec }));
  assert.deepEqual((await run(calls)).values, ['item1', 'item2']);
});

test("a cached call never gets another run's ID from its process [full]", async (t) => {
  const calls = ['r1', 'r2'].map((id) =>
    taskCall(READS_ON_FIRST_USE, 'f', { runId: id as RunId, spec: { env: RUN_ID, cache: true } }),
  );
  assert.deepEqual((await runner(t)(calls)).values, ['r1', 'r2']);
});
