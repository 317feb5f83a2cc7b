/** Measures how much memory a node returns after it has served many small runs over HTTP. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { skip } from '../test/e2e/support/processes.ts';
import { completeRuns } from './memory-load.ts';
import { residentBytes } from './memory.bench.ts';

const SAMPLE_SECONDS = 20;

export interface IdleMemorySample {
  readonly idleSeconds: number;
  readonly rssMb: number;
}

export async function measureIdleMemory(
  runs: number,
  seconds: number,
): Promise<IdleMemorySample[]> {
  if (skip !== false) return [];
  const cluster = new Cluster({ profile: 'default', slots: 4 });
  try {
    await cluster.start(1);
    await completeRuns(cluster.alive, 0, runs);
    const { pid } = await cluster.leader();
    const samples: IdleMemorySample[] = [];
    for (let idleSeconds = 0; idleSeconds <= seconds; idleSeconds += SAMPLE_SECONDS) {
      if (idleSeconds > 0) await sleep(SAMPLE_SECONDS * 1000);
      samples.push({ idleSeconds, rssMb: Math.round(residentBytes(pid) / 1e6) });
    }
    return samples;
  } finally {
    await cluster.end();
  }
}

export function describeIdleMemory(samples: readonly IdleMemorySample[]): string {
  if (samples.length === 0) return 'idle-memory: skipped, because it needs /proc';
  return [
    "idle-memory: a node's resident memory after many small runs",
    ...samples.map(({ idleSeconds, rssMb }) => `  after ${idleSeconds} s: ${rssMb} MB`),
  ].join('\n');
}
