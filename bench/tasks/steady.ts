/** Measures calls that arrive one at a time, as most applications send them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { spread, type Spread } from '../figures.ts';
import type { Calls } from '../peers/bullmq-calls.ts';
import { watchCpu } from '../work/cpu.ts';

export const CALLS_PER_SECOND = 20;

export interface SteadyFigures {
  /** The CPU milliseconds per call of the client, the servers and their children, by round. */
  readonly cpuMs: Spread;
  readonly latencyMs: Spread;
}

/** Returns the figures of each side. The sides take turns. */
export async function measureSteady(
  sides: readonly Calls[],
  calls: number,
  rounds: number,
): Promise<SteadyFigures[]> {
  const samples = sides.map((side) => ({ side, cpu: [] as number[], latencies: [] as number[] }));
  for (let round = 0; round < rounds; round++)
    for (const { side, cpu, latencies } of samples) {
      // Idle processes may have exited during the other sides' turns.
      await callSteadily(side, CALLS_PER_SECOND);
      const serversMs = watchCpu(side.pids);
      const before = process.cpuUsage();
      latencies.push(...(await callSteadily(side, calls)));
      const { user, system } = process.cpuUsage(before);
      const allMs = Object.values(serversMs()).reduce(
        (sum, ms) => sum + ms,
        (user + system) / 1000,
      );
      cpu.push(allMs / calls);
    }
  return samples.map(({ cpu, latencies }) => ({
    cpuMs: spread(cpu),
    latencyMs: spread(latencies),
  }));
}

/** Returns the latencies. A slow call does not postpone the next one. */
function callSteadily(side: Calls, calls: number): Promise<number[]> {
  return Promise.all(
    Array.from({ length: calls }, async (_, index) => {
      await sleep((1000 * index) / CALLS_PER_SECOND);
      const began = performance.now();
      assert.equal(await side.run(index + 1), index + 1);
      return performance.now() - began;
    }),
  );
}
