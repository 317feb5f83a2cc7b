/** The types with which `NodeApi` answers approvals and sends events. */
import type { RunId } from '../../core/lib/ids.ts';

export interface AnswerRequest {
  readonly verb: 'approve' | 'reject' | 'signal';
  /** The full name of the module, or for `signal` the name of the event. */
  readonly name: string;
  /** The values of an event, or the `comment` of an approval or a rejection. */
  readonly values?: Readonly<Record<string, string>>;
  /** Who answers. It becomes the module's output `by`. */
  readonly by: string;
  /** The token that `by` names. Without it, `by` cannot stand for a token among `approvers`. */
  readonly token?: { readonly id: string; readonly hasScope: boolean };
}

/** The answer that counts, which is the first one. */
export interface RecordedAnswer {
  readonly answer: 'approved' | 'rejected' | 'received';
  readonly by: string;
  /** The time of the answer in ISO 8601. */
  readonly at: string;
  readonly values: Readonly<Record<string, string>>;
  /** Whether this is an event that no module waits for yet. */
  readonly isKept: boolean;
}

export interface AnswerResult extends RecordedAnswer {
  readonly runId: RunId;
  readonly shortId: string;
  /** False if the same answer had already been given. */
  readonly changed: boolean;
}
