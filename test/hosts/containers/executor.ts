/** Modules and services in containers, on the executor alone. It runs in an engine box. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { invocationSpecOf } from '../../../src/cli/commands/exec/invocation.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { findEngine, forgetEngine } from '../../../src/executor/capabilities/container-engine.ts';
import { probeFixedPath } from '../../../src/executor/capabilities/fixed-path.ts';
import { killQuietly } from '../../../src/executor/process/process-killer.ts';
import { readProcesses } from '../../../src/executor/process/process-table.ts';
import { traceparentOf } from '../../../src/io/tracing/ids.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import {
  bench,
  execution,
  runOn,
  temporaryFolder,
  until,
  type ExecutionOptions,
} from '../../executor/harness.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { boxEngine, TEST_IMAGE } from '../support/engine-box.ts';

const client = boxEngine === 'docker' ? 'docker' : 'podman';
const engine = (...args: string[]): string =>
  execFileSync(client, args, { encoding: 'utf8', stdio: 'pipe' });
const containers = (): string[] => engine('ps', '-aq').split('\n').filter(Boolean);

/** Creates an image from the box's files, with these Dockerfile instructions. */
function image(name: string, ...changes: string[]): string {
  const archive = join(process.env['BOX_DIR']!, 'busybox.tar');
  engine('import', ...changes.flatMap((change) => ['-c', change]), archive, name);
  return name;
}

/** Modules are written as in a pipeline. `volumes` gives them the test's directory at the same path. */
function lab(t: TestContext, isTraced = false) {
  const shared = temporaryFolder(t);
  const tools = bench(t, { evaluate: evaluateEnv, ...(isTraced && { traceRatio: 1 }) });
  const compile = async (module: object, options?: ExecutionOptions) => {
    const text = JSON.stringify({ modules: { a: module } });
    const [spec] = (await compileRun(await loadPipeline({ text, file: 'p.json' }))).modules;
    return execution(spec!.action, { ...options, spec: spec!, env: { D: shared } });
  };
  return {
    ...tools,
    shared,
    container: { image: TEST_IMAGE, volumes: [`${shared}:${shared}`] },
    compile,
    run: async (module: object, options?: ExecutionOptions) =>
      tools.run(await compile(module, options)),
    written: async (name: string) =>
      assert.ok(await until(() => existsSync(join(shared, name)), 60_000), `no file ${name}`),
  };
}

test('a traced execution passes TRACEPARENT into its container', async (t) => {
  const { compile, container, executor } = lab(t, true);
  const traced = await compile({ container, run: 'echo "$TRACEPARENT"' });
  const { tail } = await runOn(executor, traced);
  assert.equal(tail, `${traceparentOf(traced.runId, traced.fence, 1)}\n`);
});

test('a command in a container has the CPU priority of modules', async (t) => {
  const { compile, container, shared } = lab(t);
  const { run } = bench(t, { nice: 7 });
  const niceIn = async (volumes: readonly string[]): Promise<number> => {
    const script = "cut -d ' ' -f 19 /proc/self/stat";
    const outcome = await run(await compile({ container: { ...container, volumes }, run: script }));
    assert.equal(outcome.error, null, outcome.tail);
    return Number(outcome.tail);
  };
  // The test image has no `nice`, which must not keep a command from running.
  const inherited = await niceIn([]);
  const nice = join(shared, 'nice');
  writeFileSync(nice, '#!/bin/sh\nrenice -n "$2" -p $$; shift 2; exec "$@"\n', { mode: 0o755 });
  assert.equal(await niceIn([`${nice}:/usr/bin/nice:ro`]), Math.min(inherited + 7, 19));
});

