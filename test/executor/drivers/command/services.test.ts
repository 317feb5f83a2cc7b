/** Goal: the supervisor starts, checks, watches and stops a module's services, and leaves nothing. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { reservePort } from '../../../../src/executor/drivers/command/services/ports.ts';
import { killQuietly } from '../../../../src/executor/process/process-killer.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { decodeServices } from '../../../../src/upgrade/services/stored-services.ts';
import { bench, execution, hasLaunchers, lives, temporaryFolder, until } from '../../harness.ts';

const noRedis = spawnSync('redis-server', ['--version']).status !== 0 && 'needs redis-server';
const noIpv6 =
  !Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === '::1')) &&
  'needs IPv6';

/** Compiles a module as a user writes it. Its commands find the test's directory in `$D`. */
async function compiled(module: object, directory = ''): Promise<Execution> {
  const text = JSON.stringify({ modules: { a: module } });
  const [spec] = (await compileRun(await loadPipeline({ text, file: 'p.json' }))).modules;
  return execution(spec!.action, { spec: spec!, env: { D: directory, NODE: process.execPath } });
}

async function lab(t: TestContext, module: object, { executor, run } = bench(t)) {
  const directory = temporaryFolder(t);
  const started = await compiled(module, directory);
  const read = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), 'utf8') : '';
  const written = async (name: string): Promise<string> => {
    assert.ok(await until(() => read(name).endsWith('\n')), `${name} was not written`);
    return read(name);
  };
  return { executor, fence: started.fence, ended: run(started), read, written };
}

/** A service that records its process ID, and runs `onTerm` when it receives SIGTERM. */
function waiting(name: string, onTerm = 'exit'): object {
  return {
    run: `trap '${onTerm}' TERM; echo $$ > "$D/${name}"; while :; do sleep 600 & wait || :; done`,
    ready: `test -s "$D/${name}"`,
  };
}

test('service definitions survive an encoding round trip', async () => {
  const { spec } = await compiled({
    'working-directory': 'a "b"; $c',
    services: { db: { run: 'serve', port: 'P', timeout: '9s' }, 'x.y': { run: 'x', ready: 'y' } },
    run: 'make; skein_service no 1',
  });
  assert.ok(spec.action.type === 'run');
  const enter = String.raw`cd -- "a \"b\"; \$c"; `;
  assert.deepEqual(decodeServices({ command: spec.action.command, env: spec.env }), {
    command: `${enter}make; skein_service no 1`,
    env: {},
    services: [
      { name: 'db', run: `${enter}serve`, port: 'P', ready: '', readyMs: 9_000 },
      { name: 'x.y', run: `${enter}x`, port: '', ready: `${enter}y`, readyMs: 60_000 },
    ],
  });
  const older = { command: 'skein_service() { :; }; skein_service db 9 "" ""; make', env: {} };
  assert.deepEqual(decodeServices(older), { ...older, services: [] });
});

test('services run outside shell job control, have their own logs and stop in reverse order', async (t) => {
  const { ended, read } = await lab(t, {
    services: {
      first: waiting('first', 'echo bye; echo first >> "$D/order"; exit'),
      second: {
        ...waiting('second', 'sleep 0.1; echo second >> "$D/order"; exit'),
        // Only the last command of a check decides.
        ready: 'false; yes | grep -q y && test -s "$D/second"',
      },
    },
    run: 'echo client & wait $!; wait; jobs -p; echo command > "$D/order"',
  });
  const { error, tail, remark } = await ended;
  assert.deepEqual([error, tail, remark], [null, 'client\n', undefined]);
  assert.equal(read('order'), 'command\nsecond\nfirst\n');
});

/** Two services that exit with 11 and 12 on SIGTERM, after a moment. */
const slowServices = {
  one: waiting('one', 'sleep 0.1; echo 1 >> "$D/ended"; exit 11'),
  two: waiting('two', 'sleep 0.1; echo 2 >> "$D/ended"; exit 12'),
};

/** Returns what a command prints as a module with services, and what it prints in plain bash. */
async function inBashAndSkein(
  t: TestContext,
  shared: ReturnType<typeof bench>,
  command: string,
  bashRuns: 'stored' | 'alone',
): Promise<[string, string]> {
  const run = `exec > "$D/out" 2> /dev/null; touch "$D/ended"; ${command}\nsort "$D/ended"`;
  const module = { services: slowServices, run };
  const { spec } = await compiled(module);
  assert.ok(spec.action.type === 'run');
  const D = temporaryFolder(t);
  const script = bashRuns === 'stored' ? spec.action.command : run;
  const env = { PATH: process.env['PATH'], D, ...spec.env };
  const bash = spawn('bash', ['-ec', script], { env, stdio: 'ignore', detached: true });
  t.after(() => killQuietly(-bash.pid!, 'SIGKILL'));
  assert.deepEqual(await once(bash, 'exit'), [0, null]);
  const { ended, read } = await lab(t, module, shared);
  assert.equal((await ended).error, null, command);
  return [read('out'), readFileSync(join(D, 'out'), 'utf8')];
}

