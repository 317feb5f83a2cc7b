/**
 * Hedging: a module that takes much longer than predicted is executed a second time, on another node and under a fence of
 * its own, while the first execution goes on. The second execution is the hedge. The first result that counts ends both.
 * When one of the two ends badly while the other lives, that is neither an attempt nor a loss, unless `never` of its `retry`
 * names it: then the other one is in vain. The end of the last one counts as always. Each claim has one hedge at most.
 */
import { CLAIMS_PER_BATCH_MAX, type Fence, type LogIndex, type SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { specOf } from '../state/accessors.ts';
import { admissionProblem } from '../state/admission.ts';
import { fenceAt } from '../state/lineage.ts';
import { dropClaim, keepEarlier, moveClaim, setHedge } from '../state/mutate.ts';
import { nodeProblem } from '../state/node-capacity.ts';
import { modulePolicy } from '../spec/policy.ts';
import { refuse, type Applied } from '../spec/reply.ts';
import { moduleAt, type CellState, type ModuleRecord, type SessionRecord } from '../state/state.ts';
import type { CellEvent, ClaimItem } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';

/** Whether such a module may ever have a hedge. */
export function isHedgeable(module: ModuleRecord): boolean {
  const spec = specOf(module);
  const { hedgeFactor, limits } = modulePolicy(spec);
  return hedgeFactor > 0 && !spec.effectful && limits.length === 0;
}

/** Why a module cannot be claimed a second time by this session now, or ''. The reducer and the planner share this rule. */
export function hedgeProblem(
  state: CellState,
  module: ModuleRecord | undefined,
  session: SessionRecord | undefined,
): string {
  if (module === undefined) return 'unknown module';
  if (session === undefined) return 'unknown session';
  if (module.phase !== 'claimed') return `the module is ${module.phase}`;
  if (module.hedge !== null) return 'two copies are executed already';
  // An execution that ends badly is not counted while there is another: with a second hedge that could go on for ever.
  if (module.hedged && !mutant(state.hooks, 'hedge-without-end'))
    return 'it has had its second copy';
  if (state.awaitingCopies.has(module.fence)) return 'its first copy has been executed';
  if (module.nodeId === session.nodeId) return 'its first copy is on this node';
  if (!isHedgeable(module) && !mutant(state.hooks, 'hedge-unasked'))
    return 'it is not to be hedged';
  const admission = admissionProblem(state, module);
  return admission === '' ? nodeProblem(state, module.requirement, session) : admission;
}

export function hedgeBatch(
  state: CellState,
  index: LogIndex,
  claims: readonly ClaimItem[],
): Applied {
  if (claims.length > CLAIMS_PER_BATCH_MAX)
    return {
      reply: refuse('LIMIT_EXCEEDED', `more than ${CLAIMS_PER_BATCH_MAX} claims in one batch`),
      events: [],
    };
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

/** The node of the hedge came back in a new session and still executes it. */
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

/** Whether the module is executed twice now, and this is the fence of one of the two. */
export function isOneOfTwo(module: ModuleRecord, fence: Fence): boolean {
  return module.hedge !== null && (fence === module.fence || fence === module.hedge.fence);
}

/**
 * Ends one execution of two, and nothing else: nothing is counted, the other one goes on.
 * @param mayDeliver its execution may still come to a good end, of which the result would count.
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

/** One execution of two has won: the other one is told to stop. */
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
    events.push({
      type: 'claimEnded',
      run: module.run.number,
      module: module.index,
      fence,
      session,
      why: 'superseded',
    });
}
