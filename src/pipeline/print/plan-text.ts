/**
 * Formats the output of `pipeline plan`: the waves, their dependencies, the critical path, and the
 * estimated duration on a given number of workers.
 */
import { conditionText } from '../../core/cell/state/conditions.ts';
import { modulePolicy, ordinaryRun } from '../../core/cell/spec/policy.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import {
  outline,
  planSchedule,
  type Outline,
  type Schedule,
  type Workers,
} from '../../core/plan/preview/schedule.ts';
import { predictedSkips } from '../../core/plan/preview/predicted-skips.ts';
import { formatCount } from '../../core/text/count.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { formatList } from '../../core/text/list.ts';
import { workerTypeOf } from '../../records/actions.ts';
import { anyRequires } from '../../core/cell/spec/matching.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Limit } from '../../records/module.ts';

/** The maximum number of names shown for one wave, dependency list or path. */
const NAMES_SHOWN_MAX = 8;

type Planned = Pick<RunSpec, 'name' | 'modules' | 'policy' | 'concurrency'>;

export interface PlanTextOptions {
  /**
   * Shows all names instead of truncating long lists.
   * @default false
   */
  readonly all?: boolean;
  /**
   * Simulates the run on these workers to estimate its duration.
   * @default no simulation
   */
  readonly workers?: Workers | undefined;
}

/** Returns the plan as text without a trailing newline. */
export function formatPlan(spec: Planned, { all = false, workers }: PlanTextOptions = {}): string {
  const { name, modules } = spec;
  const shownMax = all ? Infinity : NAMES_SHOWN_MAX;
  const plan: Outline & Partial<Schedule> =
    workers === undefined
      ? outline(modules)
      : planSchedule(onNodes(spec), workers, undefined, { policy: spec.policy });
  const { waves, criticalPath, criticalPathMs } = plan;
  const lines = [
    `${name}: ${formatCount(modules.length, 'module')} in ${formatCount(waves.length, 'wave')}`,
    '',
  ];
  waves.forEach((wave, index) => {
    const needs = new Set(wave.flatMap((position) => modules[position]?.needs ?? []));
    const after =
      needs.size === 0 ? '' : ` after ${formatList(namesOf(spec, needs), { max: shownMax })}`;
    lines.push(
      `Wave ${index + 1}: ${formatList(namesOf(spec, wave), { max: shownMax })}${wave.length > 1 ? ' run in parallel' : ''}${after}`,
    );
  });
  const skipped = predictedSkips(modules);
  const conditional = modules.flatMap((module, position) => {
    const text = conditionText(module);
    const fate = skipped.has(position) ? ' (skipped when nothing fails)' : '';
    return text === '' ? [] : [{ name: module.name, text: `${text}${fate}` }];
  });
  if (conditional.length > 0) lines.push('');
  for (const { name: module, text } of conditional.slice(0, shownMax))
    lines.push(`${module}: if ${text.replaceAll(/\s+/g, ' ')}`);
  const described = modules.filter(({ description }) => description !== undefined);
  if (described.length > 0) lines.push('');
  for (const { name: module, description } of described.slice(0, shownMax))
    lines.push(`${module}: ${description!.replaceAll(/\s+/g, ' ')}`);
  if (described.length > shownMax) lines.push(`… and ${described.length - shownMax} more`);
  const declared = modules.some(({ durationMs }) => durationMs > 0);
  const length = declared ? `, ${formatDuration(criticalPathMs)} as declared` : '';
  lines.push(
    '',
    `Critical path: ${chain(namesOf(spec, criticalPath), shownMax)} (${formatCount(criticalPath.length, 'module')}${length})`,
  );
  if (workers !== undefined)
    lines.push(...scheduleLines(spec, plan as Schedule, workers, shownMax));
  lines.push(...httpWorkerLines(spec, shownMax), ...policyLines(spec, shownMax));
  return lines.join('\n');
}

/** Returns the modules as the nodes see them: those for HTTP workers need no CPU and no memory. */
function onNodes({ modules }: Planned): Planned['modules'] {
  return modules.map((module) =>
    workerTypeOf(module.action) === undefined
      ? module
      : { ...module, requires: { ...anyRequires, cpu: 0 } },
  );
}

/** Lists the modules that wait for HTTP workers, by type. */
function httpWorkerLines({ modules }: Planned, shownMax: number): string[] {
  const byType = Map.groupBy(modules, ({ action }) => workerTypeOf(action));
  byType.delete(undefined);
  return [...byType].slice(0, shownMax).map(([type, all]) => {
    const names = all.map(({ name }) => name);
    return `On HTTP workers of type ${type}: ${formatList(names, { max: shownMax })}`;
  });
}

