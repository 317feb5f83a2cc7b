/** A node that has no space for blobs still shows a run, by reading them from another node. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const PIPELINE = `
modules:
  make:
    run: |
      seq 20000
      seq 700000 > large; mkdir many; for n in $(seq 9); do seq $n 2000 > many/$n; done
      printf 'text=%0300000d\\n' 7 >> "$SKEIN_OUTPUT"
    outputs: { large: large, many: many }
`;

const numbers = (from: number, to: number): string =>
  Array.from({ length: to - from + 1 }, (_, at) => `${from + at}\n`).join('');

scenario('a node with a full disk shows a run', { size: 1 }, async (cluster, step) => {
  const first = cluster.node('n0');
  const file = join(cluster.root, 'make.yaml');
  writeFileSync(file, PIPELINE);
  const { stdout } = await runCli(cluster, ['run', file, '-d', '--data-dir', first.dataDir]);
  const runId = stdout.trim();
  const { moduleList } = await cluster.final(runId, first);
  await until('the values are packed', async () => {
    const { body } = await first.ask('GET', '/api/v1/blobs');
    return /"size":300\d{3}\b/.test(JSON.stringify(body));
  });
  const full = await cluster.launch('n1', { args: ['--blob-quota', '100B'] });
  await cluster.ready();
  const cli = async (...args: string[]): Promise<string> => {
    const ended = await runCli(cluster, [...args, '--data-dir', full.dataDir]);
    assert.equal(ended.code, 0, ended.stderr);
    return ended.stdout;
  };
  const get = (path: string, headers = {}) =>
    full.ask('GET', path, undefined, headers, PATIENCE_MS);

  await step('values and logs', async () => {
    assert.match(await cli('runs', 'view', runId, '-o', 'json'), /"0{299999}7"/);
    assert.match(await cli('runs', 'results', runId, '-o', 'csv'), /\b0{299999}7\b/);
    assert.equal(await cli('logs', runId, 'make'), numbers(1, 20_000));
  });

  await step('artifacts', async () => {
    const out = join(cluster.root, 'out');
    await cli('runs', 'download', runId, '--out', out);
    const large = numbers(1, 700_000);
    assert.ok(readFileSync(join(out, 'make/large/large'), 'utf8') === large);
    assert.equal(readFileSync(join(out, 'make/many/many/9'), 'utf8'), numbers(9, 2000));
    const { cid } = moduleList[0]!.files['large']!;
    const part = await get(`/api/v1/blobs/${cid}/content`, { range: 'bytes=4194290-4194319' });
    assert.equal(part.body, large.slice(4_194_290, 4_194_320));
    const zip = await get(`/api/v1/runs/${runId}/files`);
    assert.ok(String(zip.body).includes(large));
  });

  await step('the node has stored none of them', async () => {
    assert.doesNotMatch(JSON.stringify((await get('/api/v1/blobs')).body), /"size":\d{4}/);
  });
});
