/**
 * Keeps a leader from appending the start of a run while an earlier copy of the request awaits its
 * commit. Requests are resent when the leader is slow, and each copy would make it slower.
 */
import type { Reply } from '../../core/cell/spec/types.ts';
import { occasionKey } from '../../core/cell/spec/occasion-key.ts';
import type { ClientRequest } from '../../protocol/messages.ts';

type Done = (reply: Reply | undefined) => void;

export interface Start {
  /** Is equal for all copies of a request that one gateway sends, which takes only one reply. */
  readonly attempt: string;
  readonly append: (done: Done) => void;
  /** Answers the request with the run that another one with its key has got. */
  readonly answerDuplicate: (reply: Extract<Reply, { type: 'run' }>) => void;
  readonly done: Done;
}

/** Each leader has its own. */
export class PendingStarts {
  /** The requests for each key, by attempt. Only the first has been appended. */
  readonly #byKey = new Map<string, Map<string, Start>>();

  add(key: string, start: Start): void {
    const pending = this.#byKey.get(key);
    if (pending !== undefined) return void pending.set(start.attempt, start);
    const starts = new Map([[start.attempt, start]]);
    this.#byKey.set(key, starts);
    start.append((reply) => {
      this.#byKey.delete(key);
      starts.delete(start.attempt);
      start.done(reply);
      for (const other of starts.values()) {
        if (reply === undefined) other.done(undefined);
        else if (reply.type === 'run') other.answerDuplicate({ ...reply, duplicate: true });
        // A refusal does not use up the key, and the other request may be valid.
        else this.add(key, other);
      }
    });
  }
}

/** Returns the request key of the run that a user's request starts, if it starts one. */
export function startKeyOf(request: ClientRequest): string | undefined {
  if (request.type === 'submit' || request.type === 'rerun') return request.requestKey;
  // No request key has a space. Another batch with the same first job is appended afterwards.
  if (request.type === 'submitJobs') return `jobs ${request.jobs[0]?.requestKey}`;
  if (request.type === 'fireJobs') return `jobs ${request.row} ${request.jobs[0]?.occasion}`;
  if (request.type !== 'fire' || request.kind !== 'manual') return undefined;
  return occasionKey(request.row, request.kind, request.occasion);
}