// Level 4 ran the stored text, which starts the services as jobs.
test('a command can use `kill` and `wait` on its services as shell jobs [full]', async (t) => {
  const shared = bench(t);
  for (const command of [
    'kill %1; wait %1 || echo $?',
    'set -u; IFS=:; kill -s TERM %%; wait %2 || echo $?',
    'kill -9 "$!"; wait ${!} || echo $?',
    'pid=$!; true & wait $!; env kill $pid; wait $pid || echo $?',
    'kill $(jobs -p); wait',
    'jobs -p | wc -l; kill -0 %1 %2',
    "trap 'kill %1 %2' EXIT",
    'true & wait $!; kill %1 %2; wait',
    'true & wait $!; kill $(jobs -p); wait',
    'sleep 600 & kill -9 %3; wait $! || echo $?',
  ])
    assert.equal(...(await inBashAndSkein(t, shared, command, 'stored')), command);
});

test("services do not interfere with a command's job control [full]", async (t) => {
  const shared = bench(t);
  for (const command of [
    'sleep 600 & kill -9 %1; wait',
    'jobs -p; wait $(jobs -p)',
    'for n in 1 2; do wait $!; echo $n & done; wait $(jobs -p)',
    'next() { wait $!; echo $1 & }; next 1; next 2; wait',
    'eval "$NO_JOBS"; wait $! $(jobs -p)',
    'if false; then true & fi; echo "[$!]"; kill $(jobs -p) || echo none; wait',
    '(sleep 0.5; exit 3) & wait %1 || echo $?',
    'sleep 0.1 & while kill -0 %1; do sleep 0.1; done',
    // After a bare `wait`, bash keeps the job only if it had already ended, which is a race.
    'true & wait $!; kill %1 || echo none; kill $(jobs -p) || echo none; wait',
    'stop() { wait $! || echo $?; }; jobs -p; (exit 4) & stop; echo \'$!\' "\\$!"',
  ])
    assert.equal(...(await inBashAndSkein(t, shared, command, 'alone')), command);
});

test('`$!` is the PID of the service, not of a wrapper shell [full]', async (t) => {
  const program = `process.on("SIGTERM", () => process.exit()); fs.writeFileSync("up", ""); setInterval(() => {}, 1e3)`;
  const services = { a: { run: `"$NODE" -e '${program}'`, ready: 'test -e up' } };
  const { ended } = await lab(t, { services, run: 'kill $!; wait $!' });
  assert.equal((await ended).error, null);
});

test('a service that exits before it is ready fails the module, and its last output is shown [full]', async (t) => {
  const { ended, read } = await lab(t, {
    services: { up: waiting('up'), db: { run: 'seq 30; exit 3', ready: 'sleep 600' } },
    run: 'echo never',
  });
  const { error, tail, exitCode } = await ended;
  const message = 'service db exited with code 3 before it was ready';
  assert.deepEqual([error, exitCode], [{ code: 'MODULE_SERVICE', message }, null]);
  assert.match(tail, /^\[db\] 21\n(?:.*\n){8}\[db\] 30\n$/);
  assert.ok(!lives(Number(read('up'))));
});

test('a readiness check that hangs is killed at the timeout [full]', async (t) => {
  const ready = 'echo $$ > "$D/check"; sleep 600';
  const { ended, read, executor, fence } = await lab(t, {
    services: { db: { run: 'sleep 600', ready, timeout: '2s' } },
    run: 'echo never',
  });
  assert.ok(await until(() => executor.progress(fence)?.awaitedService === 'db'));
  assert.equal((await ended).error?.message, 'service db was not ready within 2 s');
  assert.ok(read('check') === '' || !lives(Number(read('check'))));
});

