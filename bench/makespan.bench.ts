/**
 * Schedules recorded workflows of other engines on three nodes, and compares the makespan with the
 * lower bound and a published greedy schedule (HLFET). "Planned" uses the leader's planner and
 * reducer without disk or network, and "executed" uses a real cluster.
 */
import { planSchedule } from '../src/core/plan/preview/schedule.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import { executeAll, type Executed } from './makespan-executed.ts';
import {
  describeFiles,
  syntheticWorkloads,
  planFiles,
  withFiles,
  type FilesRow,
} from './makespan-files.ts';
import { NODES, spreadSlots, workloads, type Workload } from './makespan-workloads.ts';
import { skipWithoutWorkflows } from '../test/fixtures/find.ts';

const SLOTS = [4, 16];

/**
 * The result for one workflow and slot count. Times use the workflow's recorded, unscaled
 * durations. `lb` is the lower bound, and `hlfet` is the reference greedy schedule.
 */
export interface MakespanRow {
  readonly graph: string;
  readonly tasks: number;
  readonly slots: number;
  readonly lbMs: number;
  readonly hlfetMs: number;
  readonly plannedMs: number;
  readonly plannedOverLb: number;
  readonly plannedOverHlfet: number;
}

export interface MakespanFigures {
  /** The reason why the benchmark was skipped, or ''. */
  readonly skipped: string;
  readonly rows: readonly MakespanRow[];
  readonly meanOverHlfet: number;
  readonly worstOverHlfet: number;
  readonly meanOverLb: number;
  readonly worstOverLb: number;
  /** The results of planning the workflows with their file transfers included. */
  readonly files: readonly FilesRow[];
  /** The graphs that were also run on a real cluster. */
  readonly executed: readonly Executed[];
  readonly executedMeanOverHlfet: number;
  readonly executedWorstOverHlfet: number;
  readonly overMsPerLevel: Spread;
  /**
   * The measured makespan divided by that of the reference schedule (HLFET), with all slots on one
   * node.
   */
  readonly alone: Spread;
  readonly aloneOverMsPerLevel: Spread;
}

export function planAll(graphs: readonly Workload[]): MakespanRow[] {
  return graphs.flatMap(({ graph, modules, durationsMs, reference }) =>
    SLOTS.map((slots): MakespanRow => {
      const { lb = Number.NaN, hlfet = Number.NaN } = reference.ref[String(slots)] ?? {};
      const { makespanMs } = planSchedule(
        modules,
        spreadSlots(slots).map((each) => ({ slots: each })),
        durationsMs,
      );
      return {
        graph,
        tasks: modules.length,
        slots,
        lbMs: lb * 1000,
        hlfetMs: hlfet * 1000,
        plannedMs: rounded(makespanMs, 1),
        plannedOverLb: rounded(makespanMs / 1000 / lb, 4),
        // The reference is rounded to whole milliseconds.
        plannedOverHlfet: rounded(Math.round(makespanMs) / 1000 / hlfet, 4),
      };
    }),
  );
}

/**
 * Plans all recorded workflows, and runs the short ones on a real cluster.
 * @param full Whether to run workflows of up to 20 s. Otherwise the limit is 1 s.
 */
export async function measureMakespan(full: boolean): Promise<MakespanFigures> {
  const graphs = workloads();
  const rows = planAll(graphs);
  const overHlfet = rows.map(({ plannedOverHlfet }) => plannedOverHlfet);
  const overLb = rows.map(({ plannedOverLb }) => plannedOverLb);
  const executed: Executed[] = [];
  const alone: Executed[] = [];
  const options = { longestMs: full ? 20_000 : 1000, rounds: full ? 2 : 1 };
  for (const slots of rows.length > 0 ? SLOTS : []) {
    executed.push(
      ...(await executeAll(distinct(graphs), { ...options, nodes: spreadSlots(slots) })),
    );
    alone.push(...(await executeAll(distinct(graphs), { ...options, nodes: [slots] })));
  }
  const ratios = executed.map(({ executedOverHlfet }) => executedOverHlfet);
  return {
    skipped: skipWithoutWorkflows() ?? '',
    rows,
    meanOverHlfet: rounded(mean(overHlfet), 4),
    worstOverHlfet: Math.max(0, ...overHlfet),
    meanOverLb: rounded(mean(overLb), 4),
    worstOverLb: Math.max(0, ...overLb),
    files:
      rows.length === 0 ? [] : planFiles([...withFiles(graphs), ...syntheticWorkloads()], SLOTS),
    executed,
    executedMeanOverHlfet: rounded(mean(ratios), 3),
    executedWorstOverHlfet: rounded(Math.max(0, ...ratios), 3),
    overMsPerLevel: spread(executed.map(({ overMsPerLevel }) => overMsPerLevel)),
    alone: spread(alone.map(({ executedOverHlfet }) => executedOverHlfet)),
    aloneOverMsPerLevel: spread(alone.map(({ overMsPerLevel }) => overMsPerLevel)),
  };
}

