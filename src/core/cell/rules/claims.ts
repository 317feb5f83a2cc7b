/**
 * The commands `claimBatch` and `release`, which assign modules to nodes and take them away. See
 * src/core/cell/README.md.
 */
import { unreachable } from '../../lib/assert.ts';
import { CLAIMS_PER_BATCH_MAX, type Fence, type LogIndex, type NodeId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CommandOf } from '../spec/commands.ts';
import { specOf } from '../state/accessors.ts';
import { admissionProblem } from '../state/scheduling/admission.ts';
import { mayBeAssigned } from '../streams/receivers.ts';
import { declineClaim, failAttempt, loseClaim, requeueClaim } from './executions/attempts.ts';
import { claimEnded } from './executions/claim-ended.ts';
import { moduleEvent } from './endings/close-module.ts';
import { endOneOfTwo, isOneOfTwo } from './executions/hedges.ts';
import { fenceAt } from '../state/lineage/lineage.ts';
import { ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { dropClaim, editModule, editRun, keepPast, setClaim } from '../state/mutate.ts';
import { nodeProblem, queueProblem } from '../state/scheduling/node-capacity.ts';
import { ownFailure } from './executions/outcome.ts';
import { readyAt } from '../state/history/execution-history.ts';
import { isExclusive } from '../spec/policy.ts';
import { type Applied, rejected } from '../spec/reply.ts';
import { byPosition } from './reuse/cache.ts';
import { tryReuse } from './reuse/reuse.ts';
import { endingIsOver, recordRateStart } from '../state/scheduling/permits.ts';
import { moduleAt, type CellState, type ModuleRecord, type SessionRecord } from '../state/state.ts';
import type { CellEvent, ModuleSpec, ReleaseReason } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { workerIdOf } from '../../lib/worker-ids.ts';
import { workerTail } from '../state/files/execution-log.ts';
import { inheritCheckpoint } from './executions/checkpoints.ts';
import { updateJob } from '../job-code/update.ts';
import { mayQueue } from '../state/scheduling/queued-ahead.ts';
import { mustRunAlone } from '../state/scheduling/suspects.ts';
import { withInterruptionWarning } from './executions/interruptions.ts';

/**
 * Why a module cannot be claimed by this session now, or '' if it can. The reducer and the planner
 * share this rule.
 * @param ahead Whether the claim is for the node's queue.
 */
export function claimProblem(
  state: CellState,
  module: ModuleRecord | undefined,
  session: SessionRecord | undefined,
  ahead = false,
): string {
  if (module === undefined) return 'unknown module';
  if (session === undefined) return 'unknown session';
  if (module.phase !== 'ready') return `the module is ${module.phase}`;
  if (!mayBeAssigned(module) && !mutant(state.hooks, 'claim-before-needs'))
    return 'its dependencies have not finished';
  if (module.notBefore > state.now) return 'its retry delay has not passed';
  const admission = admissionProblem(state, module);
  if (admission !== '') return admission;
  if (mustRunAlone(state, module) && session.claims.size > 0) return 'the module must run alone';
  if (!ahead) return nodeProblem(state, module.requirement, session);
  if (!mayQueue(module)) return 'the module cannot be claimed ahead';
  return queueProblem(state, module.requirement, session);
}

/**
 * The note of the `hedge` event when one of a module's two executions is released. These notes are
 * not stored.
 */
const releaseNotes: Readonly<Record<ReleaseReason, string>> = {
  declined: 'its node was stopping or could not run it',
  released: 'its node stopped it',
  lost: 'its node became unreachable',
  timeout: 'it timed out',
};

/**
 * Grants each claim that passes `claimProblem`, with a new fence. The reply has fence 0 for a
 * refused claim or a cache hit.
 */
export function claimBatch(
  state: CellState,
  index: LogIndex,
  { claims, lookups, ahead }: CommandOf<'claimBatch'>,
): Applied {
  if (claims.length > CLAIMS_PER_BATCH_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${CLAIMS_PER_BATCH_MAX} claims in one batch`);
  const events: CellEvent[] = [];
  const fences: Fence[] = [];
  const found = byPosition(lookups);
  for (let position = 0; position < claims.length; position++) {
    const item = claims[position]!;
    const module = moduleAt(state, item.run, item.module);
    const session = state.sessions.get(item.session);
    if (module?.phase === 'ready') updateJob(state, module.run);
    if (claimProblem(state, module, session, ahead) !== '') {
      fences.push(0);
      continue;
    }
    if (tryReuse(state, module!, session!, found.get(position), events) !== 'miss') {
      fences.push(0);
      continue;
    }
    const fence = fenceAt(state, index, position);
    if (ahead === true) grantAhead(state, module!, session!, fence, events);
    else grant(state, module!, session!, fence, events);
    fences.push(fence);
  }
  return { reply: { type: 'claims', fences }, events };
}

/** @param holder What the module records as its `nodeId`. */
export function grant(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  fence: Fence,
  events: CellEvent[],
  holder = session.nodeId,
): void {
  takeClaim(state, module, session, fence, holder);
  const writable = editModule(state, module);
  writable.attempt = module.failures + 1;
  writable.startedAt = state.now;
  events.push(moduleEvent(state, module));
}

/** Grants a claim without beginning an attempt, which `recordStart` does. */
function grantAhead(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  fence: Fence,
  events: CellEvent[],
): void {
  takeClaim(state, module, session, fence, session.nodeId);
  events.push(moduleEvent(state, module));
}

function takeClaim(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  fence: Fence,
  holder: NodeId,
): void {
  inheritCheckpoint(state, module);
  setClaim(state, module, session, fence, withInterruptionWarning(module, ''), holder);
  recordRateStart(state, module, fence);
  const writable = editModule(state, module);
  writable.readyAt = Math.max(readyAt(module), module.notBefore);
  writable.hedged = false;
  writable.notBefore = 0;
  if (module.run.phase === 'queued') {
    const run = editRun(state, module.run);
    run.phase = 'running';
    run.startedAt = state.now;
  }
}

export function release(state: CellState, command: CommandOf<'release'>): Applied {
  const { claims, reason } = command;
  if (claims.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} claims in one release`);
  const events: CellEvent[] = [];
  for (const claim of claims) {
    const { run, module, fence } = claim;
    if (reason === 'declined' || reason === 'released') endingIsOver(state, claim, events);
    const record = moduleAt(state, run, module);
    if (record === undefined || record.session === 0) continue;
    if (isOneOfTwo(record, fence)) releaseOneOfTwo(state, record, fence, reason, events);
    else if (record.fence === fence) releaseOne(state, record, reason, events);
  }
  return { reply: { type: 'ok' }, events };
}

/**
 * Releases one of a hedged module's two executions. The other one becomes the module's only
 * execution.
 */
function releaseOneOfTwo(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  reason: ReleaseReason,
  events: CellEvent[],
): void {
  const session = fence === module.fence ? module.session : module.hedge!.session;
  endOneOfTwo(
    state,
    module,
    fence,
    reason === 'lost' || reason === 'timeout',
    releaseNotes[reason],
    events,
  );
  if (reason !== 'timeout') keepPast(state, module, fence, reason === 'lost' ? 'lost' : 'returned');
  if (reason === 'released' || reason === 'timeout')
    events.push(claimEnded(module, fence, session, reason));
}

/**
 * Whether a module may be reassigned as soon as contact with its node is lost. An exclusive module
 * may still be running behind a dead connection; only the end of its session proves that it
 * stopped.
 */
export function isFreeWhenLost(state: CellState, spec: ModuleSpec): boolean {
  return (
    !isExclusive(spec) ||
    mutant(state.hooks, spec.effectful ? 'effectful-released-early' : 'limit-released-early') ===
      true
  );
}

function releaseOne(
  state: CellState,
  module: ModuleRecord,
  reason: ReleaseReason,
  events: CellEvent[],
): void {
  const spec = specOf(module);
  if (reason === 'lost' && !isFreeWhenLost(state, spec)) return;
  const { fence } = module;
  const worker = workerIdOf(module.nodeId);
  const session = dropClaim(state, module, fence, reason !== 'timeout');
  switch (reason) {
    case 'declined':
      return declineClaim(state, module, events);
    case 'released':
      events.push(claimEnded(module, fence, session, 'released'));
      return requeueClaim(
        state,
        module,
        worker === undefined ? sentence('released') : sentence('workerReleased', { worker }),
        events,
      );
    case 'lost':
      return loseClaim(
        state,
        module,
        state.sessions.get(session),
        worker === undefined ? sentence('contactLost') : sentence('workerLost', { worker }),
        events,
      );
    case 'timeout':
      events.push(claimEnded(module, fence, session, 'timeout'));
      // An effectful execution that timed out may still be running, so it must not be retried.
      return failAttempt(
        state,
        module,
        fence,
        {
          ...ownFailure('MODULE_TIMEOUT', sentence('timedOut', { timeoutMs: spec.timeoutMs })),
          tail: workerTail(module),
        },
        0,
        spec.effectful,
        events,
      );
    default:
      return unreachable(reason);
  }
}
