/** What the leader offers to its duties. */
import { commands } from '../../../core/cell/spec/commands.ts';
import type { Command, ResultItem, ResultVerdict } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { assert } from '../../../core/lib/assert.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { PlannableSession } from '../../../core/plan/planner.ts';
import type { CopyOrder } from '../../blobs/copy-order.ts';
import type { CopyRequests } from '../../blobs/copy-requests.ts';
import type { StateBlobAccess } from '../../blobs/state-blobs.ts';
import type { KnownNode } from '../../cluster/beacons.ts';
import type { NodeContext } from '../../context.ts';
import type { ProposalDone } from '../../member/proposals.ts';
import type { Replica } from '../../member/replica.ts';
import type { LeaderSessions } from '../sessions/leader-sessions.ts';
import type { Duty, Hold } from './duty.ts';

type Without<Type, Key extends string> = Type extends unknown ? Omit<Type, Key> : never;

/** A command without the fields that the leader adds. It may bring its own `wall`. */
export type Unstamped = Without<Command, 'now' | 'wall' | 'legacyKeys'> & {
  readonly wall?: number;
};

export interface Leadership {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly sessions: LeaderSessions;
  readonly requests: Pick<CopyRequests, 'ask'>;
  readonly inCopyOrder: CopyOrder;
  readonly store: StateBlobAccess;
  readonly state: () => CellState;
  /** See `AgreedClock.now`. */
  readonly agreedWall: () => number | undefined;
  readonly propose: (command: Unstamped, done?: ProposalDone) => void;
  /** Ticks a duty out of turn, unless it is held. The leader's lease may have expired. */
  readonly tickNow: (duty: Duty) => void;
  /** Returns the first of a duty's holds that applies. Long work asks this before each step. */
  readonly holdOf: (duty: Duty) => Hold | undefined;
  /** Returns the sessions that can be assigned work now. */
  readonly plannable: () => readonly PlannableSession[];
  readonly planSoon: () => void;
  /** Proposes a result. `done` receives undefined if it was not recorded. */
  readonly record: (item: ResultItem, done: (verdict: ResultVerdict | undefined) => void) => void;
  /** Returns the nodes that could store a copy of files that `holder` has. */
  readonly couldKeep: (holder: NodeId, item: ResultItem) => readonly NodeId[];
  /**
   * Copies the files that only this node has. Returns true once there is certainly none left.
   * @param since When the node stopped taking work, in monotonic ms.
   */
  readonly handOver: (node: NodeId, since: number) => boolean;
  /** Counts the copies of all blobs soon, because one that belongs to no run may lack a copy. */
  readonly auditSoon: () => void;
  readonly knownNode: (node: NodeId) => KnownNode | undefined;
}

/** Adds the log time, and the wall time to the commands that have that field. */
export function stamped(command: Unstamped, replica: Pick<Replica, 'stamp' | 'wall'>): Command {
  const { fields } = commands[command.type];
  assert(typeof fields !== 'function', 'a duty must propose a command with a fixed set of fields');
  // The encoder accepts a fraction, but no node could read that entry again.
  assert(Number.isSafeInteger(command.wall ?? 0), 'a wall time must be whole milliseconds');
  return {
    ...('wall' in fields && { wall: replica.wall }),
    ...command,
    now: replica.stamp(),
  } as Command;
}
