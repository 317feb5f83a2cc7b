/** Reads and writes the blobs that hold result packs. */
import { packText, parsePack, type Pack } from '../../core/cell/state/packs/contents.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { StateBlobs, WrittenBlob } from '../blobs/state-blobs.ts';
import type { NodeContext } from '../context.ts';
import type { Flow } from '../flow.ts';

/** A few decoded packs are kept briefly, because clients read a run's logs module by module. */
const RECENT_PACKS_MAX = 8;
const RECENT_MS = 5000;

export type PackAccess = Pick<PackStore, 'read' | 'write'>;

export class PackStore {
  readonly #context: NodeContext;
  readonly #blobs: StateBlobs;
  readonly #recent = new Map<Cid, Pack>();

  constructor(context: NodeContext, blobs: StateBlobs) {
    this.#context = context;
    this.#blobs = blobs;
  }

  /** Reads a pack, and fetches it first if this node has no intact copy. */
  *read(cid: Cid): Flow<Pack | Error> {
    const known = this.#recent.get(cid);
    if (known !== undefined) return known;
    const bytes = yield* this.#blobs.read(cid);
    if (bytes instanceof Error) return bytes;
    const pack = parsePack(new TextDecoder().decode(bytes));
    if (pack === undefined)
      return new SkeinError('BLOB_INVALID', `${cid} is not a pack of results`);
    if (this.#recent.size === 0) this.#context.after(RECENT_MS, () => this.#recent.clear());
    trimOldest(this.#recent.set(cid, pack), RECENT_PACKS_MAX);
    return pack;
  }

  /** Stores a pack durably on this node. A pack always fits into one chunk. */
  write(pack: Pack): Flow<WrittenBlob | Error> {
    return this.#blobs.write(new TextEncoder().encode(packText(pack)));
  }
}