test('the program of `skein exec` runs in its directory inside the container', async (t) => {
  const { compile, container, shared } = lab(t);
  const module = await compile({ container, run: 'exit 99' });
  const script = 'echo {/.} > /dev/stdout; busybox echo "$A ${PWD#"$SKEIN_WORK_DIR"}"';
  const invocation = invocationSpecOf(
    {
      words: [`${script}; echo error >&2; exit 3`],
      isShell: true,
      env: new Map([['A', "it's"]]),
      directory: 'files/here',
      directories: [],
      hasStdin: false,
      capturesStdout: true,
    },
    true,
    true,
  );
  const files = executorFileStore(testBlobs(join(shared, 'blobs')).store);
  const outputs = [{ name: 'stdout', pattern: 'stdout' }];
  const outcome = await bench(t, { files }).run({
    ...module,
    spec: { ...module.spec, invocation, outputsOnFailure: true, files: { inputs: [], outputs } },
    item: { index: 0, value: 'd/a b.c', file: null },
  });
  assert.deepEqual([outcome.exitCode, outcome.tail], [3, 'error\n']);
  const stdout = readFileSync(files.pathOf(outcome.files!['stdout']!.cid), 'utf8');
  assert.equal(stdout, "a b\nit's /files/here\n");
});

test('a container receives its environment variables, and secrets do not leak to the engine or disk', async (t) => {
  process.env['OF_THE_NODE'] = process.env['http_proxy'] = 'http://localhost:1';
  t.after(() => delete process.env['http_proxy']);
  const { run, container, written, shared, workDir } = lab(t);
  // A short name, an entrypoint that must not run, and a user who cannot write the directory.
  const changes = ['ENV PATH=/own:/bin', 'ENV OWN=1', 'ENTRYPOINT ["false"]', 'USER 999'];
  image('docker.io/library/short:latest', ...changes, 'WORKDIR /bin');
  const odd = `it's "$(odd)"\n\u0010\u0011\\`;
  const secret = 'correct-horse-battery';
  const ended = run(
    {
      container: { ...container, image: '${{ env.IMAGE }}' },
      env: { IMAGE: 'short', TOKEN: '${{ secrets.TOKEN }}', DOCKER_HOST: 'unix:///none', ODD: odd },
      run: `echo "$PATH $OWN $CI \${OF_THE_NODE-unset} \${http_proxy-unset} $DOCKER_HOST $TOKEN"
        printf %s "$ODD" > $D/odd; touch "$HOME/file"; [ "$SKEIN_IMAGE_DIR" -ef /bin ]; [ "$SKEIN_CPUS" = 1 ]
        for n in $(seq 100); do echo $n; echo $n >&2; done; echo last > /dev/stderr
        echo answer=42 >> "$SKEIN_OUTPUT"
        touch $D/waiting; until [ -e $D/odd.seen ]; do sleep 0.1; done; printf end`,
    },
    { secrets: [{ name: 'TOKEN', value: secret }] },
  );
  await written('waiting');
  const inspected = engine('inspect', ...containers());
  assert.match(inspected, /"skein\.execution": "[0-9a-f]+\//);
  assert.match(inspected, /"LogConfig": \{\s*"Type": "none"/);
  assert.ok(!inspected.includes(secret));
  const places = [workDir, process.env['BOX_DIR']!, '/run', ...globSync('/proc/*/cmdline')];
  const grep = ['-rlsF', '--devices=skip', '--exclude-dir=merged', '-f', '-', ...places];
  assert.equal(spawnSync('grep', grep, { input: secret, encoding: 'utf8' }).stdout, '');
  execFileSync('mv', [join(shared, 'odd'), join(shared, 'odd.seen')]);
  const { error, values, tail } = await ended;
  assert.deepEqual([error, values], [null, { answer: '42' }]);
  const numbers = Array.from({ length: 100 }, (_, at) => `${at + 1}\n`.repeat(2)).join('');
  assert.equal(tail, `/own:/bin 1 true unset unset unix:///none ***\n${numbers}last\nend`);
  assert.equal(readFileSync(join(shared, 'odd.seen'), 'utf8'), odd);
  assert.deepEqual(containers(), []);
});

test('steps share a container and its background processes, even after a step times out', async (t) => {
  const { run } = lab(t);
  const { error, tail } = await run({
    container: TEST_IMAGE,
    grace: '10m',
    steps: [
      {
        run: `mkdir /tmp/bin; ln -s /bin/echo /tmp/bin/echo; echo /tmp/bin >> $SKEIN_PATH
          (until [ -e go ]; do sleep 0.1; done; echo background; touch said) &`,
      },
      { run: 'sleep 600', 'timeout-minutes': 0.02, 'continue-on-error': true },
      { run: 'touch go; until [ -e said ]; do sleep 0.1; done; sleep 0.5; which echo; echo $PATH' },
      { run: 'kill 0', 'continue-on-error': true },
    ],
  });
  assert.equal(error, null);
  assert.match(
    tail,
    /timeout of 1.2 s\nbackground\n\/tmp\/bin\/echo\n\/tmp\/bin:\/usr\/bin:\/bin\n$/,
  );
});

test('a containerised command uses bash if available, falls back to sh, and receives SIGTERM', async (t) => {
  const { compile, executor, container, shared, written } = lab(t);
  execFileSync('mkfifo', [join(shared, 'silent')]);
  for (const [name, programs, shell] of [
    ['sh', '/bin/sh', 'plain'],
    ['bash', '/bin/sh /bin/bash', 'pipefail'],
  ] as const) {
    const files = `${programs} $(ldd ${programs} | grep -o '/[^ :]* (' | tr -d '(' | sort -u)`;
    const archive = join(shared, 'image.tar');
    execFileSync('sh', ['-c', `tar -chf ${archive} ${files}`], { stdio: 'pipe' });
    engine('import', '-c', 'ENV PATH=/bin', archive, `localhost/${name}`);
    const started = await compile({
      container: { ...container, image: `localhost/${name}` },
      grace: '10m',
      run: `false | true && echo plain || echo pipefail
        (trap 'echo stopping; exit' TERM; read x < $D/silent & : > $D/${name}; wait) & wait`,
    });
    const ended = runOn(executor, started);
    await written(name);
    executor.cancel(started.fence, 'grace', 'MODULE_CANCELLED');
    const { error, tail } = await ended;
    assert.deepEqual([error?.code, tail], ['MODULE_CANCELLED', `${shell}\nstopping\n`]);
  }
});

test("a failure in a pipe fails the module if the image's sh has pipefail", async (t) => {
  const { run } = lab(t);
  const container = TEST_IMAGE;
  const services = { idle: { container, run: 'sleep 600', ready: 'false | true', timeout: '30s' } };
  const ended = await Promise.all([
    run({ container, run: 'false | cat' }),
    run({ container, steps: [{ run: 'false | cat' }] }),
    run({ container, shell: 'sh', run: 'false | cat', services }),
  ]);
  assert.deepEqual(
    ended.map(({ exitCode }) => exitCode),
    [1, 1, 0],
  );
});

test('the error for a missing program names the container image, even if the node has the program', async (t) => {
  const { run } = lab(t);
  const [program, interpreter] = await Promise.all([
    run({ container: TEST_IMAGE, run: 'bash -c true' }),
    run({ container: TEST_IMAGE, run: `echo '#!/bin/bash' > job; chmod +x job; ./job` }),
  ]);
  assert.equal(
    program.error?.message,
    `exit code 127: command not found in the image ${TEST_IMAGE}`,
  );
  assert.equal(
    interpreter.error?.message,
    `exit code 127: ./job needs the interpreter /bin/bash, which cannot be started in the image ${TEST_IMAGE}`,
  );
});

test("Docker's warning about an ignored option is logged once", async (t) => {
  const container = { image: TEST_IMAGE, options: '--publish 127.0.0.1:8000:80' };
  const { tail } = await lab(t).run({ container, steps: [{ run: 'true' }, { run: 'true' }] });
  assert.match(tail, /^docker: WARNING: Published ports are discarded.*\n$/);
});

test('a node that cannot pass GPUs into a container reports which toolkit is missing', async (t) => {
  const { compile, executor } = lab(t);
  const gpus = [
    { vendor: 'nvidia', id: '63', name: 'A100', memory: 0, uuid: '', path: '' },
  ] as const;
  const { error } = await runOn(executor, {
    ...(await compile({ container: TEST_IMAGE, run: 'true' })),
    gpus,
  });
  assert.match(error?.message ?? '', /; the node needs the NVIDIA Container Toolkit/);
});

test("distinguishes a command's exit code 125 from a container engine failure", async (t) => {
  const { run, shared } = lab(t);
  const absent = join(shared, 'absent');
  const [own, missing, mount, option] = await Promise.all([
    run({ container: TEST_IMAGE, run: 'exit 125' }),
    run({ container: 'localhost/absent', run: 'true' }),
    run({ container: { image: TEST_IMAGE, volumes: `${absent}:/data` }, run: 'true' }),
    run({
      container: { image: TEST_IMAGE, options: '${{ env.OPTION }}' },
      env: { OPTION: '--pid=host' },
      run: 'true',
    }),
  ]);
  assert.deepEqual([own.error?.code, own.exitCode], ['MODULE_EXIT', 125]);
  assert.deepEqual(missing.error, {
    code: 'MODULE_SPAWN',
    message: 'the image localhost/absent was not found on the node',
  });
  assert.match(mount.error?.message ?? '', /could not start a container from .*absent/);
  assert.ok(!existsSync(absent));
  assert.match(option.error?.message ?? '', /cannot contain `--pid`/);
  assert.deepEqual(containers(), []);
});

test('two services with the same fixed port are reachable from the host and from a container', async (t) => {
  const { run, container } = lab(t);
  const serve = 'sleep 1; echo $GREETING ${D-} > /tmp/index.html; exec httpd -f -p 5432 -h /tmp';
  const server = image(
    'localhost/server:1',
    'ENV PATH=/bin',
    'USER 999',
    'EXPOSE 5432',
    'ENTRYPOINT ["sh", "-c"]',
    `CMD ${JSON.stringify([serve])}`,
  );
  const module = (name: string, other: string, urls: string) => ({
    services: { db: { container: server, port: 'PORT', env: { GREETING: name } } },
    run: `get() { for url in ${urls}; do busybox wget -qO- $url; done; }; get
      touch $D/${name}; until [ -e $D/${other} ]; do sleep 0.1; done`,
    timeout: '2m',
  });
  const [plain, enclosed] = await Promise.all([
    run(module('one', 'two', 'http://127.0.0.1:$PORT')),
    run({ ...module('two', 'one', 'http://127.0.0.1:$PORT http://db:5432'), container }),
  ]);
  assert.deepEqual([plain.error, plain.tail], [null, 'one\n']);
  assert.deepEqual([enclosed.error, enclosed.tail], [null, 'two\ntwo\n']);
  assert.deepEqual(containers(), []);
});

test('a containerised service supports health checks, shutdown and failure reporting', async (t) => {
  const { run, container, shared } = lab(t);
  const db = {
    container,
    run: `trap 'touch $D/stopped; exit' TERM; touch /tmp/up; sleep 600 & wait`,
    ready: 'test -e /tmp/up',
  };
  const broken = { container: TEST_IMAGE, run: 'echo sorry; exit 3', ready: 'false' };
  const { error, tail } = await run({ services: { db, broken }, run: 'true' });
  assert.deepEqual(error, {
    code: 'MODULE_SERVICE',
    message: 'service broken exited with code 3 before it was ready',
  });
  assert.equal(tail, '[broken] sorry\n');
  assert.ok(existsSync(join(shared, 'stopped')));
});

test('a container whose clients get SIGTERM together with the supervisor is requeued', async (t) => {
  const { run, executor, container, written } = lab(t);
  const ended = run({ container, run: "trap 'exit 0' TERM; touch $D/up; sleep 600 & wait" });
  await written('up');
  const supervisor = executor.supervisorPid!;
  const clients = readProcesses().filter(({ ppid }) => ppid === supervisor);
  for (const { pid } of clients) killQuietly(pid, 'SIGTERM');
  process.kill(supervisor, 'SIGTERM');
  assert.equal((await ended).error?.code, 'NODE_STOPPING');
  assert.ok(await until(() => containers().length === 0));
});

test('a container left behind by a supervisor is removed at the next startup', async (t) => {
  const { run, executor, container, written, workDir } = lab(t);
  const ended = run({ container, run: 'touch $D/up; sleep 600' });
  await written('up');
  const [record = ''] = globSync(join(workDir, 'containers/*'));
  const text = readFileSync(record, 'utf8');
  process.kill(executor.supervisorPid!, 'SIGKILL');
  assert.equal((await ended).error?.code, 'SUPERVISOR_LOST');
  assert.deepEqual([containers(), existsSync(record)], [[], false]);
  // A client that is killed between creating and starting its container leaves it like this.
  const { mark } = JSON.parse(text) as { mark: string };
  engine('create', `--label=skein.execution=${mark}`, TEST_IMAGE);
  const foreign = engine('create', '--label=skein.execution=other/node-1', TEST_IMAGE);
  execFileSync('tee', [record], { input: text });
  await bench(t, { workDir }).executor.warmUp();
  assert.deepEqual(containers(), [foreign.slice(0, 12)]);
  engine('rm', foreign.trim());
});

test('a stopped container engine is a node failure, unless the module may have had side effects', async (t) => {
  const { run, container, written } = lab(t);
  // podman has no daemon, so its running containers do not depend on one.
  const running =
    client === 'docker'
      ? [false, true].map((effectful) =>
          run({ container, effectful, run: `touch $D/${effectful}; sleep 600` }),
        )
      : [];
  if (client === 'docker') await Promise.all(['false', 'true'].map(written));
  assert.equal((await findEngine())?.name, client);
  execFileSync('box-engine', ['stop']);
  t.after(() => {
    execFileSync('box-engine', ['start'], { stdio: 'ignore' });
    forgetEngine();
  });
  const { error, tail } = await run({ container, run: 'true' });
  assert.deepEqual([error?.code, tail], ['NODE_EXHAUSTED', '']);
  assert.equal(await findEngine(), undefined);
  const codes = (await Promise.all(running)).map((outcome) => outcome.error?.code);
  assert.deepEqual(codes, client === 'docker' ? ['NODE_EXHAUSTED', 'MODULE_SIGNAL'] : []);
});

test("modules and services inherit the groups of the node's user", async (t) => {
  if (boxEngine !== 'rootless') {
    process.setgroups!([4244]);
    t.after(() => process.setgroups!([]));
  }
  const { run } = lab(t);
  // Without this capability, even root needs the group.
  const options = '--cap-drop DAC_OVERRIDE --network none';
  const container = { image: TEST_IMAGE, options, volumes: ['/run/team:/team:ro'] };
  const reader = image(
    'localhost/reader:1',
    'ENV PATH=/bin',
    'USER 999',
    'CMD cat /team/file && touch /tmp/read && sleep 600',
  );
  const { error, tail } = await run({
    container,
    services: {
      reader: { container: { ...container, image: reader }, ready: 'test -e /tmp/read' },
    },
    run: 'cat /team/file',
  });
  assert.deepEqual([error, tail], [null, 'shared\n']);
});

// This test comes last, because it gives up root.
const skip =
  boxEngine === 'podman' &&
  'needs an engine that an ordinary user can use; the run with Docker covers this';
test(
  "the node's user owns all files that a container creates, even as root",
  { skip },
  async (t) => {
    if (boxEngine === 'docker') {
      chmodSync('/run/docker.sock', 0o666);
      process.setgid!(4243);
      process.setuid!(4243);
      process.env['HOME'] = temporaryFolder(t);
    }
    const { run, workDir } = lab(t);
    const make = 'umask 077; mkdir -p a/b; touch a/b/file "$HOME/file"; id -u';
    for (const [options, script, user] of [
      ['', make, process.getuid!()],
      ['--user root', `${make}; chown -R 77 a; touch /etc/file`, 0],
    ] as const) {
      const module = { container: { image: TEST_IMAGE, options }, run: `${script}; exit 1` };
      assert.equal((await run(module, { keepFailed: true })).tail, `${user}\n`);
      const [file = ''] = globSync(join(workDir, 'kept/**/a/b/file'));
      assert.equal(statSync(file).uid, process.getuid!());
    }
    assert.ok(await until(() => globSync(join(workDir, 's-*/x*')).length === 0));
  },
);

test('a container and its services have the fixed path', async (t) => {
  const support = await probeFixedPath(temporaryFolder(t));
  if ('problem' in support) return t.skip(support.problem);
  const { run } = bench(t, { evaluate: evaluateEnv, fixedPath: support });
  const { ok, tail, values, error } = await run(
    await lab(t).compile({
      'fixed-path': true,
      container: { image: TEST_IMAGE, volumes: ['${{ paths.work }}:/volume'] },
      services: { db: { run: 'pwd -P > served; sleep 600', ready: 'test -s served' } },
      steps: [{ run: 'echo "seen=$(pwd -P) $(cat /volume/served)" > "$SKEIN_OUTPUT"' }],
    }),
  );
  assert.ok(ok, `${error?.message}\n${tail}`);
  assert.deepEqual(values, { seen: '/skein/work /skein/work' });
});
