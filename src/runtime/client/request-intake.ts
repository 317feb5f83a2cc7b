/**
 * Reassembles the requests that other nodes forward to this one. A large request that cannot
 * succeed is rejected at its first slice, so that the sender does not transmit the rest.
 */
import { supports } from '../../core/cell/spec/level.ts';
import { MERGE_CHUNK_BYTES_MAX } from '../../core/cell/spec/limits.ts';
import type { Reply } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { sizeText } from '../../core/text/size.ts';
import { RUN_BYTES_MAX, SPEC_BYTES_MAX } from '../../protocol/limits.ts';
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
/**
 * Nodes below protocol level 5 send a request in 1 MiB slices and queue them all at once. Their
 * transport rejects more than 16 slices.
 */
const UNPACED_SLICE_BYTES = 2 ** 20;
const UNPACED_SLICES_MAX = 16;

export class RequestIntake {
  readonly #context: NodeContext;
  readonly #submits = new Assembler(SPEC_BYTES_MAX, SUBMITS_BYTES_MAX);
  readonly #merges = new Assembler(MERGE_CHUNK_BYTES_MAX, MERGE_CHUNK_BYTES_MAX + SPEC_BYTES_MAX);
  readonly #expiry: Routine;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#expiry = context.routine(
      () => IDLE_MS,
      () => this.#submits.dropIdle() + this.#merges.dropIdle() > 0,
    );
  }

  /**
   * Adds a slice of a request.
   * @param level The cell's protocol level if this node is the leader; otherwise undefined.
   * @returns The whole payload, a reply, null to make the sender retry, or undefined while slices
   * are missing.
   */
  add(
    from: NodeId,
    message: Forward,
    level: number | undefined,
  ): Uint8Array | Reply | null | undefined {
    const { id, request, part, parts, bytes } = message;
    if (part === 0 && parts > 1) {
      const refusal = level === undefined ? null : this.#refusal(from, message, level);
      if (refusal !== undefined) return refusal;
      this.#expiry.wake();
    }
    const assembler = request.type === 'adopt' ? this.#merges : this.#submits;
    const whole = assembler.add(`${from} ${id}`, part, parts, bytes);
    if (whole === undefined) return part === parts - 1 ? null : undefined;
    return (
      (request.type === 'adopt' && level !== undefined
        ? chunkRefusal(whole.length, level)
        : undefined) ?? whole
    );
  }

  #refusal(
    from: NodeId,
    { cell, request, parts, bytes }: Forward,
    level: number,
  ): Reply | undefined {
    const isUnpaced = bytes.length === UNPACED_SLICE_BYTES;
    if (!isUnpaced || parts <= UNPACED_SLICES_MAX)
      return request.type === 'adopt' ? chunkRefusal((parts - 1) * bytes.length, level) : undefined;
    const cause = `node ${this.#context.nameOf(from)} runs a version of Skein that cannot send a run of more than 16 MiB; upgrade that node`;
    if (request.type !== 'adopt')
      return {
        type: 'error',
        code: 'VERSION_MISMATCH',
        message: `${cause}, or submit the run at the leader`,
      };
    this.#context.merges.of(request.cell, cell).blocked('upgrade-needed', cause);
    return { type: 'error', code: 'VERSION_MISMATCH', message: cause };
  }
}

/**
 * Returns why a cell at this level cannot import a merge chunk of this size, or undefined if it
 * can.
 */
export function chunkRefusal(
  bytes: number,
  level: number,
): Extract<Reply, { type: 'error' }> | undefined {
  if (bytes > MERGE_CHUNK_BYTES_MAX)
    return {
      type: 'error',
      code: 'REQUEST_TOO_LARGE',
      message: `the run exceeds the limit of ${sizeText(MERGE_CHUNK_BYTES_MAX)}; cancel it if it has not finished, and remove it with \`skein runs rm\``,
    };
  if (bytes <= RUN_BYTES_MAX || supports(level, 'largeMerges')) return undefined;
  return {
    type: 'error',
    code: 'VERSION_MISMATCH',
    message: `the run is larger than ${sizeText(RUN_BYTES_MAX)}, which older versions of Skein cannot import; upgrade all nodes of the merge target`,
  };
}
