/**
 * Reads blobs from other nodes without storing them, for a node whose disk is full. It requests and
 * verifies one chunk at a time, and keeps the last few in memory.
 */
import { concatBytes, equalBytes } from '../../../core/lib/bytes.ts';
import { trimOldest } from '../../../core/lib/collections/trim-oldest.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { Timer } from '../../../ports/clock.ts';
import type { BlobMessage } from '../../../protocol/blobs/blob-codec.ts';
import {
  chunkDigest,
  layoutOfManifest,
  layoutOfRaw,
  manifestBytesMax,
  type BlobLayout,
} from '../../../protocol/blobs/blob-manifest.ts';
import { readCid } from '../../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES, TREE_BYTES_MAX } from '../../../protocol/limits.ts';
import type { NodeContext } from '../../context.ts';
import { wait, type Flow } from '../../flow.ts';
import {
  FIND_TIMEOUT_MS,
  HOLDER_BACKOFF_MS,
  REMOTE_ATTEMPTS_MAX,
  REMOTE_CHUNKS_MAX,
  REMOTE_HOLDERS_MAX,
  REMOTE_RECENT_MS,
} from '../limits.ts';
import type { ChunkRequestFailure, ChunkRequests, ChunkResponse } from './chunk-requests.ts';
import { HolderSearch } from './holder-search.ts';

/** The number of the chunk that stands for the manifest in a request. */
const MANIFEST = -1;
const SEARCH_EVERY_MS = 250;

export interface RemoteBlobsInit {
  readonly context: NodeContext;
  readonly asks: Pick<ChunkRequests, 'ask'>;
  readonly send: (to: NodeId, message: BlobMessage) => boolean;
}

interface Holder {
  readonly node: NodeId;
  /** The size of the blob, as the node has reported it. */
  readonly size: number;
}

export class RemoteBlobs {
  readonly #init: RemoteBlobsInit;
  /** The node that has last served each blob. */
  readonly #holders = new Map<Cid, Holder>();
  /** Verified chunks and manifests, because a log or a segment is read in many small ranges. */
  readonly #chunks = new Map<string, Uint8Array>();
  readonly #searches = new Map<Cid, Set<(holder: Holder) => void>>();

  constructor(init: RemoteBlobsInit) {
    this.#init = init;
  }

  /** Whether the blob has just been read in this way, so that storing it would fail again. */
  isRecent(cid: Cid): boolean {
    return this.#holders.has(cid);
  }

