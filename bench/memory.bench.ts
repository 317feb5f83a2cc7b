/**
 * Measures whether memory stays flat while a cluster of three completes more runs than it retains.
 * It runs `dist/node.js` with the default timing and retention.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { markedProcesses, skip } from '../test/e2e/support/processes.ts';
import type { TestNode } from '../test/e2e/support/test-node.ts';
import { until } from '../test/e2e/support/until.ts';
import { completeRuns } from './memory-load.ts';

/**
 * Makes a node log its memory on SIGUSR2. The resident memory is read before the collection. It
 * collects twice, because V8 frees buffers in the background until the next collection.
 */
const PROBE = `process.on('SIGUSR2', () => {
  const { rss } = process.memoryUsage();
  gc();
  gc();
  console.log(JSON.stringify({ ...process.memoryUsage(), rss, event: 'memory', time: new Date() }));
});`;

export interface NodeMemory {
  /** The heap after a full collection. */
  readonly heapMb: number;
  /** The buffers after a full collection, including the ballast of `gc-tuning.ts`. */
  readonly externalMb: number;
  readonly rssMb: number;
  /** The resident memory of the supervisor and the function hosts. */
  readonly childrenMb: number;
  readonly diskMb: number;
}

export interface MemorySample {
  readonly runs: number;
  readonly seconds: number;
  readonly leader: NodeMemory;
  readonly follower: NodeMemory;
}

/**
 * @param step The number of runs between two samples.
 * @param program The `node.js` file of another build to measure.
 */
export async function measureMemory(
  runs: number,
  step: number,
  program?: string,
): Promise<MemorySample[]> {
  if (skip !== false) return [];
  const cluster = new Cluster({
    profile: 'default',
    slots: 4,
    env: {
      NODE_OPTIONS: `--expose-gc --import=data:text/javascript,${encodeURIComponent(PROBE)}`,
    },
    ...(program === undefined ? {} : { program }),
  });
  try {
    await cluster.start(3);
    const began = performance.now();
    const samples: MemorySample[] = [];
    for (let done = 0; done < runs; done += step) {
      await completeRuns(cluster.alive, done, done + step);
      const leader = await cluster.leader();
      samples.push({
        runs: done + step,
        seconds: Math.round((performance.now() - began) / 1000),
        leader: await memoryOf(leader),
        follower: await memoryOf(cluster.others(leader)[0]!),
      });
      for (const node of cluster.alive) node.lines.length = 0;
    }
    return samples;
  } catch (error) {
    const story = cluster.story();
    throw new Error(`memory: the benchmark failed. Node logs:\n${story}`, { cause: error });
  } finally {
    await cluster.end();
  }
}

async function memoryOf(node: TestNode): Promise<NodeMemory> {
  node.kill('SIGUSR2');
  const usage = await until(`the memory of ${node.name}`, () => node.event('memory'));
  const children = markedProcesses(node.mark).filter(({ pid }) => pid !== node.pid);
  return {
    heapMb: megabytes([Number(usage['heapUsed'])]),
    externalMb: megabytes([Number(usage['external'])]),
    rssMb: megabytes([Number(usage['rss'])]),
    childrenMb: megabytes(children.map(({ pid }) => residentBytes(pid))),
    diskMb: megabytes(fileSizes(node.dataDir)),
  };
}

export function residentBytes(pid: number): number {
  try {
    return (
      Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) * 1024
    );
  } catch {
    // The process has just exited.
    return 0;
  }
}

function fileSizes(directory: string): number[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return fileSizes(path);
      return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    });
  } catch {
    // The node has just removed this working directory.
    return [];
  }
}

function megabytes(sizes: readonly number[]): number {
  return Math.round(sizes.reduce((sum, bytes) => sum + bytes, 0) / 1e6);
}

export function describeMemory(samples: readonly MemorySample[]): string {
  if (samples.length === 0) return 'memory: skipped, because it needs /proc';
  const row = (cells: readonly (number | string)[]): string =>
    cells.map((cell) => String(cell).padStart(9)).join('');
  const columns = ['heap', 'external', 'RSS', 'children', 'disk'];
  const cells = (node: NodeMemory): number[] => [
    node.heapMb,
    node.externalMb,
    node.rssMb,
    node.childrenMb,
    node.diskMb,
  ];
  return [
    'memory: 3 nodes, in MB; the leader on the left and a follower on the right',
    row(['runs', 'seconds', ...columns, '|', ...columns]),
    ...samples.map(({ runs, seconds, leader, follower }) =>
      row([runs, seconds, ...cells(leader), '|', ...cells(follower)]),
    ),
  ].join('\n');
}
