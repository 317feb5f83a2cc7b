/** What each node could do for a module now, and what all of them together mean for it. */
import { lacking, MILLI, totalMilliCpu, type Requirement } from '../../cell/spec/matching.ts';
import { moduleAt, type CellState, type SessionRecord } from '../../cell/state/state.ts';
import type { RunningClaim } from '../../cell/spec/types.ts';
import type { Fence, NodeId, SessionId } from '../../lib/ids.ts';
import { sizeText } from '../../lib/size-text.ts';
import type { Reason } from './reason-code.ts';
import type { Competition } from './ahead.ts';
import { counted, listed, span } from './format.ts';

/** A session as whoever leads knows it, beyond the log. */
export interface NodeOutlook {
  readonly session: SessionId;
  /** Cpu slots that the node offers now; 0 while it stops. */
  readonly slots: number;
  /** ms since something was heard of a node that cannot be given work; 0 for one that answers. */
  readonly silentMs: number;
  /** Claims there whose inputs are still being fetched, and that succeeded and wait for copies of their files. @default none */
  readonly fetching?: ReadonlySet<Fence>;
  readonly awaitingCopies?: ReadonlySet<Fence>;
  /** Claims there whose inputs took a while, with the ms since they were there. @default none */
  readonly fetchedAgoMs?: ReadonlyMap<Fence, number>;
  /** All that the node had at its last keepalive, also what was told to stop. @default none */
  readonly running?: readonly RunningClaim[];
}

/**
 * `executes` it; `unfit`: lacks something for good; `drained`; `silent`: does not answer; `closed`: offers no slots now;
 * `full`; `behind`: has room, but others go first; `room`: could take it.
 */
export type NodeVerdict =
  | 'executes'
  | 'unfit'
  | 'drained'
  | 'silent'
  | 'closed'
  | 'full'
  | 'behind'
  | 'room';

export interface NodeAnswer {
  /** Name. */
  readonly node: string;
  readonly nodeId: NodeId;
  readonly verdict: NodeVerdict;
  /** In words, to be read after the name and a colon. */
  readonly text: string;
}

/** One node before a requirement. */
export interface NodeStand extends NodeAnswer {
  /** Empty for all but `unfit`. */
  readonly lacks: readonly string[];
  /** Modules of higher priority for this node; 0 where it cannot take any. */
  readonly ahead: number;
}

/** Where a module stands among the others. */
export interface Rank {
  readonly priority: number;
  readonly competition: Competition;
}

