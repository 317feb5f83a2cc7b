/**
 * Messages for blob transfer. They use their own channel so that heartbeats never queue behind
 * them.
 */
import { CACHE_KEY_LENGTH_MAX, HOLDERS_MAX, STRIPES } from '../../core/cell/spec/limits.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { LOG_INDEX_PIECE_LENGTH } from '../../core/lib/log-index.ts';
import { holdReasons } from '../../records/disk-usage.ts';
import { readEntireList } from '../../records/positional.ts';
import {
  choice,
  flag,
  list,
  struct,
  text,
  union,
  values,
  whole,
  type Infer,
  trailing,
} from '../../records/shape.ts';
import { SERVICE_NAME_LENGTH_MAX } from '../../records/limits.ts';
import { readCid } from './cid.ts';
import {
  CACHE_DESCRIPTION_LENGTH_MAX,
  BLOB_BYTES_MAX,
  BLOB_CHUNK_BYTES,
  BLOB_PIECE_BYTES,
  CACHES_MAX,
  HOLDINGS_MAX,
  IMAGE_ERROR_LENGTH_MAX,
  IMAGE_LAYERS_MAX,
  IMAGE_NAME_LENGTH_MAX,
  INVENTORY_BLOBS_MAX,
  CACHE_KEYS_PER_MESSAGE_MAX,
  NAME_LENGTH_MAX,
  PACK_BLOBS_MAX,
  PUSH_BLOBS_MAX,
  REMOVED_MAX,
  TEXT_LENGTH_MAX,
} from '../limits.ts';
import { decodePiece, encodePiece, isPiece, type Piece } from './piece-codec.ts';
import { encodeWire } from '../encoding/message-bytes.ts';
import { decodeMessage, invalid } from '../encoding/reader.ts';
import { customCodec, messageCodecOf } from '../record-codec.ts';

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

const imageName = text(IMAGE_NAME_LENGTH_MAX);
/** The digest of an image's configuration (its ID) or of one of its layers. */
const digest = text(NAME_LENGTH_MAX);

/**
 * Set if the blob is being fetched to restore a missing replica. Such a read does not mark the blob
 * as recently used.
 */
const repair = trailing(flag);

/** See `runtime/blobs/transfer/urgency.ts`. A request without it counts as `waited`. */
const urgency = choice('waited', 'ahead', 'background');

/** Narrows a file list to the files of one stripe (`core/plan/spread/stripes.ts`). */
const stripe = trailing(whole(0, STRIPES - 1));

/** The files that a node holds for one reason and one run. Without a run, `runId` is ''. */
const holding = struct({
  reason: choice(...holdReasons),
  runId: text(NAME_LENGTH_MAX),
  name: text(NAME_LENGTH_MAX),
  bytes: count,
  /** The time until the last of the files expires, or 0 if that depends on something else. */
  leftMs: count,
});

/**
 * All blob messages encoded as CBOR. Add new messages at the end, and send them only to nodes whose
 * level supports them.
 */
