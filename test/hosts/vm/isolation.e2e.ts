/** `skein service install --system --isolate` on a real kernel: one boot and one node for all cases. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { runDelegatedTests } from './delegated-tests.ts';
import {
  CONFIG_DIR,
  DATA_DIR,
  DOCKER_PROGRAMS,
  IsolatedNode,
  TASKS_MAX,
  VOLUMES,
  type FinishedRun,
} from './isolated-node.ts';
import { skipWithoutVirtualMachine as skip, VirtualMachine } from './virtual-machine.ts';

const MIB = 2 ** 20;
const KEY = `${CONFIG_DIR}/cluster.key`;
const PROBE = '/opt/probe/probe';
const CONTAINER = JSON.stringify({
  image: 'localhost/empty:test',
  volumes: VOLUMES.map((path) => `${path}:${path}:ro`),
});

function assertResult({ modules, log }: FinishedRun, name: string, expected: string): void {
  assert.equal(modules[name]?.error?.code ?? modules[name]?.phase, expected, `${name}:\n${log}`);
}

async function checkMemory(
  t: TestContext,
  machine: VirtualMachine,
  node: IsolatedNode,
): Promise<void> {
  await machine.run('mkfifo -m 666 /run/neighbour-started /run/hog-ended');
  const run = await node.run(`
modules:
  neighbour:
    requires: { memory: 64MiB }
    run: echo > /run/neighbour-started && read -r < /run/hog-ended
  hog:
    requires: { memory: 64MiB }
    continue-on-error: true
    run: |
      read -r < /run/neighbour-started
      group=/sys/fs/cgroup$(cut -d: -f3 /proc/self/cgroup)
      echo max > "$group/memory.max" || echo 'cannot raise the limit'
      echo $$ > "$group/../../skein-node/cgroup.procs" || echo 'cannot leave the group'
      tail /dev/zero
  release: { needs: hog, run: echo > /run/hog-ended }
  retried:
    needs: neighbour
    requires: { memory: 32MiB }
    retry: { attempts: 2, backoff: 10ms, memory: x2 }
    run: dd if=/dev/zero of=/dev/null bs=40M count=1
  spike:
    needs: retried
    requires: { memory: 256MiB }
    run: dd if=/dev/zero of=/dev/null bs=100M count=1
  container-hog:
    needs: spike
    requires: { memory: 64MiB }
    continue-on-error: true
    container: ${CONTAINER}
    run: tail /dev/zero
`);

  await t.test('a module that allocates without end is killed, and its neighbour succeeds', () => {
    assertResult(run, 'hog', 'MODULE_MEMORY');
    assertResult(run, 'neighbour', 'succeeded');
    assert.equal(run.modules['neighbour']?.earlierExecutions, 0);
    assert.match(run.modules['hog']!.error!.message, /limit of 64 MiB/);
    assert.match(run.log, /Permission denied\n.*cannot raise the limit/);
    assert.match(run.log, /Permission denied\n.*cannot leave the group/);
  });

  await t.test('a container that allocates without end is killed', () => {
    assertResult(run, 'container-hog', 'MODULE_MEMORY');
  });

  await t.test('a retry with more memory succeeds', async () => {
    assertResult(run, 'retried', 'succeeded');
    const { executions } = JSON.parse(
      await node.read(`runs/${run.id}/modules/retried/executions`),
    ) as { executions: { code: string; memoryAsked: number }[] };
    assert.deepEqual(
      executions.map(({ code, memoryAsked }) => [code, memoryAsked / MIB]),
      [
        ['MODULE_MEMORY', 32],
        ['', 64],
      ],
    );
  });

  await t.test('the peak of a short spike is exact', () => {
    assertResult(run, 'spike', 'succeeded');
    const { memoryUsed = 0, memoryExact, cpuMs = 0 } = run.modules['spike']!;
    assert.ok(memoryUsed >= 100 * MIB && memoryUsed < 108 * MIB, `the peak is ${memoryUsed}`);
    assert.equal(memoryExact, true);
    assert.ok(cpuMs > 0);
  });
}

async function checkProcesses(
  t: TestContext,
  machine: VirtualMachine,
  node: IsolatedNode,
): Promise<void> {
  const run = await node.run(`
modules:
  forks:
    run: |
      perl -e 'while (defined(my $pid = fork)) { $pid or sleep, exit; $count++ } print "forked $count: $!\\n"'
  daemon:
    run: |
      mkfifo started
      setsid -f env -i sh -c 'echo $$ > started; exec sleep infinity' < /dev/null > /dev/null 2>&1
      read -r pid < started
      kill -0 "$pid" && echo "daemon $pid"
  notifies:
    run: NOTIFY_SOCKET=/run/systemd/notify systemd-notify --status=module
`);

  await t.test('systemd ignores the notifications of a module', async () => {
    assertResult(run, 'notifies', 'succeeded');
    assert.equal(await machine.run('systemctl show -p StatusText skein'), 'StatusText=\n');
  });

  await t.test('the number of processes of a module is bounded', () => {
    const count = Number(/forked (\d+): Resource temporarily unavailable/.exec(run.log)?.[1]);
    // A count near the service's limit would mean that the module has no bound of its own.
    assert.ok(count > 10 && count < TASKS_MAX / 2, run.log);
  });

  await t.test('a daemon that left its session ends with its module', async () => {
    assertResult(run, 'daemon', 'succeeded');
    assert.match(run.log, /daemon \d+/);
    // Zombies do not count, because init may not have reaped them yet.
    const found = await machine.attempt('pgrep -a -r D,R,S,T -u skein-module -x "sleep|perl"');
    assert.deepEqual(found, { code: 1, stdout: '', stderr: '' });
  });
}

async function checkOutputs(t: TestContext, node: IsolatedNode): Promise<void> {
  const run = await node.run(`
modules:
  honest:
    run: head -c 1M /dev/urandom > data
    outputs: { data: data }
  link:
    continue-on-error: true
    run: ln -s ${KEY} key
    outputs: { key: key }
  linked-directory:
    continue-on-error: true
    run: ln -s ${CONFIG_DIR} config
    outputs: { key: config/cluster.key }
`);
  await t.test('an output that is a link to the key is refused', () => {
    assertResult(run, 'honest', 'succeeded');
    for (const name of ['link', 'linked-directory']) {
      assertResult(run, name, 'MODULE_OUTPUT');
      assert.deepEqual(run.modules[name]?.files, {});
    }
  });
}

const KINDS = {
  command: `{ run: ${PROBE} command }`,
  steps: `{ steps: [{ run: 'true' }, { run: ${PROBE} steps }] }`,
  exec: '{ run: exit 1 }',
  service: `{ run: 'true', services: { probe: { run: ${PROBE} service && touch done, ready: test -e done } } }`,
  sandbox: `{ sandbox: true, run: ${PROBE} sandbox }`,
  javascript: '{ uses: ./probe.mjs#probe }',
  python: '{ uses: ./probe.py#probe }',
  container: `{ container: ${CONTAINER}, run: ${PROBE} container }`,
};

const FUNCTIONS = {
  'probe.mjs': `import { execFileSync } from 'node:child_process';
export function probe({ log }) { log(execFileSync('${PROBE}', ['javascript']).toString()); }
`,
  'probe.py': `import subprocess
def probe(ctx):
    subprocess.run(["${PROBE}", "python"], check=True)
`,
};

/** Turns the module `exec` into what `skein exec` submits: a program that starts without a shell. */
function withInvocation(spec: RunSpec): RunSpec {
  const invocation = {
    words: [PROBE, 'exec'].map((word) => ({ pieces: [word] })),
    isShell: false,
    env: [],
    directory: 'project',
    directories: [],
    stdin: '',
    stdout: '',
    isNumbered: false,
    omitsUnchanged: false,
  };
  const modules = spec.modules.map((each) =>
    each.name === 'exec' ? { ...each, invocation } : each,
  );
  return { ...spec, modules };
}

