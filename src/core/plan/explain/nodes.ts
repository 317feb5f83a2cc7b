/**
 * Determines whether each node could take a module now. If none can, summarises why in one
 * sentence.
 */
import { WITHDRAWN_FENCE, type GpuHolder } from '../../../records/gpus.ts';
import { gpuRequestText } from '../../lib/gpus/text.ts';
import { formatCount, isOrAre, pluralize } from '../../text/count.ts';
import { formatSpan } from '../../text/duration.ts';
import { formatList } from '../../text/list.ts';
import { sizeText } from '../../text/size.ts';
import { FreeGpus } from '../gpus/free-gpus.ts';
import { lackingForPlan } from '../gpus/whole-gpus.ts';
import { fits, gpusOn, MILLI, totalMilliCpu, type Requirement } from '../../cell/spec/matching.ts';
import { moduleAt, type CellState, type SessionRecord } from '../../cell/state/state.ts';
import type { Capabilities, RunningClaim } from '../../cell/spec/types.ts';
import type { Fence, NodeId, SessionId } from '../../lib/ids.ts';
import type { Reason, NodeVerdict } from './reason-code.ts';
import type { Competition } from './competition.ts';
import { joinedNode } from '../../cell/rules/joined-nodes.ts';
import { isResting, sleeperOf } from '../../cell/tables/sleepers.ts';
import { NAMES_SHOWN_MAX } from '../limits.ts';
import { probesOf } from './probe-failures.ts';
import { isQueued, startedUse } from '../../cell/state/scheduling/queued-ahead.ts';
import { occupiedText } from './suspects.ts';

/** Session state that only the leader has, because it is not in the log. */
export interface SessionStatus {
  readonly session: SessionId;
  /** CPU slots that the node currently offers; 0 while it is stopping. */
  readonly slots: number;
  /** Time in ms since an unresponsive node was last seen; 0 if the node is responding. */
  readonly silentMs: number;
  /**
   * The node's claims that are still fetching their inputs. The next field, `awaitingCopies`, lists
   * its claims that have succeeded and are waiting for their artifacts to be replicated.
   * @default none
   */
  readonly fetching?: ReadonlySet<Fence>;
  readonly awaitingCopies?: ReadonlySet<Fence>;
  /**
   * The time in ms since each claim finished fetching its inputs. Claims with a negligible fetch
   * time are omitted.
   * @default none
   */
  readonly fetchedAgoMs?: ReadonlyMap<Fence, number>;
  /**
   * All executions that the node reported in its last keepalive, including those signalled to stop.
   * @default none
   */
  readonly running?: readonly RunningClaim[];
  /**
   * The GPUs that the node last reported as in use.
   * @default none
   */
  readonly gpuHolders?: readonly GpuHolder[] | undefined;
  /** Why the node's options keep it from taking work, as a clause without a subject. */
  readonly closed?: string | undefined;
  /** Whether the node reports the condition `disk-full`. */
  readonly hasFullDisk?: boolean;
}

export interface NodeExplanation {
  /** The name of the node. */
  readonly node: string;
  readonly nodeId: NodeId;
  readonly verdict: NodeVerdict;
  /** The verdict as text, shown after the node name and a colon. */
  readonly text: string;
  /** The probes whose errors would explain why the node is unfit. Only its beacon has the errors. */
  readonly probes?: readonly string[];
}

/**
 * Whether one node can take a module, plus the details needed to summarise the verdicts of all
 * nodes.
 */
export interface NodeAssessment extends NodeExplanation {
  /** The requirements that the node does not meet. Empty unless the verdict is `unfit`. */
  readonly lacks: readonly string[];
  /**
   * Number of higher-priority modules waiting for this node; 0 if the node is not accepting
   * modules.
   */
  readonly ahead: number;
  /** Set if the node is closed on purpose. Its `text` then completes a sentence about it. */
  readonly isDeliberate?: true;
  /** Set if the node has closed itself to protect its disk. */
  readonly hasFullDisk?: true;
  /** The first resource that a full node is short of. */
  readonly shortage?: keyof typeof shortages;
}

const shortages = {
  cpu: 'a free slot',
  memory: 'memory',
  gpus: 'a GPU',
  node: 'a free node',
} as const;

