/**
 * Measures file transfers between two nodes. A large file is compared with a bare stream that uses
 * the same encryption, and many small files are compared with one file of the same total size.
 */
import { measureDisk } from './blobs-load.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import type { Usage } from './node-program.ts';
import { measureBulk } from './transport.bench.ts';

const SMALL_BYTES = 4096;

export interface PairFigures {
  readonly fileBytes: number;
  /** The transfer rate in MB/s. */
  readonly oneToOne: Spread;
  readonly bareStream: Spread;
  /** The file transfer rate as a percentage of the rate of a raw encrypted stream, per round. */
  readonly share: Spread;
  /** The CPU time of all threads of the process, per file. */
  readonly senderCpuMs: Spread;
  readonly receiverCpuMs: Spread;
  readonly smallFiles: number;
  readonly smallMs: Spread;
  /** The time to transfer one file that is as large as all the small files together. */
  readonly asOneMs: Spread;
  /** The ratio of `smallMs` to `asOneMs`, per round. */
  readonly times: Spread;
  /** The time to write the same number of small files directly to disk. */
  readonly diskMs: Spread;
}

export async function measurePair(full: boolean): Promise<PairFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start([1, 1]);
    return {
      ...(await measureLarge(cluster, (full ? 1024 : 64) * 2 ** 20, full ? 5 : 3, full ? 5 : 1)),
      ...(await measureSmall(cluster, full ? 10_000 : 1000, full ? 9 : 3)),
    };
  } finally {
    await cluster.stop();
  }
}

type LargeFigures = Omit<PairFigures, 'smallFiles' | 'smallMs' | 'asOneMs' | 'times' | 'diskMs'>;

async function measureLarge(
  cluster: BenchCluster,
  fileBytes: number,
  rounds: number,
  bareSeconds: number,
): Promise<LargeFigures> {
  const [sender, receiver] = cluster.nodes as [BenchNode, BenchNode];
  const [one, bare, share, senderCpu, receiverCpu]: [
    number[],
    number[],
    number[],
    number[],
    number[],
  ] = [[], [], [], [], []];
  for (let round = 0; round < rounds; round += 1) {
    const cids = await sender.request<string[]>({ op: 'blobPut', files: 1, bytes: fileBytes });
    await used(cluster);
    const speed =
      fileBytes / 1e6 / ((await receiver.request<number>({ op: 'blobFetch', cids })) / 1000);
    const [senderMs, receiverMs] = await used(cluster);
    const bound = await measureBulk(bareSeconds);
    one.push(speed);
    bare.push(bound);
    share.push((100 * speed) / bound);
    senderCpu.push(senderMs!);
    receiverCpu.push(receiverMs!);
    for (const node of cluster.nodes) await node.request({ op: 'blobRemove', cids });
  }
  return {
    fileBytes,
    oneToOne: spread(one),
    bareStream: spread(bare),
    share: spread(share),
    senderCpuMs: spread(senderCpu),
    receiverCpuMs: spread(receiverCpu),
  };
}

async function measureSmall(
  { nodes }: BenchCluster,
  smallFiles: number,
  rounds: number,
): Promise<Omit<PairFigures, keyof LargeFigures>> {
  const [sender, receiver] = nodes as [BenchNode, BenchNode];
  const [small, asOne, times, disk]: [number[], number[], number[], number[]] = [[], [], [], []];
  const move = async (files: number, bytes: number): Promise<number> =>
    receiver.request<number>({
      op: 'blobFetch',
      cids: await sender.request<string[]>({ op: 'blobPut', files, bytes }),
    });
  for (let round = 0; round < rounds; round += 1) {
    const [smallMs, asOneMs] = [
      await move(smallFiles, SMALL_BYTES),
      await move(1, smallFiles * SMALL_BYTES),
    ];
    small.push(smallMs);
    asOne.push(asOneMs);
    times.push(smallMs / asOneMs);
    disk.push(measureDisk(smallFiles, SMALL_BYTES));
  }
  return {
    smallFiles,
    smallMs: spread(small),
    asOneMs: spread(asOne),
    times: spread(times),
    diskMs: spread(disk),
  };
}

/** Returns each node's CPU time since the previous call, in milliseconds. */
async function used({ nodes }: BenchCluster): Promise<number[]> {
  return (await Promise.all(nodes.map((node) => node.request<Usage>({ op: 'usage' })))).map(
    ({ cpuMs }) => cpuMs,
  );
}

export function describePair(figures: PairFigures): string {
  const {
    fileBytes,
    oneToOne,
    bareStream,
    share,
    senderCpuMs,
    receiverCpuMs,
    smallFiles,
    smallMs,
    asOneMs,
    times,
    diskMs,
  } = figures;
  return [
    `one file of ${fileBytes / 2 ** 20} MiB between two nodes on this host:`,
    `  file transfer       ${spreadText(oneToOne, 'MB/s')}`,
    `  bare stream         ${spreadText(bareStream, 'MB/s')}`,
    `  file / bare stream  ${spreadText(share, '%')}`,
    `  sender CPU          ${spreadText(senderCpuMs, 'ms')}`,
    `  receiver CPU        ${spreadText(receiverCpuMs, 'ms')}`,
    `${smallFiles} files of 4 KiB between the same nodes:`,
    `  small files         ${spreadText(smallMs, 'ms')}`,
    `  one file, same size ${spreadText(asOneMs, 'ms')}`,
    `  small / one file    ${spreadText(times, '')}`,
    `  disk writes only    ${spreadText(diskMs, 'ms')}`,
  ].join('\n');
}