function limitLabel({ key, max, perMs }: Limit): string {
  if (perMs !== undefined) return `Limit of ${max} per ${formatDuration(perMs)}, ${key}`;
  return max === 1 ? `Mutex ${key}` : `Limit of ${max}, ${key}`;
}

/** Describes the limits and policies that also affect when a module starts. */
function policyLines(spec: Planned, shownMax: number): string[] {
  const { parallelMax, barrier } = spec.policy ?? ordinaryRun;
  const holders = new Map<string, number[]>();
  spec.modules.forEach((module, position) => {
    for (const limit of modulePolicy(module).limits)
      getOrCreate(holders, limitLabel(limit), () => []).push(position);
  });
  const limits = Array.from(
    holders,
    ([label, positions]) => `${label}: ${formatList(namesOf(spec, positions), { max: shownMax })}`,
  );
  const parallel =
    parallelMax === 0 ? [] : [`At most ${formatCount(parallelMax, 'module')} at a time`];
  const start =
    barrier === 'wave'
      ? 'Waves are barriers: a module starts when all modules of earlier waves have finished.'
      : 'A module starts as soon as its dependencies have finished; waves are not barriers.';
  const { group } = spec.concurrency ?? {};
  const others = group === undefined ? [] : [`At most one run of group ${group} at a time`];
  return [...limits, ...parallel, ...others, start];
}

function scheduleLines(
  spec: Planned,
  plan: Schedule,
  { workers, slots }: Workers,
  shownMax: number,
): string[] {
  const { makespanMs, lowerBoundMs, unplaced, startsMs } = plan;
  const unknown = spec.modules.filter(({ durationMs }) => durationMs === 0).length;
  const taken =
    unknown === spec.modules.length
      ? ', assuming one second per module'
      : unknown === 0
        ? ''
        : `, assuming the average duration for the ${formatCount(unknown, 'module')} without a \`duration\``;
  const where = `On ${formatCount(workers, 'worker')} with ${formatCount(slots, 'CPU slot')}${workers === 1 ? '' : ' each'}`;
  if (unplaced.length === 0) {
    const ratio = lowerBoundMs === 0 ? 1 : makespanMs / lowerBoundMs;
    return [
      `${where}: ${formatDuration(makespanMs)} planned, ${ratio.toFixed(2)} × the lower bound of ${formatDuration(lowerBoundMs)}${taken}`,
    ];
  }
  const never = startsMs.filter(Number.isNaN).length;
  const behind =
    never > unplaced.length
      ? `, which blocks ${formatCount(never - unplaced.length, 'more module')}`
      : '';
  return [
    `${where}: the run cannot finish. No worker has enough CPU slots or memory for ${formatList(namesOf(spec, unplaced), { max: shownMax })}${behind}`,
  ];
}

/**
 * Returns the plan as data. Times are milliseconds from the start of the run. `schedule` is null
 * without `workers`.
 */
export function planData(spec: Planned, workers?: Workers): Readonly<Record<string, unknown>> {
  const plan: Outline & Partial<Schedule> =
    workers === undefined
      ? outline(spec.modules)
      : planSchedule(onNodes(spec), workers, undefined, { policy: spec.policy });
  const { waves, criticalPath, criticalPathMs, workMs } = plan;
  return {
    name: spec.name,
    modules: spec.modules.length,
    needs: spec.modules.reduce((sum, { needs }) => sum + needs.length, 0),
    waves: waves.map((wave) => namesOf(spec, wave)),
    criticalPath: namesOf(spec, criticalPath),
    criticalPathMs,
    workMs,
    schedule: workers === undefined ? null : scheduleData(spec, plan as Schedule, workers),
  };
}

function scheduleData(
  spec: Planned,
  plan: Schedule,
  { workers, slots, memory }: Workers,
): Readonly<Record<string, unknown>> {
  const { lowerBoundMs, makespanMs, startsMs, workerOf, durationsMs, unplaced } = plan;
  return {
    workers,
    slots,
    memory: memory ?? null,
    lowerBoundMs,
    // A run that cannot finish has no makespan.
    makespanMs: unplaced.length === 0 ? makespanMs : null,
    unplaced: namesOf(spec, unplaced),
    starts: spec.modules.map(({ name, action }, i) => ({
      module: name,
      worker: workerOf[i] === -1 || workerTypeOf(action) !== undefined ? null : workerOf[i],
      startMs: workerOf[i] === -1 ? null : startsMs[i],
      durationMs: durationsMs[i],
    })),
  };
}

function namesOf({ modules }: Planned, positions: Iterable<number>): string[] {
  return Array.from(positions, (position) => modules[position]?.name ?? `#${position}`);
}

function chain(names: readonly string[], shownMax: number): string {
  if (names.length <= shownMax) return names.join(' → ');
  const head = names.slice(0, shownMax - 1);
  return [...head, `… (${names.length - shownMax} more)`, ...names.slice(-1)].join(' → ');
}
