/** Sends notifications to receivers outside the cluster. */
import type { CommitStatus, Forge, NotifyFormat, Occurrence } from '../core/cell/spec/types.ts';

export interface NotifyTarget {
  /** The complete address. It is a secret, and must not appear in any error or log line. */
  readonly url: string;
  readonly format: NotifyFormat;
}

export interface Notification extends Occurrence {
  /** 32 hex digits. A notification that is sent again has the same ID, whichever node sends it. */
  readonly id: string;
  /** The name of the cluster. */
  readonly cluster: string;
  /**
   * Set if the trigger's copy of the files may need an update: its run `failed`, or succeeded with
   * `other` files. It affects only the text for people.
   */
  readonly triggerFiles?: 'failed' | 'other';
  /** Set with `triggerFiles` if the run is that of a task. */
  readonly isJob?: boolean;
  /** Set if Skein generated the run. It affects only the text for people. */
  readonly generated?: {
    readonly by: 'exec' | 'python';
    /** The program of `skein exec`. Its arguments are never sent, as they may hold a password. */
    readonly program?: string | undefined;
  };
}

export interface StatusTarget {
  readonly forge: Forge;
  /** It must not appear in any error or log line. */
  readonly token: string;
  /** The address of the web UI, or '' for a status without a link. */
  readonly webUrl: string;
}

export type StatusReport = Pick<
  CommitStatus,
  'trigger' | 'event' | 'revision' | 'runId' | 'shortId' | 'state' | 'reason'
>;

export type SendResult =
  | { readonly type: 'delivered' }
  /** A later attempt may succeed. `afterMs` is the delay that the receiver requested, if any. */
  | { readonly type: 'retry'; readonly error: string; readonly afterMs?: number }
  /** Sending the notification again would not help. */
  | { readonly type: 'refused'; readonly error: string };

export type SendFailure = Exclude<SendResult, { type: 'delivered' }>;

export interface Notifier {
  /**
   * Makes one attempt. It never throws, and calls `done` at most once, in a later turn. The caller
   * enforces the time limit.
   * @returns A function that aborts the attempt.
   */
  send(
    target: NotifyTarget,
    notification: Notification,
    done: (result: SendResult) => void,
  ): () => void;
  /**
   * Sets the status of a commit, under the same rules as `send`. It writes nothing if the forge shows
   * that status already, or if it is pending and the forge shows the result of the same run.
   */
  sendStatus?(
    target: StatusTarget,
    report: StatusReport,
    done: (result: SendResult) => void,
  ): () => void;
  /** Sends a GET request to a secret URL, under the same rules as `send`. */
  ping?(url: string, done: (result: SendResult) => void): () => void;
}
