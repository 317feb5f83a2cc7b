/** The events of the timeline. Each is one human-readable fact at one virtual time. */

/**
 * The kind of a timeline event:
 * - `fault`, `heal`: a fault of the network or a node starts or ends.
 * - `leader`, `members`: a change of leader or of the voters.
 * - `plan`, `result`, `run`: modules are claimed, modules end, runs are accepted or end.
 * - `client`: a client's write and its reply. `read`: a client's read, shown by `--trace=all`.
 * - `note`: a node's log message.
 * - `detail`: Raft and other low-level events, shown by `--trace=all`.
 */
export type EventKind =
  | 'fault'
  | 'heal'
  | 'leader'
  | 'members'
  | 'plan'
  | 'result'
  | 'run'
  | 'client'
  | 'read'
  | 'note'
  | 'detail'
  | 'violation';

export interface TimelineEvent {
  /** Virtual time in ms. */
  readonly time: number;
  readonly kind: EventKind;
  /** The source: a node or client name, `world`, `you` (with `--pipeline`) or `checker`. */
  readonly who: string;
  readonly text: string;
  /** The state of each node as one letter (see `LEGEND`), or '' if there are too many nodes. */
  readonly strip: string;
}

/** Whether the event is too frequent to be shown by default. */
export function isQuiet({ kind }: TimelineEvent): boolean {
  return kind === 'detail' || kind === 'read';
}

export type Listener = (event: TimelineEvent) => void;
