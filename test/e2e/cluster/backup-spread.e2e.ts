/** Backing up runs whose input files are spread over the nodes in stripes. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { STRIPES } from '../../../src/core/cell/spec/limits.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const PIPELINE = `params: { texts: { type: files } }
modules:
  shout:
    foreach: \${{ params.texts }}
    run: mkdir out; tr a-z A-Z < "\${{ item.path }}" > "out/\${{ item.stem }}.loud"
    outputs: { loud: out }
`;

/** Returns the contents of a list's files. Each file is named after its content. */
function textsOf(list: string): string[] {
  return Array.from({ length: STRIPES + 2 }, (_, at) => `${list}-${at}`);
}

scenario('a backup restores every file of a spread list', { size: 3 }, async (cluster, step) => {
  const path = (...names: string[]): string => join(cluster.root, ...names);
  const cli = async (node: string, ...args: string[]): Promise<string> => {
    const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)]);
    assert.equal(result.code, 0, result.stdout + result.stderr);
    return result.stdout;
  };
  const submit = async (list: string): Promise<string> => {
    mkdirSync(path(list));
    for (const text of textsOf(list)) writeFileSync(path(list, text), text);
    const flags = ['-p', `texts=${path(list)}`, '--detach', '-o', 'json'];
    const output = await cli('n0', 'run', path('pipeline.yaml'), ...flags);
    return (JSON.parse(output) as AcceptedJson).runId;
  };
  const inputsOn = async (node: string, list: string): Promise<string[]> => {
    const { blobs } = await cluster.node(node).get<{ blobs: { cid: string }[] }>('/api/v1/blobs');
    return textsOf(list)
      .map((text) => cidOf('raw', createHash('sha256').update(text).digest()))
      .filter((cid) => blobs.some((blob) => blob.cid === cid));
  };

  writeFileSync(path('pipeline.yaml'), PIPELINE);
  const finished = await submit('finished');
  assert.equal((await cluster.final(finished)).phase, 'succeeded');
  await cli('n0', 'queue', 'pause');
  const waiting = await submit('waiting');

  await step('a node with half of the files makes the backup, without their origin', async () => {
    const half = textsOf('waiting').length / 2;
    for (const keeper of ['n1', 'n2'])
      await until(
        `half of the files on ${keeper}`,
        async () => (await inputsOn(keeper, 'waiting')).length === half,
      );
    // Stopping the origin instead would make the leader copy the whole list to both keepers.
    for (const cid of await inputsOn('n0', 'waiting'))
      await cluster.node('n0').ask('DELETE', `/api/v1/blobs/${cid}`);
    assert.match(await cli('n1', 'backup', path('cluster.backup')), /Saved 2 runs/);
    await cluster.kill(...cluster.alive);
  });

  await step('the restored node has all inputs, and both runs give all their results', async () => {
    await cli('n3', 'restore', path('cluster.backup'));
    await cluster.ready([await cluster.launch('n3', { bootstrap: [] })]);
    await cli('n3', 'queue', 'resume');
    for (const [list, run] of Object.entries({ finished, waiting })) {
      assert.equal((await inputsOn('n3', list)).length, textsOf(list).length);
      assert.equal((await cluster.final(run, cluster.node('n3'))).phase, 'succeeded');
      await cli('n3', 'runs', 'download', run, '--out', path('results', list));
      const results = globSync(path('results', list, '**', '*.loud'));
      assert.deepEqual(
        new Map(results.map((file) => [basename(file, '.loud'), readFileSync(file, 'utf8')])),
        new Map(textsOf(list).map((text) => [text, text.toUpperCase()])),
      );
    }
  });
});