export const listedBlobMessage = union({
  /**
   * Asks whether the recipient has a blob that the sender is fetching. As the sender receives
   * chunks, it announces them to the nodes that replied.
   */
  find: struct({ cid }),
  have: struct({ cid, size: whole(0, BLOB_BYTES_MAX), chunks }),
  haveNot: struct({ cid }),
  /**
   * Announces a newly received chunk to the nodes that are looking for this blob (those that sent
   * `find`).
   */
  gained: struct({ cid, chunk: count }),
  /**
   * Requests a chunk, or the manifest if `chunk` is -1. The reply is a sequence of pieces or
   * `refuse`. With `zstd`, the pieces may be compressed.
   */
  want: struct({
    id: count,
    cid,
    chunk: whole(-1, Number.MAX_SAFE_INTEGER - 1),
    zstd: flag,
    repair,
    urgency: trailing(urgency),
  }),
  /** Rejects a request. `gone`: the node does not have the blob. `busy`: retry later. */
  refuse: struct({ id: count, reason: choice('gone', 'busy') }),
  stop: struct({ id: count }),
  /**
   * Reports that a chunk from the recipient did not match its digest, so the recipient should
   * verify its copy.
   */
  doubt: struct({ cid, chunk: count }),
  /**
   * Asks the recipient to store a replica of a blob. The sender repeats the request until it
   * receives a `kept` reply.
   */
  keep: struct({
    cid,
    /** Whether the blob is a file list whose files must be replicated too. */
    tree: flag,
    /** Whether the recipient must verify an existing copy instead of trusting its disk. */
    check: flag,
    /** Whether other work is blocked on this replica. */
    urgent: flag,
    /** A hint of which nodes have the blob. */
    holders: values(text<NodeId>(NAME_LENGTH_MAX), HOLDERS_MAX),
  }),
  /**
   * Announces that the sender is already fetching this chunk from a node that has the whole blob.
   * Other nodes that are fetching the blob then request different chunks.
   */
  taking: struct({ cid, chunk: count }),
  /**
   * Requests an execution's output from `offset` on. With `wait`, the recipient waits a few seconds
   * if there is no new output. The reply is one `logPiece`.
   */
  readLog: struct({
    id: count,
    fence: count,
    offset: count,
    wait: flag,
    /** Also requests the log's index, from this character on. */
    indexFrom: trailing(count),
    /** Selects the log of this service instead of the module's. */
    service: trailing(text(SERVICE_NAME_LENGTH_MAX)),
  }),
  /**
   * The reply to `readLog`. `over` means that the execution is not running on the replying node. If
   * `offset` is greater than requested, the output in between was discarded.
   */
  logPiece: struct({
    id: count,
    over: flag,
    offset: count,
    bytes: piece,
    /** The requested part of the index. It covers all of `bytes`. */
    index: trailing(text(LOG_INDEX_PIECE_LENGTH)),
  }),
  kept: struct({
    cid,
    /** `tree` and `check` are copied from the `keep` request that this message answers. */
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
   * Requests several small single-chunk blobs in one message. The reply is a pack (pack-codec.ts)
   * with as many of them as fit, in order. The pack is sent as a sequence of `piece` messages.
   */
  wantPack: struct({
    id: count,
    cids: values(cid, PACK_BLOBS_MAX),
    zstd: flag,
    repair,
    urgency: trailing(urgency),
  }),
  /**
   * Requests the caches whose keys start with one of `keys`. An empty `scope` matches any scope.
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
  /**
   * Asks which of these blobs the recipient has. The sender repeats the request until an
   * `inventoryReply` has `done` set.
   */
  inventory: struct({
    id: count,
    /**
     * The blobs to check. `ageMs` is the time since a blob's run ended. `size` and `ageMs` matter
     * only if the recipient is to fetch missing blobs.
     */
    blobs: list(
      struct({ cid, tree: flag, size: count, ageMs: count, stripe }),
      INVENTORY_BLOBS_MAX,
    ),
    /**
     * The first node to try when fetching missing blobs. If it is '', the recipient fetches
     * nothing.
     */
    source: text<NodeId | ''>(NAME_LENGTH_MAX),
    /** Set if a live run needs the blobs. They are fetched as for `keep`, not slowly as a repair. */
    live: trailing(flag),
  }),
  inventoryReply: struct({
    id: count,
    done: flag,
    /** A counter that changes while the inventory is making progress. */
    progress: count,
    /**
     * Indexes into the request's `blobs` of those that the node has stored durably. A file list
     * counts only if all its files are stored too.
     */
    has: values(count, INVENTORY_BLOBS_MAX),
    /** How many more bytes the node can store without evicting anything. */
    spareBytes: count,
    retentionMs: count,
  }),
  /**
   * Asks which image has this name on the recipient, and whether it has `image` (unless that is
   * ''). The reply is `imageReport`. Requests about images are repeated until they are answered.
   */
  findImage: struct({
    id: count,
    name: imageName,
    image: digest,
    /** The sender's architecture, which chooses among the platforms of an image. */
    architecture: trailing(text(NAME_LENGTH_MAX)),
  }),
  /** Asks the recipient to pull an image from its registry. The reply is `imageDone`. */
  pullImage: struct({ id: count, name: imageName }),
  /** Asks the recipient to store these parts of an image as blobs. The reply is `imageDone`. */
  saveImage: struct({ id: count, image: digest, digests: values(digest, IMAGE_LAYERS_MAX + 1) }),
  /** Confirms that a repeated request is still in progress. */
  imagePending: struct({ id: count }),
  imageReport: struct({
    id: count,
    /** Why the engine did not answer, or ''. The image is then the last one that it reported. */
    error: text(IMAGE_ERROR_LENGTH_MAX),
    nodeArchitecture: text(NAME_LENGTH_MAX),
    /** The image that has the name, or ''. */
    image: digest,
    architecture: text(NAME_LENGTH_MAX),
    /** The time since that image was built or tagged. */
    ageMs: count,
    /** Whether the node has the requested image, whose layers then follow. */
    hasWanted: flag,
    layers: values(digest, IMAGE_LAYERS_MAX),
    /** The `ImageFailure` type of `error`, or '' if there is no error. */
    errorType: trailing(text(NAME_LENGTH_MAX)),
    /** `StoredImage.registryDigest` of the requested image. */
    registryDigest: trailing(digest),
    /** How much more recently than `ageMs` says the image may have been tagged. */
    ageDoubtMs: trailing(count),
  }),
  imageDone: struct({
    id: count,
    error: text(IMAGE_ERROR_LENGTH_MAX),
    parts: list(struct({ digest, cid, size: whole(0, BLOB_BYTES_MAX) }), IMAGE_LAYERS_MAX + 1),
  }),
  /**
   * Stands for an urgent `keep` of each of `refs`, and carries small blobs that the recipient would
   * otherwise fetch.
   */
  push: struct({
    refs: list(struct({ cid, tree: flag }), PUSH_BLOBS_MAX),
    holders: values(text<NodeId>(NAME_LENGTH_MAX), HOLDERS_MAX),
    blobs: list(struct({ cid, bytes: piece }), PUSH_BLOBS_MAX),
  }),
  /**
   * Asks about files on one of the recipient's shares, and is repeated until it is answered. The
   * question and the answer are blobs.
   */
  askShare: struct({ id: count, question: cid }),
  sharePending: struct({ id: count }),
  shareAnswer: struct({ id: count, answer: cid }),
  shareFailed: struct({ id: count, error: text(TEXT_LENGTH_MAX) }),
  /**
   * Asks what takes the recipient's disk space, and is repeated until it is answered. With `sweep`,
   * the recipient first removes its expired blobs.
   */
  askDisk: struct({ id: count, sweep: flag }),
  diskPending: struct({ id: count }),
  diskReport: struct({
    id: count,
    error: text(TEXT_LENGTH_MAX),
    freedBytes: count,
    holdings: list(holding, HOLDINGS_MAX),
    /** Where the directories of `--keep-failed` are, or '' if there are none. */
    keptPath: text(TEXT_LENGTH_MAX),
  }),
  /** Raises the urgency of an open `want` or `wantPack`. */
  hurry: struct({ id: count, urgency }),
  /** Reports how much has arrived from the recipient in the last `ms`, to measure its uplink. */
  receipt: struct({ bytes: whole(0, 2 ** 32), ms: whole(1, Number.MAX_SAFE_INTEGER) }),
});

export type BlobMessage = Infer<typeof listedBlobMessage> | Piece;
export type CacheMessage = Extract<
  BlobMessage,
  { readonly type: 'findCaches' | 'dropCaches' | 'caches' }
>;
export type ImageRequest = Extract<
  BlobMessage,
  { readonly type: 'findImage' | 'pullImage' | 'saveImage' }
>;
export type ImageReply = Extract<
  BlobMessage,
  { readonly type: 'imagePending' | 'imageReport' | 'imageDone' }
>;
export type ShareMessage = Extract<
  BlobMessage,
  { readonly type: 'askShare' | 'sharePending' | 'shareAnswer' | 'shareFailed' }
>;
export type DiskMessage = Extract<
  BlobMessage,
  { readonly type: 'askDisk' | 'diskPending' | 'diskReport' }
>;
export type DiskReport = Extract<BlobMessage, { readonly type: 'diskReport' }>;
export type Holding = Infer<typeof holding>;
/** The messages that are about blobs themselves. */
export type TransferMessage = Exclude<
  BlobMessage,
  | { type: 'readLog' | 'logPiece' }
  | CacheMessage
  | DiskMessage
  | ShareMessage
  | ImageRequest
  | ImageReply
>;
export type KeptState = Extract<BlobMessage, { type: 'kept' }>['state'];

const codec = messageCodecOf(listedBlobMessage);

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