/** @param outlook undefined when only the log is at hand: then all sessions count as answering. */
export function nodeStands(
  state: CellState,
  requirement: Requirement,
  outlook: ReadonlyMap<SessionId, NodeOutlook> | undefined,
  rank: Rank,
): NodeStand[] {
  const stands = Array.from(state.sessions.values(), (session): NodeStand => {
    const lacks = lacking(requirement, session.capabilities);
    const soft =
      outlook === undefined
        ? { slots: Infinity, silentMs: 0 }
        : (outlook.get(session.id) ?? { slots: 0, silentMs: 0 });
    return {
      node: session.name,
      nodeId: session.nodeId,
      lacks,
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
  soft: Pick<NodeOutlook, 'slots' | 'silentMs' | 'running'>,
  { priority, competition }: Rank,
): Pick<NodeAnswer, 'verdict' | 'text'> & { readonly ahead?: number } {
  const { capabilities, milliCpuUsed, memoryUsed } = session;
  if (capabilities.slots === 0)
    return { verdict: 'unfit', text: 'has no cpu slots, so it does not run modules' };
  if (lacks.length > 0) return { verdict: 'unfit', text: `lacks ${listed(lacks)}` };
  if (state.drained.has(session.nodeId))
    return { verdict: 'drained', text: 'drained, so it accepts no new modules' };
  if (soft.silentMs > 0)
    return {
      verdict: 'silent',
      text: `not responding (last seen ${span(soft.silentMs)} ago)`,
    };
  const stopping = soft.slots < capabilities.slots ? stoppingCount(state, soft) : 0;
  const taken = `cpu is held by ${counted(stopping, 'cancelled module')} during the \`grace\` period`;
  if (!(soft.slots > 0))
    return {
      verdict: 'closed',
      text: `offers no slots right now: ${stopping > 0 ? taken : 'the node is starting or stopping'}`,
    };
  const total = Math.min(totalMilliCpu(capabilities), Math.round(soft.slots * MILLI));
  const waiting = (): number => competition.ahead(priority, session);
  if (milliCpuUsed + requirement.milliCpu > total)
    return {
      verdict: 'full',
      ahead: waiting(),
      text: `full (${milliCpuUsed / MILLI} of ${total / MILLI} cpu in use; needs ${requirement.milliCpu / MILLI})${stopping > 0 ? `; additional ${taken}` : ''}`,
    };
  if (requirement.memory > 0 && memoryUsed + requirement.memory > capabilities.memory) {
    return {
      verdict: 'full',
      ahead: waiting(),
      text: `full (${sizeText(memoryUsed)} of ${sizeText(capabilities.memory)} of memory in use; needs ${sizeText(requirement.memory)})`,
    };
  }
  const ahead = competition.ahead(priority, session, {
    milliCpu: total - milliCpuUsed,
    memory: capabilities.memory - memoryUsed,
  });
  if (ahead > 0)
    return {
      verdict: 'behind',
      ahead,
      text: `has capacity, but ${others(ahead, competition.isPart)} with higher priority will be scheduled first`,
    };
  return {
    verdict: 'room',
    text: `has capacity (${(total - milliCpuUsed) / MILLI} of ${total / MILLI} cpu free)`,
  };
}

/** How many that are cancelled still take cpu on a node. The log has given it back already. */
function stoppingCount(state: CellState, { running = [] }: Partial<NodeOutlook>): number {
  return running.filter(({ run, module }) => moduleAt(state, run, module)?.phase === 'cancelled')
    .length;
}

/** Why none of the nodes takes a module that nothing else keeps; undefined when one has room. @param isPart not all that may go first were counted. */
export function placementReason(stands: readonly NodeStand[], isPart: boolean): Reason | undefined {
  if (stands.length === 0) return { code: 'no-nodes', text: 'no node is connected' };
  const fitting = stands.filter(({ verdict }) => verdict !== 'unfit');
  if (fitting.length === 0) return { code: 'unfit', text: noneFits(stands) };
  if (fitting.some(({ verdict }) => verdict === 'room' || verdict === 'behind')) return undefined;
  const active = fitting.filter(({ verdict }) => verdict !== 'drained');
  if (active.length === 0)
    return { code: 'drained', text: `${who(fitting, stands)} ${is(fitting)} drained` };
  const full = active.filter(({ verdict }) => verdict === 'full');
  if (full.length === 0) {
    const silent = active.every(({ verdict }) => verdict === 'silent');
    return silent
      ? {
          code: 'silent',
          text: `${who(active, stands)} ${is(active)} not responding`,
        }
      : {
          code: 'closed',
          text: `${who(active, stands)} ${active.length === 1 ? 'offers' : 'offer'} no slots right now`,
        };
  }
  // The same modules may wait for several nodes.
  const ahead = Math.max(...full.map((stand) => stand.ahead));
  const behind =
    ahead > 0 ? `, and ${others(ahead, isPart)} with higher priority will be scheduled first` : '';
  return { code: 'full', text: `${who(full, stands)} ${is(full)} full${behind}` };
}

function others(count: number, isPart: boolean): string {
  return `${isPart ? 'at least ' : ''}${counted(count, 'module')}`;
}

function is(some: readonly unknown[]): string {
  return some.length === 1 ? 'is' : 'are';
}

function who(some: readonly NodeStand[], all: readonly NodeStand[]): string {
  if (some.length === all.length && all.length > 1) return `all ${all.length} nodes`;
  if (some.length === 1)
    return `${all.length === 1 ? 'the only node, ' : 'the only matching node, '}${some[0]!.node},`;
  return `all ${some.length} matching nodes (${listed(some.map(({ node }) => node))})`;
}

/** The node that lacks least is the one that is easiest to help. */
function noneFits(stands: readonly NodeStand[]): string {
  const nearest = stands.reduce((best, stand) =>
    stand.lacks.length < best.lacks.length ? stand : best,
  );
  const everywhere = nearest.lacks
    .map(wanted)
    .filter((lack) => stands.every(({ lacks }) => lacks.some((other) => wanted(other) === lack)));
  const start =
    everywhere.length > 0
      ? `requires ${listed(everywhere)}, which no node has`
      : 'no node meets all of its requirements';
  return `${start} (closest match: ${nearest.node} lacks ${listed(nearest.lacks)})`;
}

/** Without what the node has instead. */
function wanted(lack: string): string {
  return lack.replace(/ \(has .*\)$/, '');
}
