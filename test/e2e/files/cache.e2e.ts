/** Tests result caching across runs, nodes and leader changes, and reruns of failed modules. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { hashFile } from '../../../src/io/blobs/import-file.ts';

/** `pack` notes outside of the cluster that it was executed. */
function pipeline(cluster: Cluster, name: string, seed: string): string {
  const file = join(cluster.root, `${name}.yaml`);
  const make = { run: `echo ${seed} > seed`, outputs: { seed: 'seed' } };
  const pack = {
    needs: ['make'],
    inputs: { SEED: '${{ needs.make.outputs.seed }}' },
    run: `echo x >> ${join(cluster.root, 'executed')}; rev "$SEED" > packed`,
    outputs: { packed: 'packed' },
    cache: true,
  };
  const use = {
    needs: ['pack'],
    inputs: { PACKED: '${{ needs.pack.outputs.packed }}' },
    run: 'cat "$PACKED" > used',
    outputs: { used: 'used' },
  };
  writeFileSync(file, JSON.stringify({ name: 'cache', modules: { make, pack, use } }));
  return file;
}

function executed(cluster: Cluster): number {
  return readFileSync(join(cluster.root, 'executed'), 'utf8').split('\n').length - 1;
}

async function run(cluster: Cluster, node: TestNode, argv: readonly string[]): Promise<RunJson> {
  const cli = await runCli(cluster, [...argv, '-d', '--data-dir', node.dataDir]);
  assert.equal(cli.code, 0, cli.stdout + cli.stderr);
  return cluster.final(cli.stdout.trim(), node);
}

function phases({ moduleList }: RunJson): Record<string, string> {
  return Object.fromEntries(moduleList.map(({ name, phase }) => [name, phase]));
}

