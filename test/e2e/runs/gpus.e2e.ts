/** Real nodes assign the GPUs that a stand-in `nvidia-smi` lists. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { NodeJson } from '../../../src/http/views/cluster.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const NVIDIA_SMI = `#!/bin/sh
for i in 0 1 2 3; do
  case "$1" in
    -L) echo "GPU $i: NVIDIA L4 (UUID: GPU-$i$i$i)" ;;
    --query-gpu=name) echo "NVIDIA L4" ;;
    *) echo "$i, 23034, [N/A]" ;;
  esac
done
`;

/** Starts a node that owns devices 2 and 3. */
async function launch(
  cluster: Cluster,
  args: readonly string[],
  program = NVIDIA_SMI,
): ReturnType<Cluster['launch']> {
  const bin = join(cluster.root, 'bin');
  mkdirSync(bin);
  writeFileSync(join(bin, 'nvidia-smi'), program, { mode: 0o755 });
  const PATH = `${bin}${delimiter}${process.env['PATH']}`;
  const node = await cluster.launch('n0', { args, env: { PATH, CUDA_VISIBLE_DEVICES: '2,3' } });
  await cluster.ready();
  return node;
}

async function skein(cluster: Cluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(cluster, [
    ...args,
    '--data-dir',
    cluster.dataDir('n0'),
  ]);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** Writes a pipeline whose modules find the cluster's directory in `$ROOT`. */
function pipeline(cluster: Cluster, name: string, modules: object): string {
  const path = join(cluster.root, `${name}.yaml`);
  writeFileSync(path, JSON.stringify({ name, env: { ROOT: cluster.root }, modules }));
  return path;
}

/** Returns a command that stores its devices in a file. */
function record(name: string): string {
  return `echo "\${CUDA_VISIBLE_DEVICES-unset}" > "$ROOT/${name}"`;
}

function recorded(cluster: Cluster, name: string): string {
  return readFileSync(join(cluster.root, name), 'utf8').trim();
}

scenario('a node assigns the GPUs that it detects', { slots: 4 }, async (cluster, step) => {
  const node = await launch(cluster, []);

  await step('the example runs', async () => {
    const example = join(import.meta.dirname, '../../../examples/gpu');
    const output = await skein(cluster, 'run', '--logs', example);
    assert.match(output, /training with rate \S+ on GPU 2\n/);
    assert.match(output, /training with rate \S+ on GPU 3\n/);
    assert.match(output, /evaluating on GPUs 2,3\n/);
    assert.match(await skein(cluster, 'runs', 'view', 'latest'), /ran on GPUs 2, 3 \(NVIDIA L4\)/);
    assert.match(await skein(cluster, 'pipeline', 'plan', '--cluster', example), /evaluate +n0/);
  });

  await step(
    '`env` cannot override the assigned GPU, and modules that require only the gpu label see all GPUs',
    async () => {
      const [requires, env] = [{ gpu: 1 }, { CUDA_VISIBLE_DEVICES: '0' }];
      const ready = 'test -s "$ROOT/service"';
      const file = pipeline(cluster, 'env', {
        command: { requires, env, run: record('command') },
        steps: {
          needs: ['command'],
          requires,
          env,
          services: { model: { run: `${record('service')}; sleep 600`, ready } },
          steps: [
            { run: 'echo CUDA_VISIBLE_DEVICES=1 >> "$GITHUB_ENV"' },
            { run: record('exported') },
            { run: record('step'), env },
          ],
        },
        label: { requires: { labels: ['gpu'] }, run: record('label') },
      });
      await skein(cluster, 'run', file);
      assert.deepEqual(
        ['command', 'service', 'exported', 'step', 'label'].map((name) => recorded(cluster, name)),
        ['2', '2', '2', '2', '2,3'],
      );
      assert.match(await skein(cluster, 'runs', 'view', 'latest'), /ignored CUDA_VISIBLE_DEVICES/);
    },
  );

  await step('all processes of a module exit before its GPUs are reassigned', async () => {
    const requires = { gpu: 2 };
    const isGone = (name: string): string =>
      `if grep -s '^State:.[RSD]' "/proc/$(cat "$ROOT/${name}")/status"; then exit 1; fi`;
    writeFileSync(
      join(cluster.root, 'train.ts'),
      `import { writeFileSync } from 'node:fs';
      export default function train(): void {
        writeFileSync(process.env.ROOT + '/host', String(process.pid));
        writeFileSync(process.env.ROOT + '/function', process.env.CUDA_VISIBLE_DEVICES);
      }`,
    );
    writeFileSync(
      join(cluster.root, 'train.py'),
      `import os, pathlib
def train(ctx):
    root = pathlib.Path(os.environ["ROOT"])
    (root / "interpreter").write_text(str(os.getpid()))
    (root / "python").write_text(os.environ["CUDA_VISIBLE_DEVICES"])
`,
    );
    const hasPython = spawnSync('python3', ['--version']).status === 0;
    const daemon = `setsid sh -c 'echo $$ > "$ROOT/daemon"; exec sleep 600' > /dev/null 2>&1 &`;
    const file = pipeline(cluster, 'leftovers', {
      a: { requires, run: `${daemon}\nuntil test -s "$ROOT/daemon"; do sleep 0.01; done` },
      b: { requires, needs: ['a'], run: isGone('daemon') },
      c: { requires, needs: ['b'], uses: './train.ts', env: { CUDA_VISIBLE_DEVICES: '0' } },
      d: { requires, needs: ['c'], run: isGone('host') },
      ...(hasPython && {
        e: { requires, needs: ['d'], uses: './train.py#train', env: { CUDA_VISIBLE_DEVICES: '0' } },
        f: { requires, needs: ['e'], run: isGone('interpreter') },
      }),
    });
    await skein(cluster, 'run', file);
    assert.equal(recorded(cluster, 'function'), '2,3');
    if (hasPython) assert.equal(recorded(cluster, 'python'), '2,3');
  });

  await step('a cancelled module keeps its devices until it exits', async () => {
    const submit = async (name: string, module: object): Promise<string> => {
      const file = pipeline(cluster, name, { [name]: module });
      const stdout = await skein(cluster, 'run', '--detach', '-o', 'json', file);
      return (JSON.parse(stdout) as { runId: string }).runId;
    };
    const explained = (runId: string, name: string, text: RegExp): Promise<unknown> =>
      until(`explain says ${String(text)}`, async () => {
        const answer = await node.get(`/api/v1/runs/${runId}/modules/${name}/explain`);
        return text.test(JSON.stringify(answer)) || undefined;
      });
    const slow = await submit('slow', {
      requires: { gpu: 2 },
      grace: '5m',
      run: `trap '' TERM; ${record('slow')}; until test -e "$ROOT/go"; do sleep 0.05; done; rm "$ROOT/slow"`,
    });
    await until('the module runs', () => existsSync(join(cluster.root, 'slow')) || undefined);
    await explained(slow, 'slow', /using GPUs 2, 3 \(NVIDIA L4\)/);
    const { nodes } = await node.get<{ nodes: NodeJson[] }>('/api/v1/nodes');
    assert.deepEqual(nodes[0]?.gpusUsed, [0, 1]);
    assert.match(await skein(cluster, 'node', 'list'), /GPUS +VERSION.*\n.* 2\/2 +\d+\.\d+\.\d+ /);
    assert.match(await skein(cluster, 'node', 'view', 'n0'), /3: NVIDIA L4, 22\.5 GiB, in use/);
    const metrics = await node.ask('GET', '/metrics');
    assert.match(String(metrics.body), /^skein_gpu_in_use\{gpu="3",name="NVIDIA L4"\} 1$/m);
    const next = await submit('next', { requires: { gpu: 1 }, run: 'test ! -e "$ROOT/slow"' });
    await skein(cluster, 'runs', 'cancel', slow);
    await explained(next, 'next', /2 of 2 GPUs in use; needs 1 GPU\); the processes of a stopped/);
    writeFileSync(join(cluster.root, 'go'), '');
    const { phase } = await cluster.run(next, 'ends', (run) => /succeeded|failed/.test(run.phase));
    assert.equal(phase, 'succeeded');
  });
});