/** The priority of a module and the other modules that it competes with. */
export interface Rank {
  readonly priority: number;
  readonly competition: Competition;
  /** Whether the module must run alone. */
  readonly isAlone: boolean;
}

/**
 * Returns each node's verdict on whether it can take a module with this requirement, sorted by node
 * name.
 * @param outlook The leader's view of the sessions. If it is undefined, all nodes are assumed to be
 * responding.
 */
export function assessNodes(
  state: CellState,
  requirement: Requirement,
  outlook: ReadonlyMap<SessionId, SessionStatus> | undefined,
  rank: Rank,
): NodeAssessment[] {
  const probes = probesOf(requirement);
  const stands = Array.from(state.sessions.values(), (session): NodeAssessment => {
    const lacks = lackingForPlan(requirement, session.capabilities);
    const soft =
      outlook === undefined
        ? { slots: Infinity, silentMs: 0 }
        : (outlook.get(session.id) ?? { slots: 0, silentMs: 0 });
    return {
      node: session.name,
      nodeId: session.nodeId,
      lacks,
      ...(lacks.length > 0 && probes.length > 0 && { probes }),
      ahead: 0,
      ...verdictOf(state, session, requirement, lacks, soft, rank),
    };
  });
  return stands.sort((a, b) =>
    a.node === b.node ? (a.nodeId < b.nodeId ? -1 : 1) : a.node < b.node ? -1 : 1,
  );
}

function verdictOf(
  state: CellState,
  session: SessionRecord,
  requirement: Requirement,
  lacks: readonly string[],
  soft: Pick<
    SessionStatus,
    'slots' | 'silentMs' | 'running' | 'gpuHolders' | 'closed' | 'hasFullDisk'
  >,
  { priority, competition, isAlone }: Rank,
): Pick<NodeAssessment, 'verdict' | 'text' | 'isDeliberate' | 'hasFullDisk' | 'shortage'> & {
  readonly ahead?: number;
} {
  const { capabilities, milliCpuUsed, memoryUsed } = session;
  if (capabilities.slots === 0)
    return { verdict: 'unfit', text: 'has no cpu slots, so it does not run modules' };
  if (lacks.length > 0) return { verdict: 'unfit', text: `lacks ${formatList(lacks)}` };
  if (state.drained.has(session.nodeId))
    return { verdict: 'drained', text: 'drained, so it accepts no new modules' };
  if (isResting(state, session.nodeId))
    return { verdict: 'closed', text: 'is going to sleep', isDeliberate: true };
  if (soft.silentMs > 0)
    return {
      verdict: 'silent',
      text: `not responding (last seen ${formatSpan(soft.silentMs)} ago)`,
    };
  if (soft.hasFullDisk === true && soft.slots === 0)
    return { verdict: 'closed', text: 'has a full disk', isDeliberate: true, hasFullDisk: true };
  if (soft.closed) return { verdict: 'closed', text: soft.closed, isDeliberate: true };
  const stopping = soft.slots < capabilities.slots ? stoppingCount(state, soft) : 0;
  const taken = `cpu is held by ${formatCount(stopping, 'cancelled module')} during the \`grace\` period`;
  if (!(soft.slots > 0))
    return {
      verdict: 'closed',
      text: `offers no slots right now: ${stopping > 0 ? taken : 'the node is starting, is stopping or has a problem'}`,
    };
  const total = Math.min(totalMilliCpu(capabilities), Math.round(soft.slots * MILLI));
  const waiting = (): number => competition.ahead(priority, session);
  const occupied = occupiedText(state, session, isAlone);
  if (occupied !== undefined)
    return { verdict: 'full', shortage: 'node', ahead: waiting(), text: occupied };
  if (milliCpuUsed + requirement.milliCpu > total)
    return {
      verdict: 'full',
      shortage: 'cpu',
      ahead: waiting(),
      text: `full (${startedUse(session).milliCpu / MILLI} of ${total / MILLI} cpu in use${queuedText(session)}; needs ${requirement.milliCpu / MILLI})${stopping > 0 ? `; additional ${taken}` : ''}`,
    };
  if (requirement.memory > 0 && memoryUsed + requirement.memory > capabilities.memory) {
    return {
      verdict: 'full',
      shortage: 'memory',
      ahead: waiting(),
      text: `full (${sizeText(startedUse(session).memory)} of ${sizeText(capabilities.memory)} of memory in use${queuedText(session)}; needs ${sizeText(requirement.memory)})`,
    };
  }
  const noGpus = gpuShortage(state, session, requirement, soft.gpuHolders);
  if (noGpus !== undefined)
    return { verdict: 'full', shortage: 'gpus', ahead: waiting(), text: noGpus };
  const ahead = competition.ahead(priority, session, {
    milliCpu: total - milliCpuUsed,
    memory: capabilities.memory - memoryUsed,
  });
  if (ahead > 0)
    return {
      verdict: 'behind',
      ahead,
      text: `has capacity, but ${others(ahead, competition.isTruncated)} with higher priority will be scheduled first`,
    };
  return {
    verdict: 'room',
    text: `has capacity (${(total - milliCpuUsed) / MILLI} of ${total / MILLI} cpu free)`,
  };
}

