/** Limits and timeouts for transferring, replicating and evicting blobs. */
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';

/** The maximum number of concurrent chunk requests to one holder for one blob. */
export const CHUNKS_PER_HOLDER = 2;
/**
 * When a peer announces that it is fetching a chunk, this node avoids requesting that chunk from
 * nodes with the complete blob for this long.
 */
export const TAKEN_MS = 15_000;
/** After this many corrupt chunks, a holder is no longer used for the blob. */
export const DAMAGED_CHUNKS_MAX = 3;
/**
 * After this many consecutive failed requests, a holder is no longer used for the blob. A request
 * fails if the holder no longer has the blob, is busy, or stalls.
 */
export const FAULTS_MAX = 8;
/** The maximum number of blobs fetched concurrently. The rest are queued. */
export const FETCHES_MAX = 64;
/** How many of the FETCHES_MAX slots are reserved for urgent fetches. */
export const FETCHES_RESERVED = 16;
/** How many of those the inputs of queued claims leave free, because their sender may pause them. */
export const FETCHES_RESERVED_WAITED = 8;
/**
 * How many files of one file list are queued for fetching at a time. This is far more than
 * FETCHES_MAX, so the queue never runs empty.
 */
export const FETCHES_QUEUED_AT_ONCE = 1024;
/**
 * How many times a blob is verified before the read fails, if its file is modified during each
 * verification.
 */
export const VERIFY_ATTEMPTS_MAX = 3;
/** How often a verification tries to read a file before it counts as unreadable. */
export const VERIFY_READS_MAX = 2;
/** How many chunks are verified at once. That leaves half of the thread pool for the Raft log. */
export const VERIFY_CHUNKS_MAX = 2;
/** How many small files and manifests are read for verification at once. */
export const VERIFY_SMALL_FILES_MAX = 64;
/** The maximum number of blobs queued for fetching. */
export const FETCHES_WAITING_MAX = 200_000;
/** The memory limit for chunks in transit, across all fetches. */
export const FETCH_BYTES_MAX = 16 * BLOB_CHUNK_BYTES;
/** Fetches that nobody waits for may be paused, so they leave the rest of that memory free. */
export const FETCH_YIELDING_BYTES_MAX = 12 * BLOB_CHUNK_BYTES;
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
/** A node in a sparse mesh dials all nodes if its peers have offered no source for this long. */
export const FIND_EVERYWHERE_MS = 3000;
/**
 * A fetch first queries only the nodes that are expected to have the blob. After this long, it
 * queries all peers.
 */
export const HINT_MS = 200;
/** Replaces HINT_MS while an expected holder is being dialled. */
export const HINT_DIAL_MS = 1000;
/** How long a fetch searches for a holder before it fails. */
export const FIND_TIMEOUT_MS = 10_000;

/** How often a node with a full disk requests a chunk before its read fails. */
export const REMOTE_ATTEMPTS_MAX = 8;
/** How many chunks and holders of blobs such a node remembers, and for how long. */
export const REMOTE_CHUNKS_MAX = 8;
export const REMOTE_HOLDERS_MAX = 256;
export const REMOTE_RECENT_MS = 10_000;
/**
 * The minimum number of queued small blobs for which a pack (several blobs in one response) is
 * requested.
 */
export const PACK_BLOBS_MIN = 8;
/** How many queued blobs are scanned to fill the next pack. */
export const PACK_SCAN_MAX = 1024;
/** The maximum size of a blob in a pack. Larger blobs are fetched individually. */
export const PACK_FILE_BYTES_MAX = 128 * 1024;
/** The list of a tree with at most this many files is expected to fit into a pack. */
export const SMALL_TREE_FILES_MAX = 500;
/** The maximum total size of the blobs in a pack. */
export const PACK_RESPONSE_BYTES_MAX = 1024 * 1024;
/**
 * The maximum number of packs being received or stored at once, so one can be stored while the next
 * arrives.
 */
export const PACKS_MAX = 3;
/** How many of the PACKS_MAX slots are reserved for urgent fetches. */
export const PACKS_RESERVED = 1;
/**
 * If a peer ignores a request for a pack of blobs, it is sent only single-blob requests for this
 * long. The time doubles with each further stall, until the peer delivers a pack.
 */