/** Returns the fields of the line that `guest/probe` printed for a name. */
function reportOf(name: string, log: string): Record<string, string> {
  const fields = new RegExp(`probe ${name}: (.*)`).exec(log)?.[1];
  assert.ok(fields !== undefined, `${name} has no report:\n${log}`);
  return Object.fromEntries(fields.split(' ').map((field) => field.split('=') as [string, string]));
}

function everyTarget(result: 'open' | 'denied'): Record<string, string> {
  const targets = ['key', 'keyring', 'token', 'log', 'blob', 'socket', 'api'];
  return Object.fromEntries(targets.map((target) => [target, result]));
}

async function checkAccess(
  t: TestContext,
  machine: VirtualMachine,
  node: IsolatedNode,
): Promise<void> {
  await machine.run(`cat > /opt/probe/targets <<END
key=${KEY}
keyring=${DATA_DIR}/keyring.json
token=${CONFIG_DIR}/http.token
log=$(find ${DATA_DIR}/log -type f -size +0 -print -quit)
blob=$(find ${DATA_DIR}/blobs -type f -size +0 -print -quit)
socket=${DATA_DIR}/node.sock
END`);
  const asNode = 'setpriv --reuid skein --regid skein --init-groups';

  await t.test("the probe reaches every target as the node's user", async () => {
    const report = reportOf('control', await machine.run(`${asNode} ${PROBE} control`));
    assert.partialDeepStrictEqual(report, everyTarget('open'));
  });

  await t.test("loopback does not trust the node's own user without a token", async () => {
    const request = "curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8080/api/v1/runs";
    assert.equal(await machine.run(`${asNode} ${request}`), '401');
  });

  const [, , users, groups] = (await machine.run('getent passwd skein-module')).split(':');
  const expected = {
    users,
    groups,
    capabilities: '0',
    noNewPrivileges: '1',
    ...everyTarget('denied'),
  };
  const modules = Object.entries(KINDS).map(([name, module]) => `  ${name}: ${module}\n`);
  const spec = await node.compile(`modules:\n${modules.join('')}`, FUNCTIONS);
  const run = await node.run(withInvocation(spec));
  for (const kind of Object.keys(KINDS))
    await t.test(`${kind}: runs as the module user, and is denied the node's files and API`, () => {
      assertResult(run, kind, 'succeeded');
      assert.deepEqual(reportOf(kind, run.log), expected);
    });
}

