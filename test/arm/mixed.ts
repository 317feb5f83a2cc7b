/** Runs an emulated arm64 node beside two x64 nodes. README.md says what it needs. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runCli } from '../e2e/support/cli.ts';
import { scenario } from '../e2e/support/scenario.ts';
import { script } from '../e2e/support/test-node.ts';
import { until } from '../e2e/support/until.ts';

const EMULATOR = '/usr/bin/qemu-aarch64-static -cpu cortex-a72 -L /usr/aarch64-linux-gnu';
const START_MS_MAX = 300_000;

const PIPELINE = `name: mixed
modules:
  make: { requires: { arch: x64 }, run: seq 300000 > numbers, outputs: { numbers: numbers } }
  double:
    needs: [make]
    requires: { arch: arm64 }
    inputs: { IN: "\${{ needs.make.outputs.numbers }}" }
    run: cat "$IN" "$IN" > twice
    outputs: { twice: twice }
  where: { requires: { arch: arm64 }, uses: ./where.ts }
`;

const [binary] = process.argv.slice(2);
assert.ok(binary !== undefined, 'usage: mixed.ts ARM64-NODE');

/** Returns a program that becomes an emulated Skein, whose child processes are emulated too. */
function emulatedProgram(directory: string, node: string): string {
  const [wrapper, preload, program] = ['node', 'preload.cjs', 'skein.cjs'].map((name) =>
    join(directory, name),
  );
  writeFileSync(preload!, `process.execPath = ${JSON.stringify(wrapper)};`);
  writeFileSync(wrapper!, `#!/bin/sh\nexec ${EMULATOR} '${node}' --require '${preload}' "$@"\n`, {
    mode: 0o755,
  });
  const argv = JSON.stringify([wrapper, script]);
  writeFileSync(
    program!,
    `process.execve(${JSON.stringify(wrapper)}, [...${argv}, ...process.argv.slice(2)], process.env);`,
  );
  return program!;
}

scenario(
  'an emulated arm64 node works with x64 nodes',
  { profile: 'wifi' },
  async (cluster, step) => {
    const project = cluster.newDirectory();
    const program = emulatedProgram(cluster.newDirectory(), resolve(binary));
    const { dataDir } = await cluster.launch('n0');
    await cluster.launch('n1');
    const startArm = async () => {
      const node = await cluster.launch('arm', { program });
      await until('the cluster forms', () => cluster.ready(), START_MS_MAX);
      return node;
    };
    const skein = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runCli(cluster, args, { SKEIN_DATA_DIR: dataDir });
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    const arm = await startArm();

    await step('it runs a command and a function', async () => {
      writeFileSync(join(project, 'pipeline.yaml'), PIPELINE);
      writeFileSync(
        join(project, 'where.ts'),
        'export default () => ({ processor: process.arch });',
      );
      assert.match(
        await skein('run', project, '--out', join(project, 'out')),
        /double succeeded .* on arm/,
      );
      assert.equal(readFileSync(join(project, 'out/twice'), 'utf8').split('\n').length, 600_001);
      assert.match(await skein('runs', 'view', 'latest', '-o', 'json'), /"processor": ?"arm64"/);
    });

    await step('it restarts with its runs', async () => {
      await cluster.kill(arm);
      const { body } = await (await startArm()).ask('GET', '/api/v1/runs');
      assert.match(JSON.stringify(body), /"name":"mixed"/);
    });
  },
);
