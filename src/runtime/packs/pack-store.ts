/** Reads and writes the blobs that hold result packs. */
import { packText, parsePack, type Pack } from '../../core/cell/state/packs/contents.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import { cidOf } from '../../protocol/cid.ts';
import type { Blobs } from '../blobs/blobs.ts';
import type { NodeContext } from '../context.ts';
import { attempt, wait, type Flow } from '../flow.ts';

/** A few decoded packs are kept briefly, because clients read a run's logs module by module. */
const RECENT_PACKS_MAX = 8;
const RECENT_MS = 5000;

export type PackAccess = Pick<PackStore, 'read' | 'write'>;

export class PackStore {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;
  readonly #recent = new Map<Cid, Pack>();

  constructor(context: NodeContext, blobs: Blobs) {
    this.#context = context;
    this.#blobs = blobs;
  }

  /** Reads a pack, and fetches it first if this node has no intact copy. */
  *read(cid: Cid): Flow<Pack | Error> {
    const known = this.#recent.get(cid);
    if (known !== undefined) return known;
    const wasHere = this.#blobs.get(cid) !== undefined;
    let bytes = yield* this.#bytesOf(cid);
    // Reading removes a corrupt copy, so a second attempt fetches another.
    if (bytes instanceof Error && wasHere) bytes = yield* this.#bytesOf(cid);
    if (bytes instanceof Error) return bytes;
    const pack = parsePack(new TextDecoder().decode(bytes));
    if (pack === undefined)
      return new SkeinError('BLOB_INVALID', `${cid} is not a pack of results`);
    if (this.#recent.size === 0) this.#context.after(RECENT_MS, () => this.#recent.clear());
    trimOldest(this.#recent.set(cid, pack), RECENT_PACKS_MAX);
    return pack;
  }

  *#bytesOf(cid: Cid): Flow<Uint8Array | Error> {
    const blobs = this.#blobs;
    // Ask first, because a fetch searches for longer than a client waits.
    if (blobs.get(cid) === undefined && (yield* blobs.inventories.unseen([cid])).length > 0)
      return new SkeinError('BLOB_NOT_FOUND', `no reachable node has blob ${cid}`, { cid });
    const size = yield* attempt<number>((done) => blobs.fetch(cid, done, { durable: false }));
    if (size instanceof Error) return size;
    return yield* attempt<Uint8Array>((done) => blobs.readWhole(cid, done));
  }

  /** Stores a pack durably on this node. A pack always fits into one chunk. */
  *write(pack: Pack): Flow<{ readonly cid: Cid; readonly size: number } | Error> {
    const store = this.#context.ports.blobs;
    const bytes = new TextEncoder().encode(packText(pack));
    const cid = cidOf('raw', yield* wait<Uint8Array>((done) => store.digest(bytes, done)));
    if (!(yield* wait<boolean>((done) => this.#blobs.confirm(cid, done)))) {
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