export const PACK_BACKOFF_MIN_MS = 5000;
export const PACK_BACKOFF_MAX_MS = 60_000;
/** The maximum total size of the blobs that accompany one copy request. */
export const PUSH_BYTES_MAX = 256 * 1024;
/** Blobs accompany a copy request only while less than this is queued for the peer. */
export const PUSH_QUEUED_BYTES_MAX = 1024 * 1024;
/** The limit for pushed blobs that wait for the disk. Further ones are dropped and fetched. */
export const PUSH_WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** How many recent outputs are watched to learn which node reads them. */
export const READER_OUTPUTS_MAX = 4096;
/** The maximum number of runs for which a node remembers who reads their outputs. */
export const READER_RUNS_MAX = 64;
/** How many further copies go to a node after it has requested one of a run's outputs. */
export const READER_COPIES_MAX = 64;
/** The maximum number of responses in progress to one peer. */
export const SERVED_PER_PEER_MAX = 256;
/** The maximum number of peers that are notified of each new chunk of one blob. */
export const INTERESTED_MAX = 64;
/**
 * The node stops reading blobs from disk for a peer while this many bytes are waiting to be sent to
 * that peer.
 */
export const SEND_AHEAD_BYTES = 4 * 1024 * 1024;
/**
 * Nothing can overtake what is queued, so a measured link queues only this much time's worth.
 * Compression must prepare the next pieces within that time. The minimum keeps the queue long
 * enough to measure (LINK_BACKLOG_BYTES_MIN).
 */
export const SEND_AHEAD_MS = 150;
export const SEND_AHEAD_BYTES_MIN = 640 * 1024;
/**
 * On a very slow link, even that minimum would delay requests and replies until they time out. The
 * queue therefore never holds more than the peer has been receiving in this time.
 */
export const SEND_AHEAD_MS_MAX = 250;
/**
 * The send queue limit while the speed of the link to a peer is unknown. Nothing is compressed
 * until the speed is known.
 */
export const SEND_AHEAD_UNKNOWN_BYTES = 1024 * 1024;
/**
 * The maximum number of small blobs that are read from disk concurrently for one peer. Their total
 * size is also limited to one `piece` message.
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
 * If compression turns out slower than expected, that measurement is used for this long.
 * Compression is then tried again.
 */
export const COMPRESS_SLOWDOWN_TTL_MS = 1000;
/**
 * The maximum number of pieces compressed concurrently, across all peers. Each one occupies a
 * thread that disk I/O also needs.
 */
export const COMPRESSING_MAX = 2;
/**
 * After a piece fails to compress, this many further bytes of the response are sent uncompressed.
 */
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
/** The number of blobs for which a node remembers that a client has offered them for a run. */
export const OFFERED_BLOBS_MAX = 200_000;
/**
 * A blob used within this time is never removed automatically, because the log may not yet record
 * the run or result that needs it.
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
/** How long an abandoned partial download is kept, unless work would lack its space. */
export const PART_KEPT_MS = 24 * 60 * 60_000;
/** The share of the disk that blobs never use, regardless of the quota. */
export const DISK_RESERVE_SHARE = 0.05;
/** The upper bound of the disk space that DISK_RESERVE_SHARE reserves. */
export const DISK_RESERVE_BYTES_MAX = 10 * 1024 * 1024 * 1024;
/** Even finished results do not make the store grow beyond this multiple of its quota. */
export const EXCESS_FACTOR_MAX = 2;
/** Items that together need less than this share of the free space start without a measurement. */
export const AMPLE_SHARE = 0.01;
/** Blobs up to this size may use the space that is reserved for running items. */
export const UNRESERVED_BYTES_MAX = 1024 * 1024;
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
 * A copy request fails if the target node receives no data for this long. Its search for a holder
 * (FIND_TIMEOUT_MS) can take half of this time.
 */
export const COPY_STALL_MS = 20_000;
/**
 * How long a module's result waits for unresponsive nodes to copy its files. The result is then
 * accepted with the copies that exist. A run also waits this long for the files of a cached result
 * if no node has all of them or has space for them.
 */
export const COPY_WAIT_MS = 60_000;
/**
 * If replicating a result takes longer than this, the leader is notified without waiting for the
 * next keepalive, so that it can reuse the module's slots.
 */
