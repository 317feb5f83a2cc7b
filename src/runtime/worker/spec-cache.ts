/**
 * Caches the run specifications that the leader sends for runs that are not in the local replica.
 * They are decoded only on first use, because decoding a large one is slow and a member's replica
 * usually has the run by the time it is needed.
 */
import { codeEditOf } from '../../core/cell/job-code/versions.ts';
import type { RunId, RunNumber } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import { SPEC_BYTES_MAX } from '../../protocol/limits.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import { decodeSpecInSlices } from '../../protocol/spec-codec.ts';
import type { NodeContext } from '../context.ts';
import { inTurns } from '../turns.ts';

/**
 * The maximum number of cached specifications. The least recently used is evicted, and the leader
 * resends it on request.
 */
const SPECS_MAX = 256;
/**
 * The maximum number of partly received specifications. Each allocates the full size announced in
 * its first slice.
 */
const UNFINISHED_MAX = 8;

interface Partial {
  readonly runId: RunId;
  readonly bytes: Uint8Array;
  received: number;
}

export interface KnownSpec {
  readonly runId: RunId;
  readonly spec: RunSpec;
}

/** Whether a specification has the code that a claim is for. A job's code can be updated. */
export function hasCodeOf({ codeEdit = 0 }: AssignItem, known: KnownSpec | undefined): boolean {
  return known !== undefined && codeEditOf(known.spec) === codeEdit;
}

interface Whole {
  readonly runId: RunId;
  readonly bytes: Uint8Array;
  known: KnownSpec | undefined;
  decoding: boolean;
}

export class SpecCache {
  readonly #context: NodeContext;
  readonly #decoded: (run: RunNumber) => void;
  readonly #specs = new Map<RunNumber, Whole>();
  readonly #partial = new Map<RunNumber, Partial>();

  /**
   * @param decoded Called when a specification that `get` could not return immediately is ready.
   */
  constructor(context: NodeContext, decoded: (run: RunNumber) => void) {
    this.#context = context;
    this.#decoded = decoded;
  }

  /**
   * Returns a specification, or undefined if it is missing or still being decoded (see `expects`).
   */
  get(run: RunNumber): KnownSpec | undefined {
    const whole = this.#specs.get(run);
    if (whole === undefined) return undefined;
    this.#specs.delete(run);
    this.#specs.set(run, whole);
    if (whole.known === undefined && !whole.decoding) this.#decode(run, whole);
    return whole.known;
  }

  /** Whether the specification is being decoded, so it need not be requested. */
  expects(run: RunNumber): boolean {
    return this.#specs.get(run)?.decoding === true;
  }

  /**
   * Adds a slice. Slices arrive in order; one that is out of sequence is dropped, and the worker
   * requests the specification again.
   * @returns Whether the specification is complete.
   */
  add(run: RunNumber, runId: RunId, offset: number, total: number, slice: Uint8Array): boolean {
    if (this.#specs.has(run) || total > SPEC_BYTES_MAX || offset + slice.length > total)
      return false;
    if (offset === 0) {
      this.#partial.delete(run);
      this.#partial.set(run, { runId, bytes: new Uint8Array(total), received: 0 });
      trim(this.#partial, UNFINISHED_MAX);
    }
    const partial = this.#partial.get(run);
    if (partial === undefined || partial.received !== offset || partial.bytes.length !== total)
      return false;
    partial.bytes.set(slice, offset);
    partial.received += slice.length;
    if (partial.received < total) return false;
    this.#partial.delete(run);
    this.#specs.set(run, {
      runId: partial.runId,
      bytes: partial.bytes,
      known: undefined,
      decoding: false,
    });
    trim(this.#specs, SPECS_MAX);
    return true;
  }

  #decode(run: RunNumber, whole: Whole): void {
    const { bytes, runId } = whole;
    whole.decoding = true;
    let inThisTurn = true;
    inTurns(
      this.#context,
      (slice) => this.#decodeInSlices(bytes, slice),
      (spec) => {
        whole.decoding = false;
        if (spec !== undefined) whole.known = { runId, spec };
        else if (this.#specs.get(run) === whole) this.#specs.delete(run);
        if (!inThisTurn) this.#decoded(run);
      },
    );
    inThisTurn = false;
  }

  /** Decodes a specification in slices. A malformed one is dropped and requested again. */
  *#decodeInSlices(bytes: Uint8Array, slice: Slice): Generator<undefined, RunSpec | undefined> {
    try {
      return yield* decodeSpecInSlices(bytes, slice);
    } catch (error) {
      if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
      this.#context.note(
        'warn',
        'frame-dropped',
        `the specification of a run could not be read: ${error.message}`,
      );
      return undefined;
    }
  }

  /** Drops a specification that is outdated, so that another can take its place. */
  drop(run: RunNumber): void {
    this.#specs.delete(run);
  }

  clear(): void {
    this.#specs.clear();
    this.#partial.clear();
  }
}

function trim(map: Map<RunNumber, unknown>, max: number): void {
  for (const key of map.keys()) {
    if (map.size <= max) return;
    map.delete(key);
  }
}
