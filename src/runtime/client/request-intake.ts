/**
 * Reassembles the requests that other nodes forward to this one. A large request that cannot
 * succeed is rejected at its first slice, so that the sender does not transmit the rest.
 */
import { MERGE_CHUNK_BYTES_MAX } from '../../core/cell/spec/limits.ts';
import type { Reply } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { sizeText } from '../../core/text/size.ts';
import { SPEC_BYTES_MAX } from '../../protocol/limits.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import { Assembler } from './assembler.ts';

type Forward = Extract<WorkMessage, { type: 'forward' }>;

/** The size limit for the incomplete submissions of all senders together. */
const SUBMITS_BYTES_MAX = 4 * SPEC_BYTES_MAX;
/**
 * The interval between checks for idle requests. An incomplete request is dropped if none of its
 * slices arrived during a whole interval.
 */
const IDLE_MS = 60_000;

export class RequestIntake {
  readonly #submits = new Assembler(SPEC_BYTES_MAX, SUBMITS_BYTES_MAX);
  readonly #merges = new Assembler(MERGE_CHUNK_BYTES_MAX, MERGE_CHUNK_BYTES_MAX + SPEC_BYTES_MAX);
  readonly #expiry: Routine;

  constructor(context: NodeContext) {
    this.#expiry = context.routine(
      () => IDLE_MS,
      () => this.#submits.dropIdle() + this.#merges.dropIdle() > 0,
    );
  }

  /**
   * Adds a slice of a request.
   * @returns The whole payload, a reply, null to make the sender retry, or undefined while slices
   * are missing.
   */
  add(from: NodeId, message: Forward, isLeader: boolean): Uint8Array | Reply | null | undefined {
    const { id, request, part, parts, bytes } = message;
    if (part === 0 && parts > 1) {
      if (!isLeader) return null;
      const refusal =
        request.type === 'adopt' ? chunkRefusal((parts - 1) * bytes.length) : undefined;
      if (refusal !== undefined) return refusal;
      this.#expiry.wake();
    }
    const assembler = request.type === 'adopt' ? this.#merges : this.#submits;
    const whole = assembler.add(`${from} ${id}`, part, parts, bytes);
    if (whole === undefined) return part === parts - 1 ? null : undefined;
    return (request.type === 'adopt' && isLeader ? chunkRefusal(whole.length) : undefined) ?? whole;
  }
}

/** Returns why a merge chunk of this size cannot be imported, or undefined if it can. */
export function chunkRefusal(bytes: number): Extract<Reply, { type: 'error' }> | undefined {
  if (bytes <= MERGE_CHUNK_BYTES_MAX) return undefined;
  return {
    type: 'error',
    code: 'REQUEST_TOO_LARGE',
    message: `the run exceeds the limit of ${sizeText(MERGE_CHUNK_BYTES_MAX)}; cancel it if it has not finished, and remove it with \`skein runs rm\``,
  };
}
