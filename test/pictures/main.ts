/**
 * Regenerates the pictures of the web UI in `docs/images` from three real nodes. It needs a build,
 * bash, git and Chromium. The published pictures have Inter and JetBrains Mono as system fonts.
 *
 *   npm run pictures                 takes all pictures
 *   npm run pictures -- --only NAME  takes only docs/images/ui-NAME.png
 *   npm run pictures -- --keep DIR   only runs the cluster, until Ctrl-C, with its data in DIR
 *
 * The nodes and a notification receiver use seven loopback ports, beginning with `--port`.
 */
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { startCluster } from './cluster.ts';
import { takePictures } from './pictures.ts';
import { submitWork, type SampleRuns } from './work.ts';

const { values } = parseArgs({
  options: {
    keep: { type: 'string' },
    only: { type: 'string', multiple: true },
    port: { type: 'string', default: '18080' },
  },
});
const port = Number(values.port);
const root = path.resolve(values.keep ?? mkdtempSync(path.join(tmpdir(), 'skein-pictures-')));
mkdirSync(root, { recursive: true });
const runsFile = path.join(root, 'runs.json');

const receiver = createServer((_, response) => response.end()).listen(port + 6, '127.0.0.1');
const cluster = await startCluster(root, port);
try {
  if (!existsSync(runsFile)) {
    const submitted = await submitWork(cluster, `http://127.0.0.1:${port + 6}/chat`);
    writeFileSync(runsFile, JSON.stringify(submitted));
  }
  const runs = JSON.parse(readFileSync(runsFile, 'utf8')) as SampleRuns;
  for (const node of cluster.nodes)
    console.log(`${node.name}: ${await node.url()}, process ${node.pid}`);
  for (const [name, id] of Object.entries(runs)) console.log(`${name}: ${cluster.url}/runs/${id}`);
  if (values.keep === undefined) await takePictures(cluster, runs, values.only);
  else await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
} finally {
  await cluster.stop();
  receiver.close();
  if (values.keep === undefined) rmSync(root, { recursive: true, force: true, maxRetries: 5 });
}
