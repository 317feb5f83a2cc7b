/**
 * Hedging. A module that takes much longer than predicted gets a second execution, the hedge, on
 * another node and with its own fence. The first accepted result ends both executions. If one
 * execution fails while the other is running, no attempt or node loss is counted. The exception is
 * a failure listed in `retry.never`, which ends both. When the last execution ends, it is counted
 * as usual. Each claim has at most one hedge.
 */
import {
  CLAIMS_PER_BATCH_MAX,
  type Fence,
  type LogIndex,
  type SessionId,
} from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import { specOf } from '../../state/accessors.ts';
import { admissionProblem } from '../../state/scheduling/admission.ts';
import { fenceAt } from '../../state/lineage/lineage.ts';
import { dropClaim, keepEarlier, moveClaim, setHedge } from '../../state/mutate.ts';
import { nodeProblem } from '../../state/scheduling/node-capacity.ts';
import { modulePolicy } from '../../spec/policy.ts';
import { type Applied, rejected } from '../../spec/reply.ts';
import {
  moduleAt,
  type CellState,
  type ModuleRecord,
  type SessionRecord,
} from '../../state/state.ts';
import type { CellEvent, ClaimItem } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { claimEnded } from './claim-ended.ts';
import { mustRunAlone } from '../../state/scheduling/suspects.ts';

/** Whether a module's spec allows hedging. */
export function isHedgeable(module: ModuleRecord): boolean {
  const spec = specOf(module);
  const { hedgeFactor, limits } = modulePolicy(spec);
  return hedgeFactor > 0 && !spec.effectful && limits.length === 0;
}

/**
 * Returns why this session cannot hedge a module now, or '' if it can. The reducer and the planner
 * share this rule.
 */
export function hedgeProblem(
  state: CellState,
  module: ModuleRecord | undefined,
  session: SessionRecord | undefined,
): string {
  if (module === undefined) return 'unknown module';
  if (session === undefined) return 'unknown session';
  if (module.phase !== 'claimed') return `the module is ${module.phase}`;
  if (module.hedge !== null) return 'the module already has two executions';
  // A failure is not counted while another execution is running, so repeated hedging could continue
  // forever.
  if (module.hedged && !mutant(state.hooks, 'hedge-without-end'))
    return 'the claim has already been hedged once';
  if (state.awaitingCopies.has(module.fence)) return 'the first execution has already finished';
  if (module.nodeId === session.nodeId) return 'the first execution is on this node';
  if (!isHedgeable(module) && !mutant(state.hooks, 'hedge-unasked'))
    return 'the module does not allow hedging';
  if (mustRunAlone(state, module)) return 'a suspect is not hedged';
  const admission = admissionProblem(state, module);
  return admission === '' ? nodeProblem(state, module.requirement, session) : admission;
}

export function hedgeBatch(
  state: CellState,
  index: LogIndex,
  claims: readonly ClaimItem[],
): Applied {
  if (claims.length > CLAIMS_PER_BATCH_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${CLAIMS_PER_BATCH_MAX} claims in one batch`);
  const events: CellEvent[] = [];
  const fences = claims.map((item, position): Fence => {
    const module = moduleAt(state, item.run, item.module);
    const session = state.sessions.get(item.session);
    if (hedgeProblem(state, module, session) !== '') return 0;
    const fence = fenceAt(state, index, position);
    setHedge(state, module!, session!, {
      fence,
      session: session!.id,
      nodeId: session!.nodeId,
      startedAt: state.now,
    });
    events.push(hedgeEvent(state, module!, true, fence, session!.id, ''));
    return fence;
  });
  return { reply: { type: 'claims', fences }, events };
}

function hedgeEvent(
  state: CellState,
  module: ModuleRecord,
  on: boolean,
  fence: Fence,
  session: SessionId,
  note: string,
): CellEvent {
  return {
    type: 'hedge',
    run: module.run.number,
    runId: module.run.runId,
    module: module.index,
    on,
    fence,
    session,
    at: state.now,
    note,
  };
}

/** Moves a hedge to the new session of its node, which has reconnected and is still running it. */
export function moveHedge(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  events: CellEvent[],
): void {
  const { fence } = module.hedge!;
  moveClaim(state, module, fence, session);
  events.push(hedgeEvent(state, module, true, fence, session.id, sentence('reconnected')));
}

/** Whether a module has two live executions and `fence` belongs to one of them. */
export function isOneOfTwo(module: ModuleRecord, fence: Fence): boolean {
  return module.hedge !== null && (fence === module.fence || fence === module.hedge.fence);
}

/**
 * Ends one of a module's two executions. No attempt or loss is counted, and the other execution
 * continues.
 * @param mayDeliver Whether the ended execution may still report a success that would be accepted.
 */
export function endOneOfTwo(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  mayDeliver: boolean,
  note: string,
  events: CellEvent[],
): void {
  const nodeId = fence === module.fence ? module.nodeId : module.hedge!.nodeId;
  const session = dropClaim(state, module, fence, true);
  if (mayDeliver && nodeId !== '') keepEarlier(state, module, { fence, nodeId });
  events.push(hedgeEvent(state, module, false, fence, session, note));
}

/** Stops the losing execution of a hedged module. */
export function stopOtherOfTwo(
  state: CellState,
  module: ModuleRecord,
  winner: Fence,
  events: CellEvent[],
): void {
  if (module.hedge === null) return;
  const fence = winner === module.fence ? module.hedge.fence : module.fence;
  const session = dropClaim(state, module, fence, false);
  if (!mutant(state.hooks, 'hedge-loser-goes-on'))
    events.push(claimEnded(module, fence, session, 'superseded'));
}
