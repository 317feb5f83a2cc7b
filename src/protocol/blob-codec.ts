/**
 * Messages for blob transfer. They use their own channel so that heartbeats never queue behind
 * them.
 */
import { CACHE_KEY_LENGTH_MAX, HOLDERS_MAX } from '../core/cell/spec/limits.ts';
import type { Cid, NodeId } from '../core/lib/ids.ts';
import { readEntireList } from '../records/positional.ts';
import {
  added,
  choice,
  flag,
  list,
  struct,
  text,
  union,
  values,
  whole,
  type Infer,
} from '../records/shape.ts';
import { readCid } from './cid.ts';
import {
  CACHE_DESCRIPTION_LENGTH_MAX,
  BLOB_BYTES_MAX,
  BLOB_CHUNK_BYTES,
  BLOB_PIECE_BYTES,
  CACHES_MAX,
  INVENTORY_BLOBS_MAX,
  CACHE_KEYS_PER_MESSAGE_MAX,
  NAME_LENGTH_MAX,
  PACK_BLOBS_MAX,
  REMOVED_MAX,
} from './limits.ts';
import { decodePiece, encodePiece, isPiece, type Piece } from './piece-codec.ts';
import { decodeMessage, encodeWire, invalid } from './reader.ts';
import { customCodec, messageCodecOf } from './record-codec.ts';

const count = whole(0, Number.MAX_SAFE_INTEGER);

const cid = customCodec<Cid>(
  (name) => name,
  (reader) => {
    const name = reader.string();
    const read = readCid(name);
    if (read === undefined) throw invalid(`${JSON.stringify(name)} is not a valid CID`);
    return read.cid;
  },
);

/** A bitmap of the chunks that the node has, lowest bit first. Null means all chunks. */
const chunks = customCodec<Uint8Array | null>(
  (bits) => bits,
  (reader) => reader.bytesOrNull(BLOB_BYTES_MAX / BLOB_CHUNK_BYTES / 8),
);

const piece = customCodec<Uint8Array>(
  (bytes) => bytes,
  (reader) => reader.bytes(BLOB_PIECE_BYTES),
);

const cacheKey = text(CACHE_KEY_LENGTH_MAX);
const cacheKeys = values(cacheKey, CACHE_KEYS_PER_MESSAGE_MAX);
const cacheScope = text(32);
/** The wire form of `CacheEntry` in `runtime/caches`. */
const cache = struct({
  key: cacheKey,
  scope: cacheScope,
  about: text(CACHE_DESCRIPTION_LENGTH_MAX),
  cid,
  size: whole(0, BLOB_BYTES_MAX),
  ageMs: count,
});

/** The first protocol level that supports `inventory`, its reply and the `repair` field. */
export const INVENTORY_LEVEL = 5;

/** The blob is read for a repair, which does not count as a use of it. */
const repair = added(INVENTORY_LEVEL, flag);

/**
 * All blob messages encoded as CBOR. Add new messages at the end, and send them only to nodes whose
 * level supports them.
 */
