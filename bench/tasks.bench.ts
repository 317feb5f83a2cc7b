/**
 * Compares the built client of `skein/tasks` on three nodes with BullMQ on three workers. Both sync
 * every write, and call a function that returns its input in child processes.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { BenchCluster } from './cluster.ts';
import { rangeText, spread, type Spread } from './figures.ts';
import { startBullMqCalls, type Calls } from './peers/bullmq-calls.ts';
import { inTurn, spreads } from './peers/compare.ts';

const SLOTS = [2, 2, 2];
const WARM_UP_ROUNDS = 2;

/** Milliseconds, and Skein's time divided by BullMQ's in the same round. */
type Times = ReturnType<typeof spreads>;

export interface TasksFigures {
  readonly calls: number;
  readonly map: Times;
  /** The times of `calls / 10` concurrent runs. */
  readonly runs: Times;
  readonly connectionsMax: number;
  readonly importCpuMs: Spread;
}

/** @throws PeerMissing */
export async function measureTasks(calls: number, rounds: number): Promise<TasksFigures> {
  const importCpuMs = spread(Array.from({ length: rounds }, measureImport));
  // These need dist/, which the other benchmarks do not.
  const { connect } = await import('skein/tasks');
  const { echo } = await import('./tasks/echo-task.ts');
  const theirs = await startBullMqCalls(SLOTS);
  const cluster = new BenchCluster(new URL('../dist/index.js', import.meta.url));
  try {
    await cluster.start(SLOTS);
    const skein = connect({ api: (await (await cluster.leader()).started).httpUrl });
    const ours: Calls = { run: (n) => skein.run(echo, n), map: (all) => skein.map(echo, all) };
    const compare = async (
      count: number,
      work: (side: Calls, inputs: number[]) => Promise<unknown>,
    ): Promise<Times> => {
      const inputs = Array.from({ length: count }, (_, index) => index + 1);
      const timed = (side: Calls) => async (): Promise<number> => {
        const began = performance.now();
        const results = await work(side, inputs);
        const ms = performance.now() - began;
        assert.deepEqual(results, inputs);
        return ms;
      };
      const pairs = await inTurn(WARM_UP_ROUNDS, rounds, timed(ours), timed(theirs));
      return spreads(pairs, (pair) => pair.ours / pair.theirs);
    };
    const stopCounting = countConnections();
    const map = await compare(calls, (side, inputs) => side.map(inputs));
    const runs = await compare(calls / 10, (side, inputs) =>
      Promise.all(inputs.map((n) => side.run(n))),
    );
    return { calls, map, runs, connectionsMax: stopCounting(), importCpuMs };
  } finally {
    await Promise.all([cluster.stop(), theirs.stop()]);
  }
}

/** Returns a function that stops counting, and returns the most connections that were open at once. */
export function countConnections(): () => number {
  let open = 0;
  let most = 0;
  const opened = (message: unknown): void => {
    most = Math.max(most, ++open);
    (message as { socket: Socket }).socket.once('close', () => open--);
  };
  subscribe('net.client.socket', opened);
  return () => {
    unsubscribe('net.client.socket', opened);
    return most;
  };
}

/** Returns the CPU milliseconds of a new process that imports the client, including its start. */
function measureImport(): number {
  const program = `import 'skein/tasks'; const { user, system } = process.cpuUsage(); console.log(String(user + system))`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const;
  return (
    Number(execFileSync(process.execPath, ['--input-type=module', '-e', program], options)) / 1000
  );
}

export function describeTasks({
  calls,
  map,
  runs,
  connectionsMax,
  importCpuMs,
}: TasksFigures): string {
  const times = ({ ours, theirs, ratio }: Times): string =>
    `skein ${rangeText(ours)} ms, bullmq ${rangeText(theirs)} ms, relative time ${rangeText(ratio)}`;
  return [
    'tasks on 3 nodes with 2 slots each, beside sandboxed bullmq; minimum / median / maximum',
    `  map of ${calls} calls: ${times(map)}`,
    `  ${calls / 10} concurrent runs: ${times(runs)}`,
    `  connections at once: ${connectionsMax}`,
    `  starting Node.js and importing the client: ${rangeText(importCpuMs)} ms of CPU`,
  ].join('\n');
}