test(
  'a node isolates its modules and enforces their limits',
  { skip, timeout: TEST_MS_MAX },
  async (t) => {
    const machine = await VirtualMachine.boot(DOCKER_PROGRAMS);
    t.after(() => machine.stop());
    const node = new IsolatedNode(machine);
    const nodeProcess = (): Promise<string> =>
      machine.run('systemctl show -p MainPID -p NRestarts skein');
    try {
      await node.install();
      const before = await nodeProcess();
      await checkMemory(t, machine, node);
      await checkProcesses(t, machine, node);
      await checkOutputs(t, node);
      await checkAccess(t, machine, node);

      await t.test('node view says what is enforced', async () => {
        const view = await machine.run(`skein node view guest --data-dir ${DATA_DIR}`);
        assert.match(view, /Limits.* memory, CPU shares and the number of processes are enforced/);
        assert.match(view, /Isolation.* modules run as skein-module$/m);
      });

      await t.test("the node's process is still the same", async () => {
        assert.match(before, /^MainPID=[1-9]/m);
        assert.equal(await nodeProcess(), before);
      });

      await t.test("the executor's tests of real cgroups pass", () =>
        runDelegatedTests(
          machine,
          join(import.meta.dirname, '../../executor/process/cgroups/kernel.test.ts'),
        ),
      );
    } catch (error) {
      const log = await machine.attempt('tail -n 40 /var/log/services.log');
      throw new Error(`${String(error)}\nThe services logged:\n${log.stdout}`, { cause: error });
    }
  },
);
