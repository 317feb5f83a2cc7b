/**
 * Compares the built client of `skein/tasks` on three nodes with BullMQ on three workers. Both sync
 * every write, and call a function that returns its input in child processes. Calls that
 * arrive one at a time are also measured with one node and one worker.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { BenchCluster } from './cluster.ts';
import { rangeText, spread, type Spread } from './figures.ts';
import { startBullMqCalls, type Calls } from './peers/bullmq-calls.ts';
import { inTurn, spreads } from './peers/compare.ts';
import { CALLS_PER_SECOND, measureSteady, type SteadyFigures } from './tasks/steady.ts';

const SLOTS = [2, 2, 2];
const WARM_UP_ROUNDS = 2;

/** Milliseconds, and Skein's time divided by BullMQ's in the same round. */
type Times = ReturnType<typeof spreads>;

export interface TasksFigures {
  readonly calls: number;
  readonly map: Times;
  /** The times of `calls / 10` concurrent calls of `run`, and of `trigger` with `result`. */
  readonly runs: Times;
  readonly triggers: Times;
  /** The same once the cluster has served `2 * calls` runs. */
  readonly laterRuns: Times;
  readonly laterTriggers: Times;
  /** The times of `calls` concurrent runs. */
  readonly manyRuns: Times;
  readonly steady: Readonly<Record<'run' | 'trigger' | 'bullmq', SteadyFigures>>;
  /** The same on a single node with two slots. */
  readonly steadyAlone: Readonly<Record<'run' | 'trigger' | 'bullmq', SteadyFigures>>;
  readonly connectionsMax: number;
  readonly importCpuMs: Spread;
}

/** @throws PeerMissing */
export async function measureTasks(calls: number, rounds: number): Promise<TasksFigures> {
  const importCpuMs = spread(Array.from({ length: rounds }, measureImport));
  const steadyAlone = await withSides([2], async (sides) => {
    // On three nodes, the bursts have warmed up each side by then.
    for (const side of [sides.ours, sides.triggered, sides.theirs])
      for (let burst = 0; burst < 10; burst++) await timed(side, calls / 10, atOnce);
    return measureAllSteadily(sides, calls, rounds);
  });
  const figures = await withSides(SLOTS, (sides) => measureCluster(sides, calls, rounds));
  return { calls, ...figures, steadyAlone, importCpuMs };
}

interface Sides {
  readonly ours: Calls;
  readonly triggered: Calls;
  readonly theirs: Calls;
}

/** Starts a Skein node and a BullMQ worker for each number of slots, and stops them after `measure`. */
async function withSides<T>(
  slots: readonly number[],
  measure: (sides: Sides) => Promise<T>,
): Promise<T> {
  // These need dist/, which the other benchmarks do not.
  const { connect } = await import('skein/tasks');
  const { echo } = await import('./tasks/echo-task.ts');
  const theirs = await startBullMqCalls(slots);
  const cluster = new BenchCluster(new URL('../dist/index.js', import.meta.url));
  try {
    await cluster.start(slots);
    const api = (await (await cluster.leader()).started).httpUrl;
    registerEcho(api);
    const skein = connect({ api });
    const ours: Calls = {
      pids: cluster.nodes.map(({ pid }) => pid),
      run: (n) => skein.run(echo, n),
      map: (all) => skein.map(echo, all),
    };
    const triggered: Calls = {
      ...ours,
      run: async (n) => (await skein.trigger('echo', n)).result(),
    };
    return await measure({ ours, triggered, theirs });
  } finally {
    await Promise.all([cluster.stop(), theirs.stop()]);
  }
}

async function measureAllSteadily(
  { ours, triggered, theirs }: Sides,
  calls: number,
  rounds: number,
): Promise<TasksFigures['steady']> {
  const [run, trigger, bullmq] = await measureSteady([ours, triggered, theirs], calls / 50, rounds);
  return { run: run!, trigger: trigger!, bullmq: bullmq! };
}

async function measureCluster(
  sides: Sides,
  calls: number,
  rounds: number,
): Promise<Omit<TasksFigures, 'calls' | 'steadyAlone' | 'importCpuMs'>> {
  const { ours, triggered, theirs } = sides;
  const compare = async (
    side: Calls,
    count: number,
    work = atOnce,
    warmUps = WARM_UP_ROUNDS,
  ): Promise<Times> => {
    const pairs = await inTurn(
      warmUps,
      rounds,
      () => timed(side, count, work),
      () => timed(theirs, count, work),
    );
    return spreads(pairs, (pair) => pair.ours / pair.theirs);
  };
  const stopCounting = countConnections();
  const map = await compare(ours, calls, (side, inputs) => side.map(inputs));
  const runs = await compare(ours, calls / 10);
  const triggers = await compare(triggered, calls / 10);
  for (let burst = 2 * (WARM_UP_ROUNDS + rounds); burst < 20; burst++)
    await timed(ours, calls / 10, atOnce);
  const laterRuns = await compare(ours, calls / 10);
  const laterTriggers = await compare(triggered, calls / 10);
  const manyRuns = await compare(ours, calls, atOnce, 0);
  const steady = await measureAllSteadily(sides, calls, rounds);
  const bursts = { runs, triggers, laterRuns, laterTriggers, manyRuns };
  return { map, ...bursts, steady, connectionsMax: stopCounting() };
}

function registerEcho(api: string): void {
  const command = ['../dist/node.js', 'trigger', 'add', 'tasks/echo-task.ts#echo', '--api', api];
  execFileSync(process.execPath, command, { cwd: import.meta.dirname, stdio: 'pipe' });
}

function atOnce(side: Calls, inputs: number[]): Promise<unknown> {
  return Promise.all(inputs.map((n) => side.run(n)));
}

async function timed(side: Calls, count: number, work: typeof atOnce): Promise<number> {
  const inputs = Array.from({ length: count }, (_, index) => index + 1);
  const began = performance.now();
  const results = await work(side, inputs);
  const ms = performance.now() - began;
  assert.deepEqual(results, inputs);
  return ms;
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
  triggers,
  laterRuns,
  laterTriggers,
  manyRuns,
  steady,
  steadyAlone,
  connectionsMax,
  importCpuMs,
}: TasksFigures): string {
  const times = ({ ours, theirs, ratio }: Times): string =>
    `skein ${rangeText(ours)} ms, bullmq ${rangeText(theirs)} ms, relative time ${rangeText(ratio)}`;
  const steadyLines = (figures: TasksFigures['steady'], where: string): string[] =>
    Object.entries(figures).map(
      ([name, { cpuMs, latencyMs }]) =>
        `  ${CALLS_PER_SECOND} a second${where}, ${name}: ${rangeText(cpuMs)} ms of CPU each; latency p50 ${latencyMs.p50}, p99 ${latencyMs.p99} ms`,
    );
  return [
    'tasks on 3 nodes with 2 slots each, beside sandboxed bullmq; minimum / median / maximum',
    `  map of ${calls} calls: ${times(map)}`,
    `  ${calls / 10} concurrent runs: ${times(runs)}`,
    `    after ${2 * calls} runs: ${times(laterRuns)}`,
    `  ${calls / 10} concurrent triggers: ${times(triggers)}`,
    `    after ${2 * calls} runs: ${times(laterTriggers)}`,
    `  ${calls} concurrent runs: ${times(manyRuns)}`,
    ...steadyLines(steady, ''),
    ...steadyLines(steadyAlone, ' on one node'),
    `  connections at once: ${connectionsMax}`,
    `  starting Node.js and importing the client: ${rangeText(importCpuMs)} ms of CPU`,
  ].join('\n');
}
