/** Limits and timeouts for transferring, replicating and evicting blobs. */
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';

/** The maximum number of concurrent chunk requests to one holder for one blob. */
export const CHUNKS_PER_HOLDER = 2;
/**
 * How long a chunk that another peer is fetching is not requested from a node with the full blob.
 */
export const TAKEN_MS = 15_000;
/** After this many corrupt chunks, a holder is no longer used for the blob. */
export const DAMAGED_CHUNKS_MAX = 3;
/**
 * After this many consecutive failed requests (gone, busy, stalled), a holder is no longer used for
 * the blob.
 */
export const FAULTS_MAX = 8;
/** The maximum number of blobs fetched concurrently. The rest are queued. */
export const FETCHES_MAX = 64;
/** How many of the FETCHES_MAX slots are reserved for urgent fetches. */
export const FETCHES_RESERVED = 16;
/**
 * How many files of one list are queued for fetching at once. This is far more than are fetched
 * concurrently, so the queue never runs empty.
 */
export const FETCHES_QUEUED_AT_ONCE = 1024;
/**
 * How many times a blob that keeps being modified during verification is checked before the read
 * fails.
 */
export const VERIFY_ATTEMPTS_MAX = 3;
/** The maximum number of blobs queued for fetching. */
export const FETCHES_WAITING_MAX = 200_000;
/** The memory limit for chunks in transit, across all fetches. */
export const FETCH_BYTES_MAX = 16 * BLOB_CHUNK_BYTES;
/** How many chunk buffers are kept for reuse while any fetch is in progress. */
export const SPARE_CHUNKS_MAX = 8;
/**
 * If a holder sends nothing for this long, its requests are abandoned and the chunks are requested
 * elsewhere.
 */
export const RESPONSE_STALL_MS = 5000;
/**
 * A request is abandoned after this long without data, even if the holder is serving other
 * requests, because it may have been lost.
 */
export const RESPONSE_WAIT_MS_MAX = 60_000;
/** How long a stalled or busy holder receives no requests. */
export const HOLDER_BACKOFF_MS = 1000;
/** How long to wait before querying a peer again that did not respond or did not have the blob. */
export const FIND_AGAIN_MS = 2000;
/** How long only the expected holders of a blob are queried, before all peers are. */
export const HINT_MS = 200;
/** How long a fetch searches for a holder before it fails. */
export const FIND_TIMEOUT_MS = 10_000;
/** The minimum number of queued small blobs that justifies a pack. */
export const PACK_BLOBS_MIN = 8;
/** How many queued blobs are scanned to fill the next pack. */
export const PACK_SCAN_MAX = 1024;
/** The maximum size of a blob in a pack. Larger blobs are fetched individually. */
export const PACK_FILE_BYTES_MAX = 128 * 1024;
/** The maximum total size of the blobs in a pack. */
export const PACK_RESPONSE_BYTES_MAX = 1024 * 1024;
/**
 * The maximum number of packs being received or stored at once, so one can be stored while the next
 * arrives.
 */
export const PACKS_MAX = 3;
/** How many of the PACKS_MAX slots are reserved for urgent fetches. */
export const PACKS_RESERVED = 1;
/** How long a peer that ignored a pack request is sent only single-blob requests. */
export const PACK_BACKOFF_MS = 60_000;
/** The maximum number of responses in progress to one peer. */
export const SERVED_PER_PEER_MAX = 256;
/** The maximum number of peers that are notified of each new chunk of one blob. */
export const INTERESTED_MAX = 64;
/** Reading for a peer pauses while this many bytes are queued for it. */
export const SEND_AHEAD_BYTES = 4 * 1024 * 1024;
/**
 * The send queue limit while the speed of the link to a peer is unknown. Nothing is compressed
 * until the speed is known.
 */
export const SEND_AHEAD_UNKNOWN_BYTES = 1024 * 1024;
/**
 * The maximum number of small blobs read concurrently for one peer. Together they fill at most one
 * piece.
 */
export const READ_TOGETHER_MAX = 64;
/** How often a full send queue is polled. */
export const SEND_AGAIN_MS = 5;
/**
 * A link's speed is measured only while at least this much is queued, because a shorter queue could
 * drain between samples.
 */
export const LINK_BACKLOG_BYTES_MIN = 256 * 1024;
/** The minimum duration of a link speed sample. */
export const LINK_SAMPLE_MS = 50;
/** The minimum number of bytes in a link speed sample. */
export const LINK_SAMPLE_BYTES = 256 * 1024;
/** How long a link speed measurement stays valid. */
export const LINK_RATE_TTL_MS = 30_000;
/** The fixed cost of compressing a piece on an idle node. */
export const COMPRESS_CALL_MS = 0.15;
/** The expected compression throughput, excluding the fixed cost. */
export const COMPRESS_BYTES_PER_MS = 200_000;
/**
 * How long a measurement of slower-than-expected compression stays valid. After that, compression
 * is tried again.
 */