export const COPY_REPORT_MS = 200;
/** The longest time that the confirmation of a copy waits for the others of its result. */
export const COPY_REPLY_HOLD_MS = 200;
/**
 * How long a node's confirmation that it has the empty file list also counts for later results. It
 * is shorter than COPY_RESEND_MS, so it is no older than a confirmation in transit can be.
 */
export const EMPTY_COPY_TRUSTED_MS = 1000;
/**
 * If the leader rejects a result because its files have too few copies, and no other node is
 * available or responds, the result is sent again after this delay.
 */
export const COMMIT_AGAIN_MS = 2000;
/** How often the leader checks replication while any files lack copies. */
export const COPIES_TICK_MS = 200;
/** The number of modules checked per tick. The next tick continues with the rest. */
export const COPIES_SCAN_MAX = 5000;
/**
 * How long a node's request to leave stays valid. A leaving node keeps repeating the request, so
 * after this long it is assumed to have left or to be staying.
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
 * When the last holder of some files is lost, the leader waits before it declares the files lost,
 * because a restarting node returns within seconds. It waits as long as the files took to produce,
 * which at most doubles the cost. These constants bound that wait.
 */
export const LOSS_GRACE_MIN_MS = 10_000;
export const LOSS_GRACE_MAX_MS = 300_000;
/** How long a leaving node has to transfer files of which it holds the only copy. */
export const HAND_OVER_MS = 30_000;
/**
 * How long a node that must leave immediately has to transfer files of which it holds the only
 * copy.
 */
export const HAND_OVER_NOW_MS = 5000;
/**
 * How long a node with `--exit-when-idle` stays to hand over the files that only it has.
 * @limit cluster
 */
export const TEMPORARY_HAND_OVER_MS = 15 * 60_000;
/** The maximum number of new checkpoints that are copied at once, before they are recorded. */
export const CHECKPOINT_COPIES_MAX = 64;
/**
 * The maximum number of new submitted files, logs and checkpoints of live runs that are copied at
 * once. As many again may be those that an audit has found.
 */
export const LIVE_COPIES_MAX = 64;
/** The maximum number of those that wait for their turn. An audit finds any others. */
export const LIVE_QUEUE_MAX = 10_000;
/** The delay before the audit that follows a failed copy for a live run. It doubles while they fail. */
export const LIVE_RETRY_MS = 30_000;
/** Responses smaller than this are too short to measure the download rate. */
export const RATE_RESPONSE_BYTES_MIN = 256 * 1024;
/** A sample of a transfer rate is complete after this many bytes, or after this much time. */
export const RATE_SAMPLE_BYTES = 2 * 1024 * 1024;
export const RATE_SAMPLE_MS = 500;
/** The weight of a brief sample in the moving average. One of RATE_SAMPLE_MS replaces the average. */
export const RATE_WEIGHT_MIN = 0.3;
/** When the rate with one peer drops, the rates with others are kept only if they are this recent. */
export const RATE_CONFIRMED_MS = 2000;
/** The number of peers whose rates a node remembers. */
export const RATE_PEERS_MAX = 256;
/** The number of receipts that are kept to add up concurrent transfers. */
export const RATE_RECEIPTS_MAX = 64;
/** For this long, a node trusts its own rate to a peer more than the rate that the peer reports. */
export const PEER_RATE_TTL_MS = 60_000;
/** During a download, a receipt is sent after this much time or data. */
export const RECEIPT_EVERY_MS = 100;
export const RECEIPT_BYTES_MAX = 16 * BLOB_CHUNK_BYTES;
/** After this long, a longer round trip replaces the shortest one. */
export const ROUND_TRIP_TTL_MS = 5 * 60_000;
/** Transfers that use more than this share of the uplink leave no room for less urgent ones. */
export const UPLINK_FULL_SHARE = 0.25;
/** How often a response that yields to other peers checks whether it may continue. */
export const YIELD_AGAIN_MS = 20;
/** A peer whose responses yield still gets a piece this often, well within RESPONSE_STALL_MS. */
export const YIELD_PAUSE_MS_MAX = 2000;
/** A chunk that has waited this long gets one piece, well within RESPONSE_WAIT_MS_MAX. */
export const RESPONSE_STARVED_MS = 30_000;
/** The size of that piece. Full pieces for all waiting chunks could take up a slow link. */
export const STARVED_PIECE_BYTES = 4096;
/**
 * How long second copies yield to the transfers that are waited for. After that, they get an equal
 * share of the link.
 */