/** Describes a node that has too few free GPUs for the requirement. Otherwise returns undefined. */
function gpuShortage(
  state: CellState,
  session: SessionRecord,
  requirement: Requirement,
  holders: readonly GpuHolder[] = [],
): string | undefined {
  const { capabilities, claims } = session;
  const request = gpusOn(requirement, capabilities);
  if (request === undefined) return undefined;
  const free = new FreeGpus(state, session, { holders });
  if (free.countFor(request) >= request.count) return undefined;
  const total = capabilities.gpuDevices?.length ?? 0;
  const used = total - free.countFor({ count: 1, memory: 0 });
  const lost = holders.filter(({ fence }) => fence === WITHDRAWN_FENCE).length;
  const exiting = holders.some(({ fence }) => fence !== WITHDRAWN_FENCE && !claims.has(fence))
    ? '; the processes of a stopped module have not exited yet'
    : '';
  return `full (${used - lost} of ${formatCount(total - lost, 'GPU')} in use; needs ${gpuRequestText(request)})${exiting}`;
}

/**
 * Counts the cancelled modules that still use CPU on a node. The log already counts that CPU as
 * free.
 */
function stoppingCount(state: CellState, { running = [] }: Partial<SessionStatus>): number {
  return running.filter(({ run, module }) => moduleAt(state, run, module)?.phase === 'cancelled')
    .length;
}

/** The names of the offline nodes that meet a requirement, and of those that may. */
type OfflineCandidates = Record<'matching' | 'unknown', string[]>;

/** Returns the capabilities in a node's last beacon, or undefined once that is forgotten. */
export type CapabilitiesOf = (node: NodeId) => Capabilities | undefined;

export function offlineCandidates(
  state: CellState,
  requirement: Requirement,
  capabilitiesOf: CapabilitiesOf | undefined,
): OfflineCandidates {
  const found: OfflineCandidates = { matching: [], unknown: [] };
  if (capabilitiesOf === undefined) return found;
  for (const node of state.tables.nodes.rows.keys() as Iterable<NodeId>) {
    const joined = state.sessionOfNode.has(node) ? undefined : joinedNode(state, node);
    if (joined === undefined || joined.slots === 0) continue;
    const capabilities = capabilitiesOf(node) ?? sleeperOf(state, node)?.wakeable?.capabilities;
    if (capabilities === undefined) found.unknown.push(joined.name);
    else if (fits(requirement, capabilities)) found.matching.push(joined.name);
  }
  return found;
}

/**
 * Explains why no node takes an otherwise unblocked module, or returns undefined if a node has
 * capacity.
 * @param isPart Whether the counts of competing modules are only lower bounds.
 * @param offline Called only if no online node meets the requirements.
 */
