/** Queries about registered HTTP workers, and about what each of them may claim. */
import type { WorkerValue } from '../../../records/http-workers.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { holderOf } from '../../../core/lib/worker-ids.ts';
import { sizeText } from '../../../core/text/size.ts';
import { hasLabel, MILLI, type Requirement } from '../../../core/cell/spec/matching.ts';
import type { CellState, ExecutionEnd, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { Version } from '../../../core/cell/tables/table.ts';
import { decodeValue } from '../../../core/cell/tables/values.ts';
import { duplicatesOf } from '../../../core/cell/state/requests/duplicates.ts';
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';

const decoded = new WeakMap<Version, WorkerValue | undefined>();

/** Returns a worker's registration. If a merge has left several, the oldest counts. */
export function workerOf({ tables }: CellState, worker: string): WorkerValue | undefined {
  const version = tables.workers.rows.get(worker)?.[0]?.versions[0];
  if (version === undefined) return undefined;
  if (!decoded.has(version)) decoded.set(version, decodeValue('workers', version.value));
  return decoded.get(version);
}

/** Yields the ID and the registration of every worker. */
export function* registeredWorkers(state: CellState): Generator<[string, WorkerValue]> {
  for (const id of state.tables.workers.rows.keys()) {
    const worker = workerOf(state, id);
    if (worker !== undefined) yield [id, worker];
  }
}

/** Returns the modules that a worker has claimed, oldest claim first. */
export function claimsOfWorker(state: CellState, worker: string): ModuleRecord[] {
  return [...(state.claimsByWorker.get(holderOf(worker)) ?? [])].sort((a, b) => a.fence - b.fence);
}

export function takesType({ types }: WorkerValue, type: string): boolean {
  return types.length === 0 || types.includes(type);
}

function milliCpuOf({ cpu, slots }: WorkerValue): number {
  return (cpu || slots) * MILLI;
}

/** Describes each requirement that a worker does not meet even when it is idle. */
export function workerLacks(worker: WorkerValue, requirement: Requirement): string[] {
  const { workerType, requires, milliCpu, memory } = requirement;
  const lacks = takesType(worker, workerType) ? [] : [`type ${workerType}`];
  for (const label of requires.labels)
    if (!hasLabel({ labels: worker.labels, gpus: [] }, label)) lacks.push(`label ${label}`);
  if (milliCpu > milliCpuOf(worker))
    lacks.push(`${milliCpu / MILLI} cpu (has ${milliCpuOf(worker) / MILLI})`);
  if (memory > worker.memory)
    lacks.push(`${sizeText(memory)} of memory (has ${sizeText(worker.memory)})`);
  return lacks;
}

/** Whether a worker that holds these claims has a slot, CPU and memory for one more. */
export function workerHasRoom(
  worker: WorkerValue,
  held: readonly Pick<ModuleRecord, 'requirement'>[],
  wanted: Requirement,
): boolean {
  let { milliCpu, memory } = wanted;
  for (const { requirement } of held) {
    milliCpu += requirement.milliCpu;
    memory += requirement.memory;
  }
  return held.length < worker.slots && milliCpu <= milliCpuOf(worker) && memory <= worker.memory;
}

/** How long a result is awaited from a worker that lost the claim of a module without a timeout. */
const ANSWER_WAIT_MS = 3_600_000;

/**
 * Returns the log time until which a worker that sends no fence may still answer for an execution
 * of this module that it lost, or 0. That answer would be mistaken for the result of a new claim.
 */
export function answerDueUntil(
  state: CellState,
  module: ModuleRecord,
  id: string,
  worker: WorkerValue,
): number {
  if (!worker.sendsNoFence) return 0;
  if (mutant(state.hooks, 'unfenced-worker-gets-duplicate'))
    return dueUntil(module, module, id, worker, ['lost']);
  // To the worker, the same module of a duplicate run is the same work.
  const name = moduleName(module);
  const same = duplicatesOf(state, module.run).flatMap(({ modules }) =>
    modules.filter((one) => one.fence !== one.acceptedFence && moduleName(one) === name),
  );
  return Math.max(
    ...[module, ...same].map((one) => dueUntil(one, module, id, worker, ['lost', 'stopped'])),
  );
}

/**
 * @param wanted Supplies the timeout, which a finished run no longer stores.
 * @param unanswered The ends of a claim after which its worker may still answer.
 */
function dueUntil(
  module: ModuleRecord,
  wanted: ModuleRecord,
  id: string,
  worker: WorkerValue,
  unanswered: readonly ExecutionEnd[],
): number {
  if (module.fence === 0) return 0;
  const holder = holderOf(id);
  const waitMs = Math.max(worker.silenceMs, specOf(wanted).timeoutMs || ANSWER_WAIT_MS);
  let until = 0;
  for (const { nodeId, end, code, endedAt } of module.past)
    if (nodeId === holder && (unanswered.includes(end) || code === 'MODULE_TIMEOUT'))
      until = Math.max(until, endedAt + waitMs);
  // A claim that was running during a merge has no recorded end.
  const { fence, nodeId, past, startedAt } = module;
  if (nodeId === holder && !past.some((one) => one.fence === fence) && module.staleFence < fence)
    until = Math.max(until, startedAt + waitMs);
  return until;
}
