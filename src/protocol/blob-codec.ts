/** What nodes say to each other about blobs, on a channel of its own so that heartbeats never wait behind it. */
import { CACHE_KEY_LENGTH_MAX, HOLDERS_MAX } from '../core/cell/spec/limits.ts';
import type { Cid, NodeId } from '../core/lib/ids.ts';
import { wholeOf } from '../records/positional.ts';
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
  ABOUT_LENGTH_MAX,
  BLOB_BYTES_MAX,
  BLOB_CHUNK_BYTES,
  BLOB_PIECE_BYTES,
  CACHES_MAX,
  INVENTORY_BLOBS_MAX,
  KEYS_ASKED_MAX,
  NAME_LENGTH_MAX,
  PACK_ASKED_MAX,
  REMOVED_MAX,
} from './limits.ts';
import { decodePiece, encodePiece, isPiece, type Piece } from './piece-codec.ts';
import { decodeMessage, encodeWire, invalid } from './reader.ts';
import { byHand, messageCodecOf } from './record-codec.ts';

const count = whole(0, Number.MAX_SAFE_INTEGER);

const cid = byHand<Cid>(
  (name) => name,
  (reader) => {
    const name = reader.string();
    const read = readCid(name);
    if (read === undefined) throw invalid(`${JSON.stringify(name)} is not a valid CID`);
    return read.cid;
  },
);

/** A bit for each chunk that is here, lowest bit first; null = all of them. */
const chunks = byHand<Uint8Array | null>(
  (bits) => bits,
  (reader) => reader.bytesOrNull(BLOB_BYTES_MAX / BLOB_CHUNK_BYTES / 8),
);

const piece = byHand<Uint8Array>(
  (bytes) => bytes,
  (reader) => reader.bytes(BLOB_PIECE_BYTES),
);

const cacheKey = text(CACHE_KEY_LENGTH_MAX);
const cacheKeys = values(cacheKey, KEYS_ASKED_MAX);
const cacheScope = text(32);
/** As `CacheEntry` in `runtime/caches`. */
const cache = struct({
  key: cacheKey,
  scope: cacheScope,
  about: text(ABOUT_LENGTH_MAX),
  cid,
  size: whole(0, BLOB_BYTES_MAX),
  ageMs: count,
});

/** The first level that knows `inventory`, its reply, and the field `repair`. */
export const INVENTORY_LEVEL = 5;

/** The blob is read for a repair, which does not count as a use of it. */
const repair = added(INVENTORY_LEVEL, flag);

/** All that travel as CBOR. A new one goes to the end, and only to nodes whose level knows it. */
const listed = union({
  /** Who has it? Whoever asks wants it, and tells those that answered what it has itself from then on. */
  find: struct({ cid }),
  have: struct({ cid, size: whole(0, BLOB_BYTES_MAX), chunks }),
  haveNot: struct({ cid }),
  /** One more chunk is here: to those that asked before. */
  gained: struct({ cid, chunk: count }),
  /** `chunk` -1 = the manifest. Answered by pieces in order, or by `refuse`. `zstd`: they may be compressed. */
  want: struct({ id: count, cid, chunk: whole(-1, Number.MAX_SAFE_INTEGER), zstd: flag, repair }),
  /** `gone`: not here (any more). `busy`: later. */
  refuse: struct({ id: count, reason: choice('gone', 'busy') }),
  stop: struct({ id: count }),
  /** A chunk that came from there does not fit its digest: the holder should look at its copy. */
  doubt: struct({ cid, chunk: count }),
  /** Keep a copy; asked again until it is answered. */
  keep: struct({
    cid,
    /** And of the files that it lists. */
    tree: flag,
    /** Do not trust the own disk. */
    check: flag,
    /** Somebody waits for it. */
    urgent: flag,
    /** A hint. */
    holders: values(text<NodeId>(NAME_LENGTH_MAX), HOLDERS_MAX),
  }),
  /** This one is on its way here from somebody who has all: to those that asked before, so that they ask for others. */
  taking: struct({ cid, chunk: count }),
  /** What has this execution printed from `offset` on? `wait`: if it is nothing, a few seconds for more. Answered by one `logPiece`. */
  readLog: struct({ id: count, fence: count, offset: count, wait: flag }),
  /** `over`: it is not executed here (any more). A later offset than asked: what lay between is not kept. */
  logPiece: struct({ id: count, over: flag, offset: count, bytes: piece }),
  kept: struct({
    cid,
    /** `tree`, `check`: as it was asked. */
    tree: flag,
    check: flag,
    /** `whole`: here and synced, with all that it lists. `coming`: being fetched. `full`: no room. `missing`: nobody was found who has it. */
    state: choice('whole', 'coming', 'full', 'missing'),
    /** How far it has come. */
    bytesHere: count,
  }),
  /** Small blobs of one chunk each, all in one answer: a pack (pack-codec.ts) of the first of them, as many as it takes. Answered as `want` is. */
  wantPack: struct({ id: count, cids: values(cid, PACK_ASKED_MAX), zstd: flag, repair }),
  /** Which caches are there whose keys begin with one of these? `scope` '' = of any. From here on only to level 3. */
  findCaches: struct({ id: count, scope: cacheScope, keys: cacheKeys }),
  /** What was kept under these keys is not wanted any more. */
  dropCaches: struct({ id: count, keys: cacheKeys }),
  /** The answer to both: those that are there, or were. `removed`: keys that somebody did not want so long ago. */
  caches: struct({
    id: count,
    /** Of the node. */
    name: text(NAME_LENGTH_MAX),
    entries: list(cache, CACHES_MAX),
    removed: list(struct({ key: cacheKey, ageMs: count }), REMOVED_MAX),
  }),
  /** Asks which of these blobs the node has. It is repeated until a reply says `done`. */
  inventory: struct({
    id: count,
    /** `size` and `ageMs`, the time since the blob's run ended, are only used for fetching. */
    blobs: list(struct({ cid, tree: flag, size: count, ageMs: count }), INVENTORY_BLOBS_MAX),
    /** A node that has the blobs, if missing ones are to be fetched first; otherwise ''. */
    source: text<NodeId | ''>(NAME_LENGTH_MAX),
  }),
  inventoryReply: struct({
    id: count,
    done: flag,
    /** Changes for as long as the work advances. */
    progress: count,
    /** Positions of the blobs that are durable on the node, with all files that they list. */
    has: values(count, INVENTORY_BLOBS_MAX),
    /** How much the node can store without evicting anything. */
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
  const message = wholeOf(codec, decodeMessage(bytes));
  if (message.type === 'wantPack' && message.cids.length === 0)
    throw invalid('the pack request lists no blobs');
  return message;
}