export function placementReason(
  stands: readonly NodeAssessment[],
  isPart: boolean,
  offline: () => OfflineCandidates,
): Reason | undefined {
  if (stands.length === 0) return { code: 'no-nodes', text: 'no node is connected' };
  const fitting = stands.filter(({ verdict }) => verdict !== 'unfit');
  if (fitting.length === 0) return noneFits(stands, offline());
  if (fitting.some(({ verdict }) => verdict === 'room' || verdict === 'behind')) return undefined;
  const active = fitting.filter(({ verdict }) => verdict !== 'drained');
  if (active.length === 0)
    return { code: 'drained', text: `${who(fitting, stands)} ${isOrAre(fitting.length)} drained` };
  const full = active.filter(({ verdict }) => verdict === 'full');
  const deliberate = active.filter(({ isDeliberate }) => isDeliberate);
  const closed = deliberate.slice(0, NAMES_SHOWN_MAX).map(({ node, text }) => `${node} ${text}`);
  if (closed.length > 0) {
    const awake = stands.filter((stand) => !stand.isDeliberate);
    const other =
      deliberate.length < active.length ? placementReason(awake, isPart, offline) : undefined;
    const more = deliberate.length - closed.length;
    if (more > 0) closed.push(`the same or similar applies to ${formatCount(more, 'more node')}`);
    if (other === undefined) return { code: 'closed', text: closed.join('; ') };
    return { ...other, text: `${closed.join('; ')}; otherwise, ${other.text}` };
  }
  if (full.length === 0) {
    const silent = active.every(({ verdict }) => verdict === 'silent');
    return silent
      ? {
          code: 'silent',
          text: `${who(active, stands)} ${isOrAre(active.length)} not responding`,
        }
      : {
          code: 'closed',
          text: `${who(active, stands)} ${pluralize(active.length, 'offers', 'offer')} no slots right now (see \`skein status\`)`,
        };
  }
  // Use the maximum, not the sum, because the same modules may be waiting for several nodes.
  const ahead = Math.max(...full.map((stand) => stand.ahead));
  const behind =
    ahead > 0 ? `, and ${others(ahead, isPart)} with higher priority will be scheduled first` : '';
  const shortage = full.find((stand) => stand.shortage !== full[0]!.shortage)
    ? undefined
    : full[0]!.shortage;
  const state =
    shortage === 'gpus'
      ? `${pluralize(full.length, 'has', 'have')} too few free GPUs`
      : `${isOrAre(full.length)} ${shortage === 'node' ? 'occupied' : 'full'}`;
  return {
    code: 'full',
    text: `${who(full, stands)} ${state}${behind}`,
    awaits: shortage === undefined ? 'a free node' : shortages[shortage],
  };
}

function others(count: number, isPart: boolean): string {
  return `${isPart ? 'at least ' : ''}${formatCount(count, 'module')}`;
}

function who(some: readonly NodeAssessment[], all: readonly NodeAssessment[]): string {
  if (some.length === all.length && all.length > 1) return `all ${all.length} nodes`;
  if (some.length === 1)
    return `${all.length === 1 ? 'the only node, ' : 'the only matching node, '}${some[0]!.node},`;
  return `all ${some.length} matching nodes (${formatList(some.map(({ node }) => node))})`;
}

/**
 * Explains that no online node meets the requirements. It names the offline nodes that do, or else
 * the closest match, which is the easiest node to fix.
 */
function noneFits(
  stands: readonly NodeAssessment[],
  { matching, unknown }: OfflineCandidates,
): Reason {
  const nearest = stands.reduce((best, stand) =>
    stand.lacks.length < best.lacks.length ? stand : best,
  );
  const everywhere = nearest.lacks
    .map(wanted)
    .filter((lack) => stands.every(({ lacks }) => lacks.some((other) => wanted(other) === lack)));
  const start =
    everywhere.length > 0
      ? `requires ${formatList(everywhere)}, which no online node has`
      : 'no online node meets all of its requirements';
  if (matching.length > 0)
    return {
      code: 'unfit',
      text: `${start} (${formatList(matching)} could run it, but ${isOrAre(matching.length)} offline)`,
      awaits: `${formatList(matching, { conjunction: 'or' })} to come online`,
    };
  const notes = [`closest match: ${nearest.node} lacks ${formatList(nearest.lacks)}`];
  if (unknown.length > 0) notes.push(`${formatList(unknown)} ${isOrAre(unknown.length)} offline`);
  return { code: 'unfit', text: `${start} (${notes.join('; ')})` };
}

/** Strips the suffix `(has …)`, or the remedy for `fixed-path`, from the description of an unmet requirement. */
function wanted(lack: string): string {
  return lack.replace(/ \(has .*\)$|(?<=`fixed-path`) \(.*\)$/, '');
}

function queuedText({ claims }: SessionRecord): string {
  const count = [...claims.values()].filter(isQueued).length;
  return count === 0 ? '' : `, ${formatCount(count, 'module')} queued`;
}
