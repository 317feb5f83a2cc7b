/** Computes the digests of a member's state that its leader requests. */
import { RUN_SOURCE_POSITION } from '../../core/cell/snapshot/snapshot.ts';
import { containsMarkBytes } from '../../core/lib/byte-order-mark.ts';
import { Hasher } from '../../core/lib/hash.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { wholeBytesReader, type Bytes } from '../../core/lib/patched-bytes.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import {
  decodeSnapshotValueInSlices,
  encodeSnapshotValueInSlices,
} from '../../protocol/snapshot-value-codec.ts';
import { decodeSpecInSlices, encodeSpecInSlices } from '../../protocol/spec-codec.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { inTurns } from '../turns.ts';

/** A section is hashed in chunks of this size, so that a large run can span several turns. */
const CHUNK_BYTES = 16 * 1024;
/** Hashing this many bytes costs one step of the `Slice` work budget. */
const BYTES_PER_STEP = 16;

type Request = Extract<WorkMessage, { type: 'askDigest' }>;

/** Hashes the sections of a snapshot. The result does not depend on the size of the slices. */
export function* digestOfSections(
  sections: readonly Bytes[],
  slice: Slice,
): Generator<undefined, string> {
  const hasher = new Hasher();
  const read = wholeBytesReader();
  for (const section of sections) {
    const bytes = yield* withCanonicalSpec(read(section), slice);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      hasher.bytes(chunk);
      if (slice.spent(chunk.length / BYTES_PER_STEP)) yield undefined;
    }
  }
  return hasher.hex();
}

/**
 * Encodes a run's stored spec again if it has a byte order mark. A member may have stored the
 * submitted bytes, with marks that decoding drops, while a replay stored the same spec without them.
 */
function* withCanonicalSpec(section: Uint8Array, slice: Slice): Generator<undefined, Uint8Array> {
  if (!containsMarkBytes(section)) return section;
  try {
    const fields = yield* decodeSnapshotValueInSlices(section, slice);
    if (!Array.isArray(fields)) return section;
    const source: unknown = fields[RUN_SOURCE_POSITION];
    if (!(source instanceof Uint8Array) || !containsMarkBytes(source)) return section;
    const canonical = yield* encodeSpecInSlices(yield* decodeSpecInSlices(source, slice), slice);
    return yield* encodeSnapshotValueInSlices(fields.with(RUN_SOURCE_POSITION, canonical), slice);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return section;
  }
}

export class StateDigests {
  readonly #context: NodeContext;
  readonly #replica: () => Replica | undefined;
  /** The latest request, until the replica reaches its index. */
  #pending: (Request & { readonly from: NodeId }) | undefined;

  constructor(context: NodeContext, replica: () => Replica | undefined) {
    this.#context = context;
    this.#replica = replica;
  }

  receive(from: NodeId, request: Request): void {
    this.#pending = { ...request, from };
    this.#replica()?.preparer.catchUp(() => this.answerIfDue());
  }

  /**
   * Call this after each applied entry. A replica that has passed the index does not answer. One that
   * is still encoding its runs lets the index pass, because a capture would hold up its log.
   */
  answerIfDue(): void {
    if (this.#pending === undefined) return;
    const { from, cell, index } = this.#pending;
    const replica = this.#replica();
    if (replica?.cell !== cell || replica.appliedIndex < index) return;
    if (replica.preparer.isCatchingUp) return;
    this.#pending = undefined;
    if (replica.appliedIndex > index) return;

    const context = this.#context;
    const build = `${context.init.version} ${context.level}`;
    replica.captureNow(({ meta, sections }) => {
      // A large entry or a leader's snapshot may have been applied before the capture began.
      const reply = { cell, member: replica.self, index: meta.index, build };
      inTurns(
        context,
        (slice) => digestOfSections(sections, slice),
        (digest) => context.sendWork(from, { type: 'stateDigest', ...reply, digest }),
      );
    });
  }
}
