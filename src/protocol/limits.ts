/** Size limits of the wire protocol and the log. */
import { PARTS_PER_SUBMIT_MAX } from '../core/cell/spec/limits.ts';

/** Maximum size of the encoded command in one log entry. A larger Submit is split into parts. */
export const ENTRY_DATA_BYTES_MAX = 256 * 1024;
/** Maximum size of an encoded RunSpec, across all its parts. */
export const SPEC_BYTES_MAX = 64 * 1024 * 1024;
/**
 * If an encoded RunSpec is larger than this, the leader does not decode it before proposing it. It
 * is split into parts instead, and applied in slices.
 */
export const SUBMIT_WHOLE_BYTES_MAX = 32 * 1024;
/** The payload size of one SubmitPart. */
export const SUBMIT_PART_BYTES = 192 * 1024;
/**
 * Size of a run, including all commands and values; checked by `pipeline validate`. @limit pipeline
 */
export const RUN_BYTES_MAX = PARTS_PER_SUBMIT_MAX * SUBMIT_PART_BYTES;
/** Maximum size of one message on a channel, before framing. */
export const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum size of a message on the work channel that is sent in parts. */
export const LARGE_MESSAGE_BYTES_MAX = 64 * 1024 * 1024;
/** Size of one snapshot chunk on the bulk channel. */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;
/** Maximum size of a whole snapshot. */
export const SNAPSHOT_BYTES_MAX = 1024 * 1024 * 1024;
/**
 * Maximum number of node conditions in one beacon, including those that a leader reports about
 * other nodes.
 */
export const BEACON_CONDITIONS_MAX = 8;
/** Maximum number of merges reported in one beacon. */
export const BEACON_MERGES_MAX = 2;
/**
 * Maximum number of a cell's former IDs in a beacon. If there are more, only the newest are sent.
 */
export const BEACON_FORMER_CELLS_MAX = 4;
/** Maximum size of a gossiped beacon. */
export const BEACON_BYTES_MAX = 8 * 1024;
/** The maximum number of beacons in one `rosterReply`. */
export const ROSTER_PAGE_MAX = 100;
/** Maximum length of IDs, names, keys and labels. */
export const NAME_LENGTH_MAX = 256;
/** Maximum length of free text in messages, such as reasons, notes and errors. */
export const TEXT_LENGTH_MAX = 4096;
/** Maximum encoded size of a `run:` command, an environment variable value or an output value. */
export const VALUE_BYTES_MAX = 128 * 1024;
export const MODULES_MAX = 100_000;
/** Maximum number of items in a list within a message, such as claims, results, fences or peers. */
export const LIST_LENGTH_MAX = 100_000;
/** Maximum nesting depth of JSON values. */
export const JSON_DEPTH_MAX = 32;
/**
 * Size of a chunk, the unit in which blobs are verified, stored and fetched. It is part of every
 * manifest and must never change.
 */
export const BLOB_CHUNK_BYTES = 4 * 1024 * 1024;
/** Size of one file. @limit files At this size, its manifest still fits into one message. */
export const BLOB_BYTES_MAX = 102_400 * BLOB_CHUNK_BYTES;
/**
 * Maximum number of blob bytes in one message. Chunks are sent in pieces of this size, so that one
 * transfer cannot starve other blobs and peers.
 */
export const BLOB_PIECE_BYTES = 256 * 1024;
/** Maximum number of small blobs requested in one pack. */
export const PACK_BLOBS_MAX = 256;
/** The maximum number of blobs in a `push` message. */
export const PUSH_BLOBS_MAX = 64;
/** Number of IDs and names whose encodings are cached, because they recur in every message. */
export const NAME_CACHE_SIZE = 1024;
/** Size of the buffer that small outgoing messages share until they are sent. */
export const SLAB_BYTES = 32 * 1024;
/** Length of a file path in an output. @limit files */
export const PATH_LENGTH_MAX = 1024;
/**
 * Maximum size of an encoded file list, which is read whole. It allows 100,000 files with paths of
 * about 500 characters.
 */
export const TREE_BYTES_MAX = 64 * 1024 * 1024;
/** Caches on one node. @limit files The oldest are evicted first. */
export const CACHES_MAX = 1_000;
/**
 * Maximum number of tombstones for deleted cache keys. They prevent a node that was offline from
 * restoring the caches.
 */
export const REMOVED_MAX = 1_000;
/** Maximum length of a cache's description, in characters. */
export const CACHE_DESCRIPTION_LENGTH_MAX = 200;
/** Maximum number of cache keys in one message. */
export const CACHE_KEYS_PER_MESSAGE_MAX = 100;
/** Maximum number of blobs in one inventory request. */
export const INVENTORY_BLOBS_MAX = 256;
/** Maximum length of a container image's name in a message. */
export const IMAGE_NAME_LENGTH_MAX = 1024;
/** Maximum number of layers in an image. Docker allows 125, and podman 500. */
export const IMAGE_LAYERS_MAX = 512;
/** Maximum length of a container engine's error in a message. */
export const IMAGE_ERROR_LENGTH_MAX = 1000;

/** The maximum number of offline nodes in a keepalive reply. */
export const OFFLINE_NODES_SENT_MAX = 16;
/** The maximum number of groups of files in one node's report of its disk usage. */
export const HOLDINGS_MAX = 200;