export const BACKGROUND_YIELD_MS_MAX = 30_000;
/** After this long without second copies for a peer, new ones yield again. */
export const BACKGROUND_GAP_MS = 5000;
/** Files whose sizes differ by this factor never wait for each other to finish. */
export const LANE_SIZE_FACTOR = 8;
/** A node is passed over for a copy if another is this many times as fast, and saves this much time. */
export const SLOW_TARGET_FACTOR = 3;
export const SLOW_TARGET_DELAY_MS = 50;
/** How many nodes should have each retained file. */
export const COPIES = 2;
/** An inventory request that makes no progress for this long fails. */
export const INVENTORY_STALL_MS = 60_000;
/** The maximum number of inventory requests that a node processes at once. */
export const INVENTORY_JOBS_MAX = 64;
/** How long a node caches the result of checking the files in a file list. */
export const INVENTORY_CACHED_MS = 30 * 60_000;
/**
 * How often the leader counts the copies of all retained files (an audit), if no event triggers a
 * count sooner.
 */
export const AUDIT_EVERY_MS = 60 * 60_000;
/**
 * While some retained blob is missing from all nodes, the end of any run triggers an audit of all
 * runs after this delay.
 */
export const AUDIT_MISSING_MS = 30_000;
/**
 * The delay before the copies of a new result are counted. By then, normal replication has usually
 * made them.
 */
export const AUDIT_SETTLE_MS = 1000;
/** The number of modules or blobs that an audit or a copy round examines between pauses. */
export const AUDIT_SCAN_MAX = 2000;
/** The pause between two batches of an audit. */
export const AUDIT_PAUSE_MS = 10;
/**
 * The pause after an audit of all runs, as a multiple of the audit's duration. Only a change in the
 * set of nodes or a merge ends the pause early.
 */
export const AUDIT_REST_FACTOR = 10;
/** An audit skips an unresponsive node for this long. The audit is then repeated. */
export const AUDIT_SILENT_MS = 10_000;
/** The maximum number of changed modules queued for an audit. Beyond this, all runs are audited. */
export const AUDIT_CHANGES_MAX = 20_000;
/** The transfer rate for restoring second copies, in bytes per second. */
export const REPAIR_BYTES_PER_SECOND = 32 * 1024 * 1024;
/**
 * When second copies are restored, a batch of blobs is sent to the target node once it reaches this
 * size.
 */
export const REPAIR_BATCH_BYTES = 64 * 1024 * 1024;
/**
 * A node that is restoring second copies abandons the batch after this many groups of blobs could
 * not be fetched.
 */
export const REPAIR_FAILURES_MAX = 3;
/**
 * After a node is lost, its copies are replaced only after this delay, because the node may just be
 * restarting.
 */
export const REPAIR_GRACE_MS = 10_000;
/**
 * The initial delay before a round of restoring second copies. The delay doubles after each round
 * that leaves some blob with only one copy.
 */
export const REPAIR_RETRY_MIN_MS = 1000;
export const REPAIR_RETRY_MAX_MS = 60_000;
/**
 * The error for a failed download names offline nodes that may have the blob. This limits how many
 * nodes are considered in addition to the recorded holders.
 */
export const OTHER_NODES_LISTED_MAX = 100;
/** For one to two such periods, a node remembers how much space it has had for blobs. */
export const CAPACITY_REMEMBERED_MS = 30 * 60_000;
/** The free share of a disk below which a refused blob may have filled it for a moment. */
export const TIGHT_DISK_SHARE = 1 / 3;
/** Unfinished runs count as filling a node if their files take up this share of that space. */
export const CROWDING_SHARE = 0.25;
/** The number of such runs that a node names to the leader. */
export const CROWDING_RUNS_MAX = 8;
/** How long a node waits for the working directory of a failed execution to be deleted. */
export const SHORTAGE_SETTLE_MS = 500;
/** The time between two searches for the runs that fill a disk which stays nearly full. */
export const SHORTAGE_RECHECK_MS = 10_000;
/** The pause after a sweep for spent files, as a multiple of its duration. */
export const SPENT_SWEEP_REST_FACTOR = 10;