export const COMPRESS_SLOWDOWN_TTL_MS = 1000;
/**
 * The maximum number of pieces compressed concurrently, across all peers. Each one occupies a
 * thread that disk I/O also needs.
 */
export const COMPRESSING_MAX = 2;
/** After an incompressible piece, this much of the response is sent uncompressed. */
export const COMPRESS_AGAIN_BYTES = 2 * 1024 * 1024;
/**
 * After this many consecutive incompressible pieces, COMPRESS_AGAIN_BYTES of the blob are sent
 * uncompressed. The amount doubles with each further failure.
 */
export const COMPRESS_FAILURES_MAX = 8;
/** The maximum number of bytes of a blob sent uncompressed before compression is tried again. */
export const COMPRESS_AGAIN_BYTES_MAX = 256 * 1024 * 1024;
/** The maximum number of blobs remembered as incompressible. */
export const INCOMPRESSIBLE_BLOBS_MAX = 1000;
/**
 * The limit for pieces awaiting decompression, across all peers. Further pieces are dropped and
 * requested again.
 */
export const PIECES_WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** The overhead counted for each queued piece, in addition to its bytes. */
export const PIECE_COST_BYTES = 256;
/** The maximum number of blobs in one `blobNeeds` query. */
export const NEEDS_PER_QUERY_MAX = 1024;
/** How often a node checks for expired blobs and for an exceeded quota. */
export const SWEEP_EVERY_MS = 10 * 60_000;
/**
 * A blob used within this time is never removed automatically, because its purpose may not be
 * recorded in the log yet.
 */
export const RECENT_MS = 10 * 60_000;
/**
 * How long blobs that predate the cell are protected from eviction, because they may belong to
 * another cell.
 */
export const LEFTOVERS_KEPT_MS = 24 * 60 * 60_000;
/**
 * The maximum interval between expiry checks of all blobs, even if none is expected to expire
 * sooner.
 */
export const EXPIRY_RECHECK_MS = 60 * 60_000;
/** How long an abandoned partial download is kept. */
export const PART_KEPT_MS = 24 * 60 * 60_000;
/** The share of the disk that blobs never use, regardless of the quota. */
export const DISK_RESERVE_SHARE = 0.05;
/** The upper bound of the disk space that DISK_RESERVE_SHARE reserves. */
export const DISK_RESERVE_BYTES_MAX = 10 * 1024 * 1024 * 1024;
/** How long a measurement of free disk space stays valid. */
export const DISK_SPACE_TTL_MS = 1000;
/**
 * After a request fails for lack of space, requests of at least that size fail immediately for this
 * long.
 */
export const DISK_FULL_BACKOFF_MS = 5000;
/** Eviction frees an extra 5% of the quota beyond what is needed, up to this many bytes. */
export const SLACK_BYTES_MAX = 1024 * 1024 * 1024;
/** The maximum number of copies that this node makes for other nodes at once. */
export const INCOMING_COPIES_MAX = 10_000;
/** The interval at which a copy request is resent. */
export const COPY_RESEND_MS = 2000;
/** A copy request fails if the node has not responded for this long. */
export const COPY_RESPONSE_MS = 5000;
/**
 * A copy request fails if the node receives no data for this long. The search for a holder alone
 * can take half of this.
 */
export const COPY_STALL_MS = 20_000;
/**
 * How long a result waits for unresponsive nodes before it is accepted with the copies that exist.
 * Also how long a run waits for cached files that no node has in full or has space for.
 */
export const COPY_WAIT_MS = 60_000;
/**
 * If replicating a result takes longer than this, the leader is notified without waiting for the
 * next keepalive, so that it can reuse the module's slots.
 */
export const COPY_REPORT_MS = 200;
/**
 * The delay before resending a result that was rejected for too few copies, when no other node is
 * available or none responded.
 */
export const COMMIT_AGAIN_MS = 2000;
/** How often the leader checks replication while any files lack copies. */
export const COPIES_TICK_MS = 200;
/** The number of modules checked per tick. The next tick continues with the rest. */
export const COPIES_SCAN_MAX = 5000;
/**
 * A leaving node repeats its request to leave. After this long without one, it is assumed to have
 * left or to be staying.
 */
export const LEAVE_REQUEST_TTL_MS = 5000;
/** The maximum number of modules whose files the leader replicates at once. */
export const COPY_REQUESTS_MAX = 64;
/**
 * The maximum number of concurrent checks that the holders of reused results still have the files.
 */
