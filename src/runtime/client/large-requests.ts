/**
 * Avoids transferring a large forwarded request twice. Processing such a request can block the
 * leader until it loses its leadership or its connection. If the sender then transferred the
 * request again, the same thing would happen.
 */
import type { Reply } from '../../core/cell/spec/types.ts';
import type { LeaderHint, WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';

type Forward = Extract<WorkMessage, { type: 'forward' }>;
type Done = (reply: Reply | undefined) => void;

/** The size from which a request counts as large. Smaller ones are cheap to resend. */
export const LARGE_REQUEST_BYTES = 2 ** 20;
/**
 * If this node loses its leadership during a large request, the request waits up to ELECTION_MS_MAX
 * for the node to be re-elected. It waits at most ELECTIONS_MAX times.
 */
const ELECTION_MS_MAX = 10_000;
const ELECTION_POLL_MS = 100;
const ELECTIONS_MAX = 3;
/** The number of imported merge chunks to remember. */
const IMPORTED_MAX = 64;

/**
 * Returns the key of a large merge chunk. It includes the revision, so equal keys mean equal
 * contents.
 */
export function revisionKey(run: number, revision: number): string {
  return `${run}@${revision}`;
}

export interface LargeRequestHooks {
  leader(): object | undefined;
  hint(): LeaderHint;
}

export class LargeRequests {
  readonly #context: NodeContext;
  readonly #hooks: LargeRequestHooks;
  readonly #imported = new Set<string>();

  constructor(context: NodeContext, hooks: LargeRequestHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /**
   * Whether the message carries a merge chunk that this node has already imported, with the same
   * run and revision.
   */
  isImported(message: Forward): boolean {
    return this.#imported.has(nameOf(message) ?? '');
  }

  /**
   * Calls `perform`. For a large request, calls it again if this node loses its leadership and is
   * promptly re-elected.
   */
  perform(message: Forward, bytes: number, perform: (done: Done) => void, done: Done): void {
    if (bytes < LARGE_REQUEST_BYTES) return perform(done);
    let elections = 0;
    const answered: Done = (reply) => {
      if (reply?.type === 'ok') this.#remember(message);
      if (reply !== undefined || elections === ELECTIONS_MAX) return done(reply);
      elections += 1;
      awaitElection(this.#context.now() + ELECTION_MS_MAX);
    };
    const awaitElection = (deadline: number): void =>
      void this.#context.after(ELECTION_POLL_MS, () => {
        const { cell, node } = this.#hooks.hint();
        const isElsewhere = cell !== message.cell || (node !== '' && node !== this.#context.self);
        if (isElsewhere || this.#context.now() >= deadline) done(undefined);
        else if (this.#hooks.leader() === undefined) awaitElection(deadline);
        else perform(answered);
      });
    perform(answered);
  }

  #remember(message: Forward): void {
    const name = nameOf(message);
    if (name !== undefined) this.#imported.add(name);
    const [oldest = ''] = this.#imported;
    if (this.#imported.size > IMPORTED_MAX) this.#imported.delete(oldest);
  }
}

function nameOf({ cell, request }: Forward): string | undefined {
  const hasRevision = request.type === 'adopt' && request.key.includes('@');
  return hasRevision ? `${cell} ${request.cell} ${request.key}` : undefined;
}