scenario(
  '--gpu overrides GPU detection and restricts which devices modules can see',
  { slots: 4 },
  async (cluster) => {
    await launch(cluster, ['--gpu', 'big:memory=80GB']);
    // Creating the directory fails if the other module is running.
    const alone = 'mkdir "$ROOT/device"; sleep 0.3; rmdir "$ROOT/device"';
    const file = pipeline(cluster, 'hidden', {
      counted: { requires: { gpu: { memory: '80GB' } }, run: `${record('counted')}; ${alone}` },
      label: { requires: { labels: ['gpu'] }, run: `${record('label')}; ${alone}` },
      other: { env: { CUDA_VISIBLE_DEVICES: '2' }, run: record('other') },
    });
    await skein(cluster, 'run', file);
    assert.deepEqual(
      ['counted', 'label', 'other'].map((name) => recorded(cluster, name)),
      ['2', '2', ''],
    );
  },
);

scenario('a node withdraws a lost GPU', { slots: 4 }, async (cluster, step) => {
  const lost = join(cluster.root, 'lost');
  const program = `#!/bin/sh
for i in 2 3; do
  if [ $i = 3 ] && [ -e '${lost}' ]; then echo 'GPU is lost'; exit 15; fi
  if [ "$1" = -L ]; then echo "GPU $i: NVIDIA L4 (UUID: GPU-$i)"; else echo "$i, \${i}000, [N/A]"; fi
done
`;
  const node = await launch(cluster, [], program);
  const requires = { gpu: 1 };
  const alone = pipeline(cluster, 'alone', { train: { requires, run: record('alone') } });
  const isReported = async (): Promise<boolean> =>
    (await node.status()).troubles?.some(({ code }) => code === 'gpu-lost') === true;

  await step('a module that is alone gets the largest device', async () => {
    await skein(cluster, 'run', alone);
    assert.equal(recorded(cluster, 'alone'), '3');
  });

  await step('a sweep without retries finishes on the other device', async () => {
    writeFileSync(lost, '');
    const run = 'echo training; test "$CUDA_VISIBLE_DEVICES" = 2';
    const train = { requires, foreach: [1, 2, 3, 4], run };
    await skein(cluster, 'run', pipeline(cluster, 'sweep', { train }));
    assert.ok(await isReported());
  });

  await step('the device is used again once it is listed', async () => {
    rmSync(lost);
    await until('the condition ends', async () => !(await isReported()));
    await skein(cluster, 'run', alone);
    assert.equal(recorded(cluster, 'alone'), '3');
  });
});