const listed = union({
  /**
   * Queries whether the recipient has a blob. The sender is fetching it and will notify the nodes
   * that reply of the chunks that it gains.
   */
  find: struct({ cid }),
  have: struct({ cid, size: whole(0, BLOB_BYTES_MAX), chunks }),
  haveNot: struct({ cid }),
  /** Notifies nodes that sent `find` that the sender has one more chunk. */
  gained: struct({ cid, chunk: count }),
  /**
   * Requests a chunk, or the manifest if `chunk` is -1. The reply is a sequence of pieces or
   * `refuse`. With `zstd`, the pieces may be compressed.
   */
  want: struct({ id: count, cid, chunk: whole(-1, Number.MAX_SAFE_INTEGER), zstd: flag, repair }),
  /** Rejects a request. `gone`: the node does not have the blob. `busy`: retry later. */
  refuse: struct({ id: count, reason: choice('gone', 'busy') }),
  stop: struct({ id: count }),
  /**
   * Reports that a chunk from the recipient did not match its digest, so the recipient should
   * verify its copy.
   */
  doubt: struct({ cid, chunk: count }),
  /** Requests that the recipient store a replica. It is repeated until answered with `kept`. */
  keep: struct({
    cid,
    /** Whether to also replicate the files that this blob lists. */
    tree: flag,
    /** Whether the recipient must verify an existing copy instead of trusting its disk. */
    check: flag,
    /** Whether other work is blocked on this replica. */
    urgent: flag,
    /** A hint of which nodes have the blob. */
    holders: values(text<NodeId>(NAME_LENGTH_MAX), HOLDERS_MAX),
  }),
  /**
   * Notifies nodes that sent `find` that the sender is fetching this chunk from a node with the
   * whole blob, so that they request other chunks.
   */
  taking: struct({ cid, chunk: count }),
  /**
   * Requests an execution's output from `offset` on. With `wait`, the recipient waits a few seconds
   * if there is no new output. The reply is one `logPiece`.
   */
  readLog: struct({ id: count, fence: count, offset: count, wait: flag }),
  /**
   * The reply to `readLog`. `over` means that the execution is not running on this node. If
   * `offset` is greater than requested, the output in between was discarded.
   */
  logPiece: struct({ id: count, over: flag, offset: count, bytes: piece }),
  kept: struct({
    cid,
    /** `tree` and `check` echo the `keep` request. */
    tree: flag,
    check: flag,
    /**
     * `whole`: stored and synced, including all listed files. `coming`: being fetched. `full`: out
     * of disk space. `missing`: no node that has the blob was found.
     */
    state: choice('whole', 'coming', 'full', 'missing'),
    /** Number of bytes fetched so far. */
    bytesHere: count,
  }),
  /**
   * Requests several small single-chunk blobs at once. The reply is a pack (pack-codec.ts) with as
   * many of them as fit, in order, sent in pieces as for `want`.
   */
  wantPack: struct({ id: count, cids: values(cid, PACK_BLOBS_MAX), zstd: flag, repair }),
  /**
   * Requests the caches whose keys start with one of `keys`. An empty `scope` matches any scope.
   * This message and the following ones need at least level 3.
   */
  findCaches: struct({ id: count, scope: cacheScope, keys: cacheKeys }),
  /** Deletes the caches stored under these keys. */
  dropCaches: struct({ id: count, keys: cacheKeys }),
  /**
   * The reply to `findCaches` and `dropCaches`, listing the caches found or deleted. `removed`
   * lists deleted keys with the time since their deletion.
   */
  caches: struct({
    id: count,
    /** The name of the replying node. */
    name: text(NAME_LENGTH_MAX),
    entries: list(cache, CACHES_MAX),
    removed: list(struct({ key: cacheKey, ageMs: count }), REMOVED_MAX),
  }),
  /** Queries which of these blobs the node has. It is repeated until a reply has `done` set. */
  inventory: struct({
    id: count,
    /** `size` and `ageMs`, the time since the blob's run ended, are only used for fetching. */
    blobs: list(struct({ cid, tree: flag, size: count, ageMs: count }), INVENTORY_BLOBS_MAX),
    /** The node from which to fetch missing blobs first, or '' to fetch nothing. */
    source: text<NodeId | ''>(NAME_LENGTH_MAX),
  }),
  inventoryReply: struct({
    id: count,
    done: flag,
    /** A counter that changes while the inventory is making progress. */
    progress: count,
    /** Positions of the blobs that are durable on the node, including all files that they list. */
    has: values(count, INVENTORY_BLOBS_MAX),
    /** How many more bytes the node can store without evicting anything. */
    spareBytes: count,
    retentionMs: count,
  }),
});

export type BlobMessage = Infer<typeof listed> | Piece;
export type CacheMessage = Extract<
  BlobMessage,
  { readonly type: 'findCaches' | 'dropCaches' | 'caches' }
>;
export type KeptState = Extract<BlobMessage, { type: 'kept' }>['state'];

const codec = messageCodecOf(listed);

export function encodeBlob(message: BlobMessage): Uint8Array {
  return message.type === 'piece' ? encodePiece(message) : encodeWire(codec.fields(message));
}

/** @throws SkeinError FRAME_INVALID */
export function decodeBlob(bytes: Uint8Array): BlobMessage {
  if (isPiece(bytes)) return decodePiece(bytes);
  const message = readEntireList(codec, decodeMessage(bytes));
  if (message.type === 'wantPack' && message.cids.length === 0)
    throw invalid('the pack request lists no blobs');
  return message;
}