  had(node: NodeId, { cid, size, chunks }: Extract<BlobMessage, { type: 'have' }>): void {
    if (chunks !== null) return;
    for (const onHolder of Array.from(this.#searches.get(cid) ?? [])) onHolder({ node, size });
  }

  /** Returns the verified size and digests of a blob. */
  *layoutOf(cid: Cid): Flow<BlobLayout | SkeinError> {
    const { kind, digest } = readCid(cid)!;
    const bytes = yield* this.#chunk(cid, kind === 'raw' ? 0 : MANIFEST, digest);
    if (bytes instanceof Error) return bytes;
    try {
      return kind === 'raw' ? layoutOfRaw(cid, bytes.byteLength) : layoutOfManifest(cid, bytes);
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      return error;
    }
  }

  /** Reads `length` bytes at `offset`, or fewer at the end of the blob. */
  *read(layout: BlobLayout, offset: number, length: number): Flow<Uint8Array | SkeinError> {
    const end = Math.min(offset + length, layout.size);
    const parts: Uint8Array[] = [];
    for (let at = offset; at < end;) {
      const chunk = Math.floor(at / BLOB_CHUNK_BYTES);
      const bytes = yield* this.#chunk(layout.cid, chunk, chunkDigest(layout, chunk));
      if (bytes instanceof Error) return bytes;
      const start = chunk * BLOB_CHUNK_BYTES;
      parts.push(bytes.subarray(at - start, end - start));
      at = start + BLOB_CHUNK_BYTES;
    }
    return concatBytes(parts);
  }

  /** Reads a blob that fits into memory, such as a file list or a pack of results. */
  *readWhole(cid: Cid): Flow<Uint8Array | SkeinError> {
    const layout = yield* this.layoutOf(cid);
    if (layout instanceof Error) return layout;
    if (layout.size <= TREE_BYTES_MAX) return yield* this.read(layout, 0, layout.size);
    const message = `${cid} is too large to be read at once: ${layout.size} bytes, and the limit is ${TREE_BYTES_MAX}`;
    return new SkeinError('BLOB_INVALID', message, { cid });
  }

  *#chunk(cid: Cid, chunk: number, digest: Uint8Array): Flow<Uint8Array | SkeinError> {
    const key = `${cid} ${chunk}`;
    const known = this.#chunks.get(key);
    if (known !== undefined) return known;
    const { context, send } = this.#init;
    const unfit = new Set<NodeId>();
    let holder = this.#holders.get(cid);
    for (let attempt = 0; attempt < REMOTE_ATTEMPTS_MAX; attempt++) {
      holder ??= yield* wait<Holder | undefined>((done) => this.#search(cid, unfit, done));
      if (holder === undefined) break;
      const answer = yield* this.#request(holder, cid, chunk);
      if (typeof answer !== 'string' && equalBytes(answer.digest, digest)) {
        this.#remember(cid, holder, key, answer.bytes);
        return answer.bytes;
      }
      const isCorrupt = typeof answer !== 'string' || answer === 'damaged';
      if (isCorrupt) send(holder.node, { type: 'doubt', cid, chunk: Math.max(0, chunk) });
      if (isCorrupt || answer === 'gone') unfit.add(holder.node);
      else yield* wait((done) => context.after(HOLDER_BACKOFF_MS, done));
      holder = undefined;
    }
    return new SkeinError('BLOB_NOT_FOUND', `no reachable node has sent blob ${cid}`, { cid });
  }

  #request(
    { node, size }: Holder,
    cid: Cid,
    chunk: number,
  ): Flow<ChunkResponse | ChunkRequestFailure> {
    const bytesMax = chunk === MANIFEST ? manifestBytesMax(size) : Math.min(size, BLOB_CHUNK_BYTES);
    return wait((done) =>
      this.#init.asks.ask({ cid, node, chunk, bytesMax, isUnstored: true, done }),
    );
  }

  /** Finds a node that has the whole blob. */
  #search(cid: Cid, unfit: ReadonlySet<NodeId>, done: (holder: Holder | undefined) => void): void {
    const { context, send } = this.#init;
    const search = new HolderSearch({ context, cid, holders: new Set(), send });
    const startedAt = context.now();
    const listeners = this.#searches.get(cid) ?? new Set();
    let timer: Timer | undefined;
    const end = (holder?: Holder): void => {
      timer?.cancel();
      listeners.delete(onHolder);
      if (listeners.size === 0) this.#searches.delete(cid);
      done(holder);
    };
    const onHolder = (holder: Holder): void => {
      if (!unfit.has(holder.node)) end(holder);
    };
    const ask = (): void => {
      const searchedMs = context.now() - startedAt;
      if (searchedMs >= FIND_TIMEOUT_MS && !search.isDialling) return end();
      timer = context.after(SEARCH_EVERY_MS, ask);
      search.widen(searchedMs);
      search.ask(context.now(), (peer) => !unfit.has(peer));
    };
    this.#searches.set(cid, listeners.add(onHolder));
    ask();
  }

  #remember(cid: Cid, holder: Holder, key: string, bytes: Uint8Array): void {
    if (this.#holders.size === 0)
      this.#init.context.after(REMOTE_RECENT_MS, () => {
        this.#holders.clear();
        this.#chunks.clear();
      });
    trimOldest(this.#holders.set(cid, holder), REMOTE_HOLDERS_MAX);
    trimOldest(this.#chunks.set(key, bytes), REMOTE_CHUNKS_MAX);
  }
}
