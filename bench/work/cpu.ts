/** Attributes the CPU time of a benchmark round to the client, the nodes and their children. */
import { readProcesses } from '../../src/executor/process/process-table.ts';
import { TICK_MS, ticksOf } from '../shell-cpu.ts';

/** CPU milliseconds by group of processes. It is empty without /proc. */
export type CpuMs = Readonly<Record<string, number>>;

/** Starts measuring, and returns a function that returns the CPU time used since. */
export function watchCpu(nodePids: readonly number[]): () => CpuMs {
  if (process.platform !== 'linux') return () => ({});
  const before = sample(nodePids);
  return () => {
    const after = sample(nodePids);
    const nodes = after.nodes - before.nodes;
    let supervisors = 0;
    for (const [pid, ticks] of after.supervisors)
      supervisors += ticks - (before.supervisors.get(pid) ?? 0);
    return {
      client: TICK_MS * (after.client - before.client),
      nodes: TICK_MS * nodes,
      supervisors: TICK_MS * supervisors,
      modules: TICK_MS * (after.cluster - before.cluster - nodes - supervisors),
    };
  };
}

interface Ticks {
  /** The ticks of the processes that the benchmark started and that have exited. */
  readonly client: number;
  readonly nodes: number;
  /** The ticks of each live child of a node, by process ID. An idle supervisor exits. */
  readonly supervisors: ReadonlyMap<number, number>;
  /** The ticks of the nodes and all their descendants. */
  readonly cluster: number;
}

function sample(nodePids: readonly number[]): Ticks {
  const children = Map.groupBy(readProcesses(), ({ ppid }) => ppid);
  const below = (pids: readonly number[]): number[] =>
    pids.flatMap((parent) => (children.get(parent) ?? []).map(({ pid }) => pid));
  let cluster = 0;
  for (let pids = nodePids; pids.length > 0; pids = below(pids))
    for (const { own, ended } of pids.map(ticksOf)) cluster += own + ended;
  return {
    client: ticksOf(process.pid).ended,
    nodes: nodePids.reduce((sum, pid) => sum + ticksOf(pid).own, 0),
    supervisors: new Map(below(nodePids).map((pid) => [pid, ticksOf(pid).own])),
    cluster,
  };
}