/** Removes duplicates, because a graph may be recorded in several versions of the format. */
function distinct(graphs: readonly Workload[]): Workload[] {
  const seen = new Set<string>();
  return graphs.filter(({ modules, reference }) => {
    const key = `${modules.length} ${JSON.stringify(reference.ref)}`;
    return seen.has(key) ? false : seen.add(key);
  });
}

export function describeMakespan(figures: MakespanFigures): string {
  const {
    skipped,
    rows,
    files,
    meanOverHlfet,
    worstOverHlfet,
    meanOverLb,
    worstOverLb,
    executed,
    executedMeanOverHlfet,
    executedWorstOverHlfet,
    overMsPerLevel,
    alone,
    aloneOverMsPerLevel,
  } = figures;
  if (skipped !== '') return `makespan: skipped, because ${skipped}`;
  const executedLine = ({
    graph,
    slots,
    scale,
    executedMs,
    executedOverHlfet,
    executedOverLb,
  }: Executed): string =>
    `  ${graph.padEnd(width)} ${String(slots).padStart(5)} ${seconds(executedMs)}  ${executedOverLb.toFixed(3)}  ${executedOverHlfet.toFixed(3)}   ${scale.toExponential(1)}`;
  const width = Math.max(...rows.map(({ graph }) => graph.length));
  const seconds = (ms: number): string => (ms / 1000).toFixed(2).padStart(10);
  return [
    `makespan of recorded workflows, planned for slots on ${NODES} nodes, seconds at the recorded speed`,
    `  ${'graph'.padEnd(width)} tasks slots         lb      hlfet    planned  /lb    /hlfet`,
    ...rows.map(
      ({ graph, tasks, slots, lbMs, hlfetMs, plannedMs, plannedOverLb, plannedOverHlfet }) =>
        `  ${graph.padEnd(width)} ${String(tasks).padStart(5)} ${String(slots).padStart(5)} ${seconds(lbMs)} ${seconds(hlfetMs)} ${seconds(plannedMs)}  ${plannedOverLb.toFixed(3)}  ${plannedOverHlfet.toFixed(4)}`,
    ),
    `  planned over hlfet: mean ${meanOverHlfet}, worst ${worstOverHlfet}; over the lower bound: mean ${meanOverLb}, worst ${worstOverLb} (${rows.length} schedules)`,
    ...describeFiles(files),
    `executed on ${NODES} node processes, fsync on, times scaled so that the median task takes 20 ms`,
    `  ${'graph'.padEnd(width)} slots   executed  /lb    /hlfet  scale`,
    ...executed.map(executedLine),
    `  executed over hlfet: mean ${executedMeanOverHlfet}, worst ${executedWorstOverHlfet} (${executed.length} runs)`,
    `  excess over hlfet per module of the longest chain: ${spreadText(overMsPerLevel, 'ms')}`,
    `executed with all slots on one node, without replication`,
    `  executed over hlfet: ${spreadText(alone, '')}`,
    `  excess over hlfet per module of the longest chain: ${spreadText(aloneOverMsPerLevel, 'ms')}`,
  ].join('\n');
}

function mean(values: readonly number[]): number {
  return values.length === 0 ? 0 : values.reduce((sum, value) => sum + value, 0) / values.length;
}

function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
