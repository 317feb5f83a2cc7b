/** Reads and writes blobs that hold a part of the cluster's state: result packs and the history. */
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import { cidOf } from '../../protocol/blobs/cid.ts';
import type { NodeContext } from '../context.ts';
import { attempt, wait, type Flow } from '../flow.ts';
import type { Blobs } from './blobs.ts';

export interface WrittenBlob {
  readonly cid: Cid;
  readonly size: number;
}

export type StateBlobAccess = Pick<StateBlobs, 'read' | 'readRange' | 'write'>;

export class StateBlobs {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;

  constructor(context: NodeContext, blobs: Blobs) {
    this.#context = context;
    this.#blobs = blobs;
  }

  /** Reads and verifies a blob, and fetches it first if this node has no intact copy. */
  *read(cid: Cid): Flow<Uint8Array | Error> {
    const wasHere = this.#blobs.get(cid) !== undefined;
    const bytes = yield* this.#bytesOf(cid);
    // Reading removes a corrupt copy, so a second attempt fetches another.
    return bytes instanceof Error && wasHere ? yield* this.#bytesOf(cid) : bytes;
  }

  /**
   * Reads a part of a blob without hashing the rest.
   * @param isIntact Checks the part. If that fails, the whole blob is verified, and replaced if it
   * is corrupt.
   */
  *readRange(
    cid: Cid,
    offset: number,
    length: number,
    isIntact: (bytes: Uint8Array) => boolean,
  ): Flow<Uint8Array | Error> {
    const store = this.#context.ports.blobs;
    if (offset + length <= (this.#blobs.get(cid)?.size ?? -1)) {
      const part = yield* attempt<Uint8Array>((done) => store.read(cid, offset, length, done));
      if (!(part instanceof Error) && isIntact(part)) return part;
    }
    const whole = yield* this.read(cid);
    if (whole instanceof Error) return whole;
    const part = whole.subarray(offset, offset + length);
    return isIntact(part) ? part : new SkeinError('BLOB_INVALID', `cannot decode ${cid}`, { cid });
  }

  *#bytesOf(cid: Cid): Flow<Uint8Array | Error> {
    const blobs = this.#blobs;
    // Ask first, because a fetch searches for longer than a client waits.
    if (blobs.get(cid) === undefined && (yield* blobs.inventories.unseen([cid])).length > 0)
      return new SkeinError('BLOB_NOT_FOUND', `no reachable node has blob ${cid}`, { cid });
    const place = yield* blobs.fetchToRead(cid, { durable: false });
    if (place instanceof Error) return place;
    if (place === 'remote') return yield* blobs.remote.readWhole(cid);
    return yield* attempt<Uint8Array>((done) => blobs.readWhole(cid, done));
  }

  /** Stores a blob durably on this node. It must fit into one chunk. */
  *write(bytes: Uint8Array): Flow<WrittenBlob | Error> {
    const store = this.#context.ports.blobs;
    const cid = cidOf('raw', yield* wait<Uint8Array>((done) => store.digest(bytes, done)));
    const isStored =
      (yield* wait<boolean>((done) => this.#blobs.scrub(cid, done))) &&
      (yield* wait<boolean>((done) => this.#blobs.confirm(cid, done)));
    if (!isStored) {
      const error =
        (yield* attempt((done) => this.#blobs.room.make(bytes.length, 0, done))) ??
        (yield* attempt((done) => store.write(cid, bytes, done))) ??
        (yield* attempt((done) => store.sync(cid, done)));
      if (error instanceof Error) return error;
    }
    this.#blobs.added(cid, bytes.length);
    return { cid, size: bytes.length };
  }
}