scenario('cache', { size: 3, slots: 2 }, async (cluster, step) => {
  await step('an identical second run is fully cached, and different inputs are not', async () => {
    const [first, second, third] = cluster.alive;
    assert.deepEqual(phases(await run(cluster, first!, ['run', pipeline(cluster, 'one', 'abc')])), {
      make: 'succeeded',
      pack: 'succeeded',
      use: 'succeeded',
    });
    const again = await run(cluster, second!, ['run', pipeline(cluster, 'two', 'abc')]);
    assert.deepEqual(phases(again), { make: 'succeeded', pack: 'cached', use: 'succeeded' });
    assert.equal(executed(cluster), 1);
    await run(cluster, third!, ['run', pipeline(cluster, 'three', 'xyz')]);
    assert.equal(executed(cluster), 2);
    const out = join(cluster.root, 'out');
    assert.equal(
      (
        await runCli(cluster, [
          'runs',
          'download',
          again.runId,
          '--data-dir',
          third!.dataDir,
          '--out',
          out,
        ])
      ).code,
      0,
    );
    assert.equal(readFileSync(join(out, 'use/used/used'), 'utf8'), 'cba\n');
  });

  await step('cached results survive a leader change', async () => {
    await cluster.kill(await cluster.leader());
    const again = await run(cluster, cluster.alive[0]!, ['run', pipeline(cluster, 'four', 'abc')]);
    assert.deepEqual(phases(again), { make: 'succeeded', pack: 'cached', use: 'succeeded' });
    assert.equal(executed(cluster), 2);
  });

  await step('rerunning one item keeps its index and updates its cached result', async () => {
    const [node, other] = cluster.alive;
    const [file, share] = [join(cluster.root, 'shards.yaml'), join(cluster.root, 'share')];
    writeFileSync(
      join(cluster.root, 'shard.mjs'),
      `import { readFileSync } from 'node:fs';
const content = readFileSync(${JSON.stringify(share)});
export const shard = ({ itemIndex }) => ({ v: content + itemIndex });`,
    );
    writeFileSync(
      file,
      "modules: { m: { foreach: [a, b], cache: true, uses: './shard.mjs#shard' } }",
    );
    const values = async (content: string, ...argv: string[]): Promise<unknown[]> => {
      writeFileSync(share, content);
      const { runId, moduleList } = await run(cluster, node!, argv);
      await cluster.final(runId, other);
      return moduleList.filter(({ item }) => item !== null).map((item) => item.values['v']);
    };
    assert.deepEqual(await values('x', 'run', file), ['x0', 'x1']);
    assert.deepEqual(await values('y', 'run', file, '--only', 'm (b)', '--rerun', 'm'), ['y1']);
    for (const { dataDir } of [node!, other!]) {
      const dry = await runCli(cluster, ['run', file, '--dry-run', '--data-dir', dataDir]);
      assert.match(dry.stdout, /m \(a\) +reuse .*\nm \(b\) +reuse /, dry.stderr);
    }
    assert.deepEqual(await values('z', 'run', file), ['x0', 'y1']);
    assert.deepEqual(await values('z', 'runs', 'rerun', 'latest', '--no-cache'), ['z0', 'z1']);
  });

  await step('a dry run compares files without uploading them', async () => {
    const node = cluster.alive[0]!;
    const directory = join(cluster.root, 'dry');
    const file = join(directory, 'pipeline.yaml');
    mkdirSync(join(directory, 'samples'), { recursive: true });
    for (const name of ['samples/a', 'samples/b', 'script'])
      writeFileSync(join(directory, name), name);
    writeFileSync(
      file,
      `source: [script]
params: { samples: { type: files, default: samples } }
modules: { m: { foreach: '\${{ params.samples }}', cache: true, run: 'true' } }`,
    );
    const { runId } = await run(cluster, node, ['run', file]);
    const predicts = async (expected: RegExp, ...more: string[]): Promise<void> => {
      const argv = ['run', file, '--dry-run', '--data-dir', node.dataDir, ...more];
      const { stdout, stderr } = await runCli(cluster, argv);
      assert.match(stdout, expected, stdout + stderr);
    };
    writeFileSync(join(directory, 'samples/b'), 'not uploaded');
    await predicts(/m \(a\) +reuse .*cached.*\nm \(b\) +run /);
    writeFileSync(join(directory, 'script'), 'not uploaded');
    await predicts(/m \(a\) +run .*\nm \(b\) +run /, '--resume', runId);
    await predicts(/m \(a\) +reuse .*\nm \(b\) +run /, '--resume', runId, '--reuse', 'm');
    const cids = [(await hashFile(join(directory, 'script'))).cid];
    assert.deepEqual((await node.ask('POST', '/api/v1/blobs:missing', { cids })).body, { cids });
  });

  await step('rerunning failed modules reuses the other results', async () => {
    const file = join(cluster.root, 'broken.yaml');
    const cure = join(cluster.root, 'cure');
    const good = {
      run: `echo x >> ${join(cluster.root, 'good')}; echo v=1 >> "$SKEIN_OUTPUT"; echo file > f`,
      outputs: { f: 'f' },
    };
    const bad = {
      needs: ['good'],
      inputs: { F: '${{ needs.good.outputs.f }}' },
      env: { V: '${{ needs.good.outputs.v }}' },
      run: `test -e ${cure} && cat "$F" && echo "v $V"`,
    };
    writeFileSync(file, JSON.stringify({ name: 'broken', modules: { good, bad } }));
    const [node, other] = cluster.alive;
    const before = await run(cluster, node!, ['run', file]);
    assert.equal(before.phase, 'failed');
    writeFileSync(cure, '');
    const after = await run(cluster, other!, ['runs', 'rerun', before.shortId, '--failed']);
    assert.deepEqual(
      [after.phase, phases(after), after.rerunOf],
      ['succeeded', { good: 'cached', bad: 'succeeded' }, before.runId],
    );
    assert.equal(after.moduleList[1]?.tail, 'file\nv 1\n');
    const whole = await run(cluster, node!, ['runs', 'rerun', after.shortId]);
    assert.deepEqual(phases(whole), { good: 'succeeded', bad: 'succeeded' });
    assert.equal(readFileSync(join(cluster.root, 'good'), 'utf8'), 'x\nx\n');
  });
});