for (const exitCode of [0, 1])
  test(`a service crash is reported, but the command's exit code ${exitCode} determines the outcome [full]`, async (t) => {
    const { ended, executor, fence, written } = await lab(t, {
      services: { db: waiting('db', 'seq 50; echo corrupt page; exit 7') },
      run: `trap 'exit ${exitCode}' USR1; echo $$ > "$D/command"; kill "$(cat "$D/db")"; sleep 600 & wait`,
    });
    const message = 'service db exited with code 7 while it was in use';
    let log = '';
    const poll = (): boolean => {
      executor.readLog(
        fence,
        0,
        1000,
        (piece) => (log = Buffer.from(piece?.bytes ?? []).toString()),
      );
      return log.includes(message);
    };
    assert.ok(await until(poll));
    process.kill(Number(await written('command')), 'SIGUSR1');
    const { error, remark, tail } = await ended;
    assert.equal(tail, `[db] 48\n[db] 49\n[db] 50\n[db] corrupt page\n${message}\n`);
    assert.equal(error?.message ?? remark, exitCode === 0 ? message : `exit code 1 (${message})`);
  });

test('cancellation stops the command first, then its services [full]', async (t) => {
  const { ended, executor, fence, read, written } = await lab(t, {
    grace: '10m',
    services: { db: waiting('db', 'echo db >> "$D/order"; exit') },
    run: `trap 'sleep 0.2; echo command >> "$D/order"; exit' TERM; echo > "$D/up"; sleep 600 & wait`,
  });
  await written('up');
  executor.cancel(fence, 'grace', 'MODULE_CANCELLED');
  assert.equal((await ended).error?.code, 'MODULE_CANCELLED');
  assert.equal(read('order'), 'command\ndb\n');
  assert.ok(!lives(Number(read('db'))));
});

for (const [when, file, run, ready] of [
  ['starting', 'db', 'true', 'false'],
  ['in use', 'up', 'echo > "$D/up"; sleep 600', 'test -s "$D/db"'],
  ['stopping', 'term', 'true', 'test -s "$D/db"'],
] as const)
  test(`lease expiry kills a service that is ${when} [full]`, async (t) => {
    const { ended, executor, read, written } = await lab(t, {
      effectful: true,
      grace: '10m',
      services: { db: { ...waiting('db', 'echo > "$D/term"'), ready } },
      run,
    });
    await written(file);
    executor.setFenceDeadline(performance.now());
    assert.equal((await ended).error?.code, when === 'stopping' ? undefined : 'MODULE_FENCED');
    assert.ok(!lives(Number(read('db'))));
  });

test('a service that listens only on ::1 becomes ready [full]', { skip: noIpv6 }, async (t) => {
  const run = `"$NODE" -e 'require("net").createServer().listen(process.env.PORT, "::1")'`;
  const { ended } = await lab(t, { services: { web: { run, port: 'PORT' } }, run: 'true' });
  assert.equal((await ended).error, null);
});

test('a service is never assigned a TCP port that is reserved or in use', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  const range = { from: port, to: port + 1 };
  await assert.rejects(reservePort(range), /no free port/);
  await new Promise((resolve) => server.close(resolve));
  const first = await reservePort(range);
  await assert.rejects(reservePort(range), /no free port/);
  first.release();
  const second = await reservePort(range);
  t.after(() => second.release());
  assert.equal(second.number, port);
});

const redis = (options: string): object => ({
  run: `redis-server --bind 127.0.0.1 --port "$PORT" --pidfile "$D/pid" --dir "$D" --save '600 1' ${options}`,
  port: 'PORT',
});
const SET =
  'exec 3<>/dev/tcp/127.0.0.1/$PORT; echo set a 1 >&3; head -c 3 <&3; cp "$D/pid" "$D/up"';

for (const daemonize of ['no', 'yes']) {
  const skip = noRedis || (daemonize === 'yes' && !hasLaunchers && 'needs Perl on Linux');
  const services = { redis: redis(`--daemonize ${daemonize}`) };

  test(
    `Redis with daemonize ${daemonize} saves its data when it is stopped [full]`,
    { skip },
    async (t) => {
      const { ended, read } = await lab(t, { services, grace: '1m', run: SET });
      const { error, tail, remark } = await ended;
      assert.deepEqual([error, tail, remark], [null, '+OK', undefined]);
      assert.match(read('dump.rdb'), /^REDIS/);
      assert.ok(!lives(Number(read('up'))));
    },
  );

  test(
    `Redis with daemonize ${daemonize} does not outlive the supervisor [full]`,
    { skip },
    async (t) => {
      const { ended, executor, written } = await lab(t, { services, run: `${SET}; sleep 600` });
      const pid = Number(await written('up'));
      process.kill(executor.supervisorPid!, 'SIGKILL');
      assert.equal((await ended).error?.code, 'SUPERVISOR_LOST');
      assert.ok(await until(() => !lives(pid)));
    },
  );
}
