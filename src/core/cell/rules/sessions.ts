/**
 * Opens and closes sessions, which register a node as a worker of the cell. Leases are per session,
 * not per module. See src/runtime/fencing/DESIGN.md.
 */
import { nodeCapabilities } from '../../../records/capabilities.ts';
import { assert } from '../../lib/assert.ts';
import { sessionOfEntry, type LogIndex, type NodeId } from '../../lib/ids.ts';
import type { CommandOf } from '../spec/commands.ts';
import { loseClaim, requeueClaim, undoLoss } from './executions/attempts.ts';
import { mayTake } from './partitions/carried-claims.ts';
import { claimEnded } from './executions/claim-ended.ts';
import { moduleEvent } from './endings/close-module.ts';
import { endOneOfTwo, isOneOfTwo, moveHedge } from './executions/hedges.ts';
import {
  ENV_VALUE_LENGTH_MAX,
  ITEMS_PER_ENTRY_MAX,
  NAME_LENGTH_MAX,
  NODE_NAMES_MAX,
  SESSIONS_MAX,
} from '../spec/limits.ts';
import { dropClaim, editModule, keepPast, moveClaim, setClaim, setPhase } from '../state/mutate.ts';
import { recordArrival, recordDeparture } from './joined-nodes.ts';
import { undrainDeparted } from './pause.ts';
import { lowerAllMemory } from '../state/scheduling/raised-memory.ts';
import { fitOf } from '../spec/record-check.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { nodeJoined } from './partitions/diverged-cells.ts';
import { endingsAreOver, moveEnding } from '../state/scheduling/permits.ts';
import { isFinal, moduleAt, type CellState, type SessionRecord } from '../state/state.ts';
import type { CellEvent, RunningClaim } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { recordStart } from './start-ahead.ts';

type SessionOpen = CommandOf<'sessionOpen'>;
type SessionExpire = CommandOf<'sessionExpire'>;

function textFits(text: string, max: number): boolean {
  return text.length <= max && text.isWellFormed();
}

/**
 * Whether a node's reported capabilities are within the size limits for storing them in the cell's
 * state.
 */
export const capabilitiesFit = fitOf(nodeCapabilities);

export function sessionOpen(state: CellState, index: LogIndex, command: SessionOpen): Applied {
  const { node, member, bootId, name, capabilities, running } = command;
  const texts =
    [node, bootId, name].every((text) => textFits(text, NAME_LENGTH_MAX)) &&
    textFits(member, ENV_VALUE_LENGTH_MAX) &&
    node !== '';
  if (!texts || !capabilitiesFit(capabilities))
    return rejected(
      'REQUEST_INVALID',
      'cannot open the session: the node has a name or capability that exceeds its limit',
    );
  if (running.length > ITEMS_PER_ENTRY_MAX)
    return rejected(
      'LIMIT_EXCEEDED',
      `a session can list at most ${ITEMS_PER_ENTRY_MAX} running claims`,
    );
  const before = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
  if (before === undefined && state.sessions.size >= SESSIONS_MAX)
    return rejected('LIMIT_EXCEEDED', `the cluster has reached its limit of ${SESSIONS_MAX} nodes`);
  const events: CellEvent[] = [];
  const session: SessionRecord = {
    id: sessionOfEntry(index),
    nodeId: node,
    member,
    bootId,
    name,
    capabilities,
    openedAt: state.now,
    milliCpuUsed: 0,
    memoryUsed: 0,
    claims: new Map(),
    fitsMemo: new Map(),
  };
  state.sessions.set(session.id, session);
  state.sessionOfNode.set(node, session.id);
  rememberName(state, node, name);
  if (before === undefined) recordArrival(state, session);
  events.push({ type: 'sessionOpened', session: session.id, node }, ...nodeJoined(state, node));
  for (const claim of running) {
    if (before !== undefined) moveEnding(state, claim, before.id, session.id);
    maybeClaimAgain(state, session, claim, events);
  }
  if (before !== undefined)
    closeSession(
      state,
      before,
      'superseded',
      before.bootId === bootId ? 'returned' : 'lost',
      events,
    );
  else lowerAllMemory(state);
  return { reply: { type: 'session', session: session.id }, events };
}