export const CONFIRMATION_REQUESTS_MAX = 64;
/** The minimum delay before the leader repeats a copy request to the same node. */
export const COPY_BACKOFF_MS = 5000;
/** How long a node without disk space is avoided as a target for copies. */
export const FULL_NODE_BACKOFF_MS = 60_000;
/** The maximum number of holder changes or lost modules in one log entry. */
export const HOLDERS_PER_ENTRY_MAX = 1000;
/**
 * Bounds for the grace period between losing the last holder of some files and declaring them lost.
 * The period equals the time it took to produce the files: a restarted node returns within seconds,
 * and waiting that long at most doubles the cost.
 */
export const LOSS_GRACE_MIN_MS = 10_000;
export const LOSS_GRACE_MAX_MS = 300_000;
/** How long a leaving node has to transfer files of which it holds the only copy. */
export const HAND_OVER_MS = 30_000;
/** Like HAND_OVER_MS, for a node that was asked to leave immediately. */
export const HAND_OVER_NOW_MS = 5000;
/**
 * The maximum number of concurrent requests for copies that the Raft log does not track: module
 * logs, checkpoints and submitted files.
 */
export const UNTRACKED_REQUESTS_MAX = 64;
/** The number of modules scanned per step for logs, checkpoints and submitted files to copy. */
export const UNTRACKED_SCAN_MAX = 5000;
/**
 * The maximum number of queued untracked copies. If the queue overflows, all modules are scanned
 * again.
 */
export const UNTRACKED_QUEUE_MAX = 10_000;
/** The delay before a failed request for an untracked copy is retried. */
export const UNTRACKED_RETRY_MS = 30_000;
/**
 * The maximum number of attempts for the same untracked copy. The count is reset when a node is
 * lost.
 */
export const UNTRACKED_ATTEMPTS_MAX = 10;
/** How long after a run finishes its logs are still replicated like those of a running one. */
export const LOGS_SETTLE_MS = 10 * 60_000;
/** Responses smaller than this are too short to measure the download rate. */
export const RATE_RESPONSE_BYTES_MIN = 256 * 1024;
/** The number of bytes in one download rate sample. */
export const RATE_SAMPLE_BYTES = 2 * BLOB_CHUNK_BYTES;
/** The weight of a new sample in the moving average of the download rate. */
export const RATE_WEIGHT = 0.3;
/** How many nodes should have each retained file. */
export const COPIES = 2;
/** An inventory request that makes no progress for this long fails. */
export const INVENTORY_STALL_MS = 60_000;
/** The maximum number of inventory requests that a node processes at once. */
export const INVENTORY_JOBS_MAX = 64;
/** How long a node caches the result of checking the files in a file list. */
export const INVENTORY_CACHED_MS = 30 * 60_000;
/** How often the leader counts the copies of all retained files when nothing has happened. */
export const AUDIT_EVERY_MS = 60 * 60_000;
/** While a retained blob is on no node, all runs are audited this long after any run ends. */
export const AUDIT_MISSING_MS = 30_000;
/** New results are audited after this time, when their regular copies have usually been made. */
export const AUDIT_SETTLE_MS = 1000;
/** The number of modules or blobs that an audit or a copy round examines between pauses. */
export const AUDIT_SCAN_MAX = 2000;
/** The pause between two batches of an audit. */
export const AUDIT_PAUSE_MS = 10;
/**
 * The pause after an audit of all runs, as a multiple of its duration. Only node changes and merges
 * cut it short.
 */
export const AUDIT_REST_FACTOR = 10;
/** An audit skips an unresponsive node for this long, and is repeated afterwards. */
export const AUDIT_SILENT_MS = 10_000;
/** The maximum number of changed modules queued for an audit. Beyond this, all runs are audited. */
export const AUDIT_CHANGES_MAX = 20_000;
/** The transfer rate for restoring second copies, in bytes per second. @limit files */
export const REPAIR_BYTES_PER_SECOND = 32 * 1024 * 1024;
/** A batch of blobs to copy is sent when it reaches this size. */
export const REPAIR_BATCH_BYTES = 64 * 1024 * 1024;
/** A node gives up a batch after this many groups of its blobs could not be fetched. */
export const REPAIR_FAILURES_MAX = 3;
/** Copying begins this long after the loss of a node, which may only be restarting. */
export const REPAIR_GRACE_MS = 10_000;
/** The delay before a copy round. It doubles for as long as rounds leave blobs with one copy. */
export const REPAIR_RETRY_MIN_MS = 1000;
export const REPAIR_RETRY_MAX_MS = 60_000;
/**
 * The maximum number of nodes, besides the recorded holders, considered for the error message of a
 * failed download.
 */
export const OTHER_NODES_LISTED_MAX = 100;
