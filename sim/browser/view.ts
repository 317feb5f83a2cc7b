/**
 * A snapshot of a simulated cluster for the web UI, as plain data that can be passed between
 * threads. Nodes are identified by index. Times are virtual ms since the cluster formed.
 */
/** Whether a node is running and, if not, why. */
export type MachineState = 'up' | 'paused' | 'asleep' | 'down';

/**
 * The role that a node believes it has; during a partition two nodes may both report `leader`. The
 * role is `none` while the node is down.
 */
export type MachineRole =
  | 'leader'
  | 'candidate'
  | 'voter'
  | 'standby'
  | 'worker'
  | 'seeking'
  | 'none';

/** A module running on a node. The cluster may no longer be waiting for its result. */
export interface ExecutionView {
  /** Index in `SessionView.runs`, or -1 if the run is no longer listed. */
  readonly run: number;
  readonly module: string;
  /** Progress from 0 to 1, or -1 for an execution that never finishes. */
  readonly progress: number;
  /** Whether the module has side effects and so must never run on two nodes at the same time. */
  readonly effectful: boolean;
}

export interface MachineView {
  readonly name: string;
  readonly state: MachineState;
  readonly role: MachineRole;
  /** The Raft term, or 0 for a node without a log. */
  readonly term: number;
  /** The ID of the node's cell, or ''. After a takeover, each side of a partition has its own. */
  readonly cell: string;
  readonly slots: number;
  /** Duration in ms of each event-loop turn of a slow node; normally 0. */
  readonly turnMs: number;
  readonly executions: readonly ExecutionView[];
}

export type RunPhaseView = 'queued' | 'running' | 'paused' | 'succeeded' | 'failed' | 'cancelled';

/** A run as seen by the most up-to-date node. */
export interface RunView {
  /** Display name, such as `thumbnails#3f`. */
  readonly name: string;
  readonly phase: RunPhaseView;
  /** Why the run failed or was cancelled; '' otherwise. */
  readonly reason: string;
  readonly submittedMs: number;
  /** End time, or -1 while the run is in progress. */
  readonly endedMs: number;
  /**
   * One letter per module: `w` waiting, `r` ready, `c` claimed, `s` succeeded, `f` failed, `-`
   * skipped or cancelled, `e` expanded into `foreach` items. The items follow all other modules.
   */
  readonly modules: string;
}

/**
 * `fault` and `heal` are actions on nodes or the network. `leader` and `voters` are changes of
 * leadership and membership.
 */
export type SimEventKind = 'fault' | 'heal' | 'leader' | 'voters' | 'work';

/** An event, described in a sentence that requires no knowledge of the protocol. */
export interface SimEventView {
  readonly atMs: number;
  readonly kind: SimEventKind;
  readonly text: string;
}

export interface SessionView {
  readonly nowMs: number;
  readonly machines: readonly MachineView[];
  /** Index of the leader with the highest term, or -1 if there is none. */
  readonly leader: number;
  /** How many more voters can fail without losing quorum, or -1 if quorum is already lost. */
  readonly spare: number;
  /** In a cluster of two, the standby that takes over after `afterMs` without a leader. */
  readonly takeover: { readonly machine: number; readonly afterMs: number } | undefined;
  /** Blocked directions: nothing sent by `from` reaches `to`. */
  readonly cuts: readonly (readonly [from: number, to: number])[];
  /** Message counts since the previous view. */
  readonly traffic: readonly (readonly [from: number, to: number, messages: number])[];
  /** Runs in the order in which they were accepted. */
  readonly runs: readonly RunView[];
  /** Events since the previous view, oldest first. */
  readonly happened: readonly SimEventView[];
  /** Number of actions still to be replayed after a rewind. */
  readonly ahead: number;
  /**
   * URL fragment that replays this session (story-link.ts), or '' if the story is too long for a link.
   */
  readonly address: string;
  /** A violated invariant, which is a bug in Skein. The simulation stops at the violation. */
  readonly violation:
    | { readonly atMs: number; readonly invariant: string; readonly message: string }
    | undefined;
}
