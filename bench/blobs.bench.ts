/**
 * Measures one file being fetched by four nodes at once, the effect of transfers on runs and
 * failover, and compression on a slow link.
 */
import { measureLoad, type LoadFigures } from './blobs-load.ts';
import { measureSlowLink, type SlowLinkFigures } from './blobs-slow.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import { spread, spreadText, type Spread } from './figures.ts';

const MIB = 1024 * 1024;
/** The bandwidth of the simulated slow link, 100 Mbit/s. */
const SLOW_BYTES_PER_SECOND = 12_500_000;

export interface BlobFigures {
  readonly fileBytes: number;
  /**
   * The time until all four nodes have the file. `originSent` counts the copies that the origin
   * sent.
   */
  readonly oneToFourMs: Spread;
  readonly originSent: Spread;
  readonly load: LoadFigures;
  readonly slow: SlowLinkFigures;
}

export async function measureBlobs(full: boolean): Promise<BlobFigures> {
  const fileBytes = (full ? 1024 : 32) * MIB;
  const rounds = full ? 3 : 2;
  const [fourMs, originSent]: [number[], number[]] = [[], []];
  const cluster = new BenchCluster();
  try {
    await cluster.start([1, 1, 1, 1, 1]);
    const [origin, ...others] = cluster.nodes as [BenchNode, ...BenchNode[]];
    for (let round = 0; round < rounds; round += 1) {
      const shared = await origin.request<string[]>({ op: 'blobPut', files: 1, bytes: fileBytes });
      const before = await origin.request<number>({ op: 'blobSent' });
      fourMs.push(
        Math.max(
          ...(await Promise.all(
            others.map((node) => node.request<number>({ op: 'blobFetch', cids: shared })),
          )),
        ),
      );
      originSent.push(((await origin.request<number>({ op: 'blobSent' })) - before) / fileBytes);
      // Free the disk space, which is up to 1 GiB on each of five nodes.
      for (const node of cluster.nodes) await node.request({ op: 'blobRemove', cids: shared });
    }
  } finally {
    await cluster.stop();
  }
  return {
    fileBytes,
    oneToFourMs: spread(fourMs),
    originSent: spread(originSent),
    load: await measureLoad((full ? 512 : 64) * MIB, full ? 200 : 40, full ? 10 : 2),
    slow: await measureSlowLink((full ? 64 : 8) * MIB, SLOW_BYTES_PER_SECOND, full ? 5 : 1),
  };
}

export function describeBlobs(figures: BlobFigures): string {
  const { fileBytes, oneToFourMs, originSent, load, slow } = figures;
  const size = `${fileBytes / MIB} MiB`;
  return [
    `files, five nodes on this host:`,
    `  ${size} to four nodes        ${spreadText(oneToFourMs, 'ms')}`,
    `  copies sent by the origin    ${spreadText(originSent, 'files')}`,
    `effect of a file transfer, three nodes:`,
    `  run of one module, idle      ${spreadText(load.idleRunMs, 'ms')}`,
    `  during a transfer            ${spreadText(load.busyRunMs, 'ms')}: ${(load.busyRunMs.p50 / load.idleRunMs.p50).toFixed(1)} times`,
    `  SIGKILL of the leader, idle  ${spreadText(load.idleFailoverMs, 'ms')}`,
    `  during a transfer            ${spreadText(load.busyFailoverMs, 'ms')}: ${(load.busyFailoverMs.p50 / load.idleFailoverMs.p50).toFixed(1)} times`,
    `over a link of ${slow.lineBytesPerSecond / 1e6} MB/s, two nodes:`,
    `  ${slow.fileBytes / MIB} MiB of random bytes      ${spreadText(slow.randomMs, 'ms')}`,
    `  the same size in source code ${spreadText(slow.sourcesMs, 'ms')}: ${(slow.randomMs.p50 / slow.sourcesMs.p50).toFixed(1)} times as fast`,
  ].join('\n');
}
