/** Counts the modules that would start at once if a suitable node had capacity. */
import { DEMANDS_SENT_MAX, type BacklogFacts } from '../../../records/automation/elastic.ts';
import type { Json } from '../../../records/json.ts';
import { isOwnTool } from '../../../core/cell/spec/builtin-tools.ts';
import { MILLI, type Requirement } from '../../../core/cell/spec/matching.ts';
import {
  admissionProblem,
  queueIsPaused,
  runProblem,
} from '../../../core/cell/state/scheduling/admission.ts';
import { counterOf, limitIsFull, limitsOf } from '../../../core/cell/state/scheduling/permits.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type Writable,
} from '../../../core/cell/state/state.ts';
import { addMilliCpu, chargeOf, isOverSlotLimit } from '../../../core/cell/state/users/slots.ts';
import { waitsForInputs } from '../../../core/plan/absent-inputs.ts';
import { mustRunAlone } from '../../../core/cell/state/scheduling/suspects.ts';
import { taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { jobSamples } from '../../../core/cell/job-views/samples.ts';
import { modulePolicy } from '../../../core/cell/spec/policy.ts';
import type { Limit } from '../../../core/cell/spec/types.ts';
import type { StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';

/** The most ready modules that one count examines. Beyond it, the counts are lower bounds. */
const MODULES_EXAMINED_MAX = 200_000;

export interface Demand {
  readonly requirement: Requirement;
  readonly count: number;
  /** Set if one of the modules must run alone. */
  readonly needsEmptyNode?: true;
}

/**
 * Groups the ready modules by requirement. A module that waits for a pause, a limit, a retry or its
 * inputs is left out, and so is one that the modules counted before it would block by a limit.
 * Modules for HTTP workers are left out too, because no node runs them.
 * @param now The time on the log's clock.
 */
export function demandsOf(state: CellState, now: number): Demand[] {
  const demands = new Map<string, Writable<Demand>>();
  const permits = new Map<string, number>();
  /** Counts a start against these limits, unless one of them is full. */
  const takePermits = (limits: readonly Limit[]): boolean => {
    if (limits.some((limit) => limitIsFull(state, limit, permits.get(counterOf(limit)), now)))
      return false;
    for (const key of limits.map(counterOf)) permits.set(key, (permits.get(key) ?? 0) + 1);
    return true;
  };
  const milliCpuByUser = new Map<string, number>();
  let left = MODULES_EXAMINED_MAX;
  for (const run of state.runs.values()) {
    if (isRunFinal(run.phase) || countOf(run, 'ready') === 0) continue;
    if (runProblem(state, run) !== '') continue;
    let counted = 0;
    for (const module of run.modules) {
      if (module.phase !== 'ready' || module.notBefore > now) continue;
      if (module.requirement.workerType !== '') continue;
      if (left-- <= 0) return [...demands.values()];
      if (admissionProblem(state, module, now) !== '' || waitsForInputs(state, module, now))
        continue;
      if (isOverSlotLimit(state, module, milliCpuByUser.get(run.user))) continue;
      if (!takePermits(limitsOf(module))) continue;
      const { requirement } = module;
      addMilliCpu(milliCpuByUser, run.user, chargeOf(run, requirement));
      const demand = demands.get(requirement.key) ?? { requirement, count: 0 };
      demands.set(requirement.key, demand);
      demand.count++;
      if (mustRunAlone(state, module)) demand.needsEmptyNode = true;
      if (runProblem(state, run, ++counted) !== '') break;
    }
  }
  for (const { run, lane, isDue } of jobSamples(state, { now, wall: now })) {
    // The runs of a task with a limit, or of a token with one, already ask for all that it allows.
    const [task] = taskRunOf(lane.template).modules;
    if (!isDue || run.slotsMax > 0 || modulePolicy(task!).limits.length > 0) continue;
    if (runProblem(state, run) !== '' || queueIsPaused(state)) continue;
    const isDueNow = ({ dueAt }: StoredJob): boolean => !lane.template.isTimed || dueAt <= now;
    let count = lane.free.countBefore(isDueNow);
    // Jobs that share a `mutex` or `limit` wait for each other, so only their first one counts.
    for (const head of lane.heads.from()) {
      if (!isDueNow(head) || left-- <= 0) break;
      if (takePermits(head.extras!.limits!)) count++;
    }
    for (const { phase, requirement } of run.modules)
      if (phase === 'ready')
        getOrCreate(demands, requirement.key, () => ({ requirement, count: 0 })).count += count;
  }
  return [...demands.values()].filter(({ count }) => count > 0);
}

/** Describes a backlog for the `--on-backlog` command, with the largest groups first. */
export function factsOf(demands: readonly Demand[], waitedMs: number): BacklogFacts {
  const milliCpu = demands.reduce((sum, one) => sum + one.count * one.requirement.milliCpu, 0);
  return {
    modules: demands.reduce((sum, { count }) => sum + count, 0),
    cpu: milliCpu / MILLI,
    waitedSeconds: Math.floor(waitedMs / 1000),
    demands: demands
      .toSorted((a, b) => b.count - a.count)
      .slice(0, DEMANDS_SENT_MAX)
      .map(described),
  };
}

function described({ count, requirement: { requires, memory } }: Demand): Json {
  const { cpu, labels, os, arch, gpu, tools } = requires;
  return {
    modules: count,
    cpu,
    memory,
    gpus: gpu?.count ?? 0,
    gpuMemory: gpu?.memory ?? 0,
    labels: [...labels],
    os: [...os],
    arch: [...arch],
    tools: Object.fromEntries(Object.entries(tools).filter(([name]) => !isOwnTool(name))),
  };
}
