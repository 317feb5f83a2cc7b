/**
 * The commands `workerClaim`, `workerReturn` and `workerLog`. The claims of HTTP workers end like
 * any others, with `results` or `release`. See src/features/http-workers/DESIGN.md.
 */
import type { Fence, LogIndex } from '../../../core/lib/ids.ts';
import { holderOf, workerIdOf } from '../../../core/lib/worker-ids.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { isForWorkers, openNeeds } from '../../../core/cell/state/accessors.ts';
import { admissionProblem } from '../../../core/cell/state/scheduling/admission.ts';
import { aheadOf } from '../../../core/cell/state/scheduling/groups.ts';
import { inputsHashOfModule } from '../../../core/cell/state/inputs.ts';
import { fenceAt } from '../../../core/cell/state/lineage/lineage.ts';
import { editModule, setClaim } from '../../../core/cell/state/mutate.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import { undoLoss } from '../../../core/cell/rules/executions/attempts.ts';
import { isLeftOpen, mayTake } from '../../../core/cell/rules/partitions/carried-claims.ts';
import { grant } from '../../../core/cell/rules/claims.ts';
import { moduleEvent } from '../../../core/cell/rules/endings/close-module.ts';
import { tryReuse } from '../../../core/cell/rules/reuse/reuse.ts';
import {
  answerDueUntil,
  claimsOfWorker,
  workerHasRoom,
  workerLacks,
  workerOf,
} from './registrations.ts';
import { lastCharacters } from '../../../core/cell/state/files/execution-log.ts';

/** The most characters of a worker's log that the state keeps. The leader keeps more. */
export const WORKER_LOG_TAIL_LENGTH_MAX = 4096;

function mayClaim(state: CellState, module: ModuleRecord, id: string, key: string): boolean {
  const worker = workerOf(state, id);
  if (worker === undefined || !isForWorkers(module)) return false;
  const held = claimsOfWorker(state, id);
  return (
    module.phase === 'ready' &&
    openNeeds(module) === 0 &&
    Math.max(module.notBefore, answerDueUntil(state, module, id, worker)) <= state.now &&
    admissionProblem(state, module) === '' &&
    workerLacks(worker, module.requirement).length === 0 &&
    workerHasRoom(worker, held, module.requirement) &&
    !held.some(({ workerClaim: claim }) => claim?.key === key)
  );
}

/** Grants a module to a worker. The reply has one fence, which is 0 if the claim is refused. */
export function workerClaim(
  state: CellState,
  index: LogIndex,
  { run, module: position, worker, key, lookups }: CommandOf<'workerClaim'>,
): Applied {
  const events: CellEvent[] = [];
  const module = moduleAt(state, run, position);
  let fence: Fence = 0;
  if (
    module !== undefined &&
    key.isWellFormed() &&
    mayClaim(state, module, worker, key) &&
    tryReuse(state, module, state.workerSession, lookups?.[0], events) === 'miss'
  ) {
    fence = fenceAt(state, index, 0);
    const inputsHash = inputsHashOfModule(state, module);
    editModule(state, module).workerClaim = { key, inputsHash, ...emptyLog };
    grant(state, module, state.workerSession, fence, events, holderOf(worker));
  }
  return { reply: { type: 'claims', fences: [fence] }, events };
}

const emptyLog = { logBytes: 0, logTail: '', logReport: '' };

/**
 * Whether a worker gets back the last claim of a module, which it lost by silence or which was
 * running during a merge.
 */
export function mayReturn(state: CellState, module: ModuleRecord): boolean {
  const { fence, past, nodeId, run } = module;
  return (
    module.workerClaim !== null &&
    isLeftOpen(module) &&
    fence > module.staleFence &&
    past.every((one) => one.fence !== fence || one.end === 'lost') &&
    workerOf(state, workerIdOf(nodeId) ?? '') !== undefined &&
    aheadOf(state, run) === undefined &&
    mayTake(state, module)
  );
}

/** Reinstates a claim with its fence. Like a returning node, the worker may exceed its slots. */
export function workerReturn(state: CellState, { claim }: CommandOf<'workerReturn'>): Applied {
  const module = moduleAt(state, claim.run, claim.module);
  if (module?.fence !== claim.fence || module.nodeId === '' || !mayReturn(state, module))
    return { reply: ok, events: [] };
  undoLoss(state, module);
  setClaim(state, module, state.workerSession, claim.fence, '', module.nodeId);
  editModule(state, module).notBefore = 0;
  return { reply: ok, events: [moduleEvent(state, module)] };
}

/** Appends to the log of a module's last claim. The reply has fence 0 if nothing was appended. */
export function workerLog(
  state: CellState,
  { claim, report, bytes, tail }: CommandOf<'workerLog'>,
): Applied {
  const module = moduleAt(state, claim.run, claim.module);
  const before = module?.fence === claim.fence ? module.workerClaim : null;
  if (before === null || before.logReport === report)
    return { reply: { type: 'claims', fences: [0] }, events: [] };
  const text = before.logTail + tail.toWellFormed();
  editModule(state, module!).workerClaim = {
    ...before,
    logBytes: Math.min(before.logBytes + bytes, Number.MAX_SAFE_INTEGER),
    logTail: lastCharacters(text, WORKER_LOG_TAIL_LENGTH_MAX),
    logReport: report.toWellFormed(),
  };
  return { reply: { type: 'claims', fences: [claim.fence] }, events: [] };
}
