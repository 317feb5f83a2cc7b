/**
 * Measures the time from starting `skein run` to the first module of a cached `foreach` over a large
 * share. The files are sparse, and the node that receives the run does not have the share.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { until } from '../test/e2e/support/until.ts';
import { Workspace } from '../test/e2e/support/workspace.ts';
import { spread, spreadText, type Spread } from './figures.ts';

const FILE_BYTES = 20_000_000;
const FILES_PER_DIRECTORY = 500;

export interface SharesFigures {
  readonly files: number;
  readonly firstModuleMs: Spread;
  /** The time that `find` takes to read the size of each file. */
  readonly findMs: Spread;
}

function writeShare(root: string, files: number): void {
  for (let at = 0; at < files; at++) {
    const directory = join(root, `day-${Math.floor(at / FILES_PER_DIRECTORY)}`);
    if (at % FILES_PER_DIRECTORY === 0) mkdirSync(directory, { recursive: true });
    const file = join(directory, `clip-${at}.mov`);
    writeFileSync(file, '');
    truncateSync(file, FILE_BYTES);
  }
}

export async function measureShares(files: number, rounds: number): Promise<SharesFigures> {
  const cluster = new Cluster({ profile: 'default' });
  try {
    const [share, mark] = [join(cluster.root, 'media'), join(cluster.root, 'started')];
    writeShare(share, files);
    await cluster.start(1);
    for (const name of ['n1', 'n2'])
      await cluster.launch(name, { args: ['--share', `media=${share}`] });
    await cluster.ready();
    const run = `test -s "\${{ item.path }}"; mkdir -p '${mark}'; sleep 600`;
    const modules = { encode: { foreach: 'share:media/**/*.mov', cache: true, run } };
    const user = new Workspace(cluster, { 'p.json': JSON.stringify({ modules }) });
    const node = `--data-dir '${cluster.dataDir('n0')}'`;
    const [first, find]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      const before = Date.now();
      await user.run(`find '${share}' -size 0`);
      const start = Date.now();
      find.push(start - before);
      const { code, stderr } = await user.run(`skein run p.json --detach ${node}`);
      assert.equal(code, 0, stderr);
      await until('the first module', () => existsSync(mark) || undefined);
      first.push(statSync(mark).mtimeMs - start);
      await user.run(`skein runs cancel latest ${node}; skein runs watch latest ${node}`);
      rmSync(mark, { recursive: true });
    }
    return { files, firstModuleMs: spread(first), findMs: spread(find) };
  } finally {
    await cluster.end();
  }
}

export function describeShares({ files, firstModuleMs, findMs }: SharesFigures): string {
  return [
    `shares: a cached foreach over ${files} files with ${(files * FILE_BYTES) / 1e9} GB; 3 nodes`,
    `  first module: ${spreadText(firstModuleMs, 'ms')}`,
    `  find: ${spreadText(findMs, 'ms')}`,
  ].join('\n');
}
