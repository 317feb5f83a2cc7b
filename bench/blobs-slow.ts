/**
 * Measures a file transfer over a slow link, comparing compressible source code with the same
 * amount of random bytes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterStatus } from '../src/runtime/api.ts';
import { BenchNode } from './cluster.ts';
import { spread, type Spread } from './figures.ts';
import { SlowLink } from './slow-link.ts';

export interface SlowLinkFigures {
  readonly lineBytesPerSecond: number;
  readonly fileBytes: number;
  /** The time until the file has arrived. */
  readonly randomMs: Spread;
  readonly sourcesMs: Spread;
}

const READY_MS = 30_000;

export async function measureSlowLink(
  fileBytes: number,
  lineBytesPerSecond: number,
  rounds: number,
): Promise<SlowLinkFigures> {
  const root = mkdtempSync(join(tmpdir(), 'skein-bench-'));
  const nodes: BenchNode[] = [];
  let line: SlowLink | undefined;
  const launch = (name: string, bootstrap: readonly string[]): BenchNode => {
    const node = new BenchNode({
      name,
      dataDir: join(root, name),
      bootstrap,
      slots: 1,
      keyFile: join(root, 'cluster.key'),
    });
    nodes.push(node);
    return node;
  };
  const randomMs: number[] = [];
  const sourcesMs: number[] = [];
  try {
    const origin = launch('a', []);
    const address = (await origin.started).addresses.find((each) => each.includes('/127.0.0.1/'))!;
    const port = Number(/\/tcp\/(\d+)/.exec(address)![1]);
    line = new SlowLink(port, lineBytesPerSecond);
    const other = launch('b', [address.replace(`/tcp/${port}`, `/tcp/${await line.open()}`)]);
    await other.started;
    await connected(nodes);
    const file = async (sources: boolean): Promise<number> => {
      const cids = await origin.request<string[]>({
        op: 'blobPut',
        files: 1,
        bytes: fileBytes,
        sources,
      });
      const ms = await other.request<number>({ op: 'blobFetch', cids });
      for (const node of nodes) await node.request({ op: 'blobRemove', cids });
      return ms;
    };
    for (let round = 0; round < rounds; round += 1) {
      randomMs.push(await file(false));
      sourcesMs.push(await file(true));
    }
  } finally {
    await Promise.all(nodes.map((node) => node.kill('SIGKILL')));
    line?.close();
    rmSync(root, { recursive: true, force: true });
  }
  return {
    lineBytesPerSecond,
    fileBytes,
    randomMs: spread(randomMs),
    sourcesMs: spread(sourcesMs),
  };
}

async function connected(nodes: readonly BenchNode[]): Promise<void> {
  const deadline = performance.now() + READY_MS;
  for (;;) {
    const statuses = await Promise.all(
      nodes.map((node) => node.request<ClusterStatus>({ op: 'status' })),
    );
    if (
      statuses.every(
        ({ node, leaderId }) => node.phase === 'member' && leaderId === statuses[0]!.leaderId,
      )
    )
      return;
    if (performance.now() > deadline)
      throw new Error(
        `the nodes did not form a cluster over the slow link: ${statuses.map(({ node }) => node.phase).join(', ')}`,
      );
    await sleep(50);
  }
}