/**
 * Records a node's name. Names outlive sessions, so that a finished run can still show where it
 * ran.
 */
function rememberName(state: CellState, node: NodeId, name: string): void {
  const { nodeNames } = state;
  nodeNames.delete(node);
  nodeNames.set(node, name);
  if (nodeNames.size <= NODE_NAMES_MAX) return;
  const [oldest] = nodeNames.keys();
  nodeNames.delete(oldest!);
}

/**
 * Moves a claim that a reconnecting node is still running to its new session, with the same fence,
 * so that a short loss of contact does not restart long work. Does nothing if the module has ended,
 * was claimed by another node, or this execution was already counted.
 */
function maybeClaimAgain(
  state: CellState,
  session: SessionRecord,
  { run, module, fence }: RunningClaim,
  events: CellEvent[],
): void {
  const record = moduleAt(state, run, module);
  if (record === undefined || isFinal(record.phase) || fence === 0) return;
  if (record.hedge?.fence === fence) {
    if (record.hedge.nodeId === session.nodeId && record.hedge.session !== session.id)
      moveHedge(state, record, session, events);
    return;
  }
  if (
    record.fence !== fence ||
    record.nodeId !== session.nodeId ||
    record.countedFence === fence ||
    record.session === session.id
  )
    return;
  if (record.session !== 0) {
    moveClaim(state, record, fence, session);
    setPhase(state, record, 'claimed', sentence('reconnected'));
  } else {
    // Another claim may have taken the module's `limit` or `mutex` permit. In that case this node
    // has already killed its execution, or the leader will stop it.
    if (!mayTake(state, record)) return;
    undoLoss(state, record);
    setClaim(state, record, session, fence, sentence('reconnected'));
    editModule(state, record).notBefore = 0;
  }
  // A node empties its queue before it opens a session, so it lists only started claims.
  recordStart(state, record, 0, []);
  events.push(moduleEvent(state, record));
}

/**
 * Closes a session and requeues its modules.
 * @param claims With `lost`, a node loss is counted against each module. With `returned` nothing is
 * counted, because the node is alive and no longer runs the modules.
 */
function closeSession(
  state: CellState,
  session: SessionRecord,
  reason: string,
  claims: 'lost' | 'returned',
  events: CellEvent[],
): void {
  // Sort by fence, because the order of the map differs after a snapshot is restored.
  const held = [...session.claims].sort(([a], [b]) => a - b);
  const note = sentence(claims === 'lost' ? 'nodeLost' : 'notRunning', { node: session.name });
  for (const [fence, module] of held) {
    // Skip a claim that has ended during this loop. An earlier iteration may have failed a module
    // with POISON, which can end other claims.
    if (!session.claims.has(fence)) continue;
    if (isOneOfTwo(module, fence)) {
      endOneOfTwo(state, module, fence, claims === 'lost', note, events);
      keepPast(state, module, fence, claims);
      if (claims === 'returned') events.push(claimEnded(module, fence, session.id, 'released'));
      continue;
    }
    dropClaim(state, module, fence, true);
    if (claims === 'lost') {
      loseClaim(state, module, session, note, events);
      continue;
    }
    events.push(claimEnded(module, fence, session.id, 'released'));
    requeueClaim(state, module, note, events);
  }
  endingsAreOver(state, session.id, events);
  assert(session.claims.size === 0, 'a closed session must have no claims');
  state.sessions.delete(session.id);
  if (state.sessionOfNode.get(session.nodeId) === session.id)
    state.sessionOfNode.delete(session.nodeId);
  lowerAllMemory(state);
  events.push({ type: 'sessionClosed', session: session.id, node: session.nodeId, reason });
}

export function sessionExpire(state: CellState, { session: id, reason }: SessionExpire): Applied {
  const session = state.sessions.get(id);
  if (session === undefined) return rejected('REQUEST_INVALID', `session ${id} is not open`);
  const events: CellEvent[] = [];
  closeSession(state, session, reason, reason === 'left' ? 'returned' : 'lost', events);
  recordDeparture(state, session, reason === 'left');
  // A node drains itself before it leaves, but should accept work when it returns.
  if (reason === 'left') events.push(...undrainDeparted(state, session.nodeId));
  return { reply: ok, events };
}
