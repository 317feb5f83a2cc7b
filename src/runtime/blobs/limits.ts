/** Bounds of blobs in transit. */
import { BLOB_CHUNK_BYTES } from '../../protocol/limits.ts';

/** Chunks asked of one holder at a time, for one blob. */
export const CHUNKS_PER_HOLDER = 2;
/** What another node said to be fetching is left to it for so long. */
export const TAKEN_MS = 15_000;
/** Wrong chunks from one holder before it is asked no more for this blob. */
export const DAMAGED_CHUNKS_MAX = 3;
/** Answers in a row that one holder failed to give (gone, busy, stalled) before it is asked no more for this blob. */
export const FAULTS_MAX = 8;
/** Blobs fetched at a time; others wait. */
export const FETCHES_MAX = 64;
/** Places among FETCHES_MAX that are kept free for blobs that somebody waits for. */
export const FETCHES_RESERVED = 16;
/**
 * Files of one list that wait to be fetched at a time. They are many more than are fetched, so that there is always a
 * next one.
 */
export const WISHED_AT_ONCE = 1024;
/** A blob to which somebody writes while it is compared is compared so often, then it is given to nobody. */
export const COMPARED_MAX = 3;
/** Blobs that wait to be fetched. */
export const FETCHES_WAITING_MAX = 200_000;
/** Bytes of chunks in memory, of all blobs being fetched. */
export const FETCH_BYTES_MAX = 16 * BLOB_CHUNK_BYTES;
/** Memory of so many chunks is kept for the next ones while anything is fetched. */
export const SPARE_CHUNKS_MAX = 8;
/** A holder from which nothing comes for so long: its answers are given up, and their chunks asked of somebody else. */
export const ANSWER_STALL_MS = 5000;
/** An answer that waits for so long while others of its holder move is given up as well: the question may be lost. */
export const ANSWER_TURN_MS = 60_000;
/** A holder that stalled or was busy is left alone for so long. */
export const HOLDER_REST_MS = 1000;
/** Who has not answered, or had nothing, is asked again after this. */
export const FIND_AGAIN_MS = 2000;
/** Nodes that are said to have a blob are asked alone for so long. */
export const HINT_MS = 200;
/** Nobody has it: how long a fetch looks before it fails. */
export const FIND_TIMEOUT_MS = 10_000;
/** Fewer small blobs than that which wait are not worth a pack. */
export const PACK_ASKED_MIN = 8;
/** How many waiting blobs are looked through to fill the next pack. */
export const PACK_LOOKED_MAX = 1024;
/** A blob in a pack; a larger one comes alone. */
export const PACK_FILE_BYTES_MAX = 128 * 1024;
/** Bytes of all blobs in a pack together. */
export const PACK_ANSWER_BYTES_MAX = 1024 * 1024;
/** Packs that are on their way here or being stored: one is stored while the next one comes. */
export const PACKS_MAX = 3;
/** Places among PACKS_MAX that are kept free for blobs that somebody waits for. */
export const PACKS_RESERVED = 1;
/** Who was asked for a pack and said nothing is asked for single blobs for so long. */
export const PACK_REST_MS = 60_000;
/** Answers under way to one peer. */
export const SERVED_PER_PEER_MAX = 256;
/** Peers that are told of each chunk that arrives, for one blob. */
export const INTERESTED_MAX = 64;
/** No piece is read for a peer while so much waits to be sent to it. */
export const SEND_AHEAD_BYTES = 4 * 1024 * 1024;
/** What may wait for a peer while it is not known how fast the line to it is. Nothing is compressed until then. */
export const SEND_AHEAD_UNKNOWN_BYTES = 1024 * 1024;
/** Pieces of small blobs that are read at the same time for one peer, at most one piece together. */
export const READ_TOGETHER_MAX = 64;
/** When the queue to a peer is full, it is looked at again after this. */
export const SEND_AGAIN_MS = 5;
/**
 * The speed of a line is only measured while at least this much waits in its queue: less may be
 * gone before anybody looks.
 */
export const LINE_STANDING_BYTES = 256 * 1024;
/** Shortest time over which the speed of a line is measured. */
export const LINE_SAMPLE_MS = 50;
/** Fewest bytes over which the speed of a line is measured. */
export const LINE_SAMPLE_BYTES = 256 * 1024;
/** For how long a measured speed of a line is believed. */
export const LINE_KNOWN_MS = 30_000;
/** Time that compressing a piece takes whatever its size, on a machine with nothing else to do. */
export const COMPRESS_CALL_MS = 0.15;
/** Bytes that are compressed in a millisecond, besides that. */
export const COMPRESS_BYTES_PER_MS = 200_000;
/**
 * For how long it is believed that compressing takes longer here than that. Then it is tried again.
 */
export const SLOWNESS_KNOWN_MS = 1000;
/** Pieces that are compressed at a time, over all peers: each holds one of the threads that the disk needs. */
export const COMPRESSING_MAX = 2;
/** After a piece that did not become smaller, this much of the answer is sent uncompressed. */
export const COMPRESS_AGAIN_BYTES = 2 * 1024 * 1024;
/**
 * After this many failures in a row COMPRESS_AGAIN_BYTES of the whole blob are sent uncompressed,
 * and twice as much after each further one.
 */
export const COMPRESS_IN_VAIN_MAX = 8;
/** Most bytes of a blob that are sent uncompressed before compression is tried again. */
export const COMPRESS_AGAIN_BYTES_MAX = 256 * 1024 * 1024;
/** Blobs that are remembered because compression did not make them smaller. */
export const PLAIN_REMEMBERED_MAX = 1000;
/** Pieces that came faster than they are decompressed, of all peers; beyond that they are dropped, and asked again. */
export const PIECES_WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** What a waiting piece counts for besides its bytes. */
export const PIECE_COST_BYTES = 256;
/** Most blobs in one question about which are needed. */
export const NEEDS_ASKED_MAX = 1024;
/** How often a node looks whether blobs have expired or are over the quota. */
export const SWEEP_EVERY_MS = 10 * 60_000;
/** A blob that was used within this time is not removed by itself: what it is for may not be known to the cell yet. */
export const RECENT_MS = 10 * 60_000;
/**
 * For how long blobs that are older than the cell are not removed to make room: they may belong to
 * another cell.
 */
export const LEFTOVERS_KEPT_MS = 24 * 60 * 60_000;
/**
 * Longest time until all blobs are judged again for their age, even if none is known to expire
 * before.
 */
export const JUDGED_AGAIN_MS = 60 * 60_000;
/** A part of a blob that nobody fetches is kept for so long. */
export const PART_KEPT_MS = 24 * 60 * 60_000;
/** Share of the disk that is left to others, whatever the quota says. */
export const DISK_RESERVE_SHARE = 0.05;
/** Most bytes that are left to others, however large the disk is. */
export const DISK_RESERVE_BYTES_MAX = 10 * 1024 * 1024 * 1024;
/** What the disk said about its room is believed for so long. */
export const ROOM_KNOWN_MS = 1000;
/**
 * After a refusal for lack of room, requests for as much or more are refused at once for this long.
 */
export const NO_ROOM_MS = 5000;
/**
 * Under pressure a twentieth of the quota is freed beyond what is needed, but no more than this.
 */
export const SLACK_BYTES_MAX = 1024 * 1024 * 1024;
/** Copies that others asked for and that are being made here. */
export const KEEPS_MAX = 10_000;
/** A node that was asked to keep a copy is asked again after this. */
export const COPY_ASK_AGAIN_MS = 2000;
/** A node that has not answered such a request for this long is given up. */
export const COPY_ANSWER_MS = 5000;
/**
 * A node where nothing of a copy arrives for so long is given up; looking for somebody who has it takes half of that.
 */
export const COPY_STALL_MS = 20_000;
/**
 * How long a result waits for nodes that do not answer before it counts with the copies that there are, and a run for
 * cached files that nobody has whole, or room for.
 */
export const COPY_WAIT_MS = 60_000;
/**
 * When copies take longer than this the leader is told, not only with the next keepalive: others can have the room of
 * that module.
 */
export const COPY_TOLD_MS = 200;
/**
 * A result that was sent back for want of copies is sent again after this, when there is nobody else to ask or nobody
 * answered.
 */
export const COMMIT_AGAIN_MS = 2000;
/** The leader looks after copies this often while any are wanting. */
export const COPIES_TICK_MS = 200;
/** Modules that are looked at in one tick; the next tick goes on with the others. */
export const COPIES_LOOKED_MAX = 5000;
/** A node that wants to leave says so again and again; when it has not for so long, it is gone or stays. */
export const LEAVING_KNOWN_MS = 5000;
/** Modules whose files the leader has others copy at a time. */
export const COPIES_ASKED_MAX = 64;
/** Holders of results that were taken over that the leader asks at a time whether they have the files still. */
export const CONFIRMATIONS_ASKED_MAX = 64;
/** The leader does not ask the same node for the same copy again before this. */
export const COPY_REST_MS = 5000;
/** A node without room for copies is passed over for so long. */
export const FULL_REST_MS = 60_000;
/** Holders and lost modules in one log entry. */
export const HOLDERS_PER_ENTRY_MAX = 1000;
/**
 * After the last node that had them went, files are lost only after as long as it took to make them, within these bounds:
 * a process that is started again is back in seconds, and who waits as long as the work took never loses more than half.
 */
export const LOSS_GRACE_MIN_MS = 10_000;
export const LOSS_GRACE_MAX_MS = 300_000;
/** A node that leaves hands over its last copies within this time. */
export const HAND_OVER_MS = 30_000;
/** A node that is told to leave at once hands over its last copies within this time. */
export const HAND_OVER_NOW_MS = 5000;
/**
 * Copies that the log does not count (logs, checkpoints, what came with runs) and that the leader asks for at a time.
 */
export const LOOSE_ASKED_MAX = 64;
/**
 * Modules that are looked at in one step for logs, checkpoints and files that came with their run.
 */
export const LOOSE_LOOKED_MAX = 5000;
/** Copies that wait to be asked for; when there are more, all modules are gone through again. */
export const LOOSE_QUEUE_MAX = 10_000;
/** Copies that were asked for in vain are asked for again after this. */
export const LOOSE_AGAIN_MS = 30_000;
/** How often at most the same copies are asked for, until a node goes. */
export const LOOSE_TRIES_MAX = 10;
/** Logs of a run that ended are looked after for so long, as those of a live run are. */
export const LOGS_SETTLE_MS = 10 * 60_000;
/** Shorter answers do not tell how fast bytes come. */
export const RATE_ANSWER_BYTES_MIN = 256 * 1024;
/** So many bytes make one sample of how fast they come. */
export const RATE_SAMPLE_BYTES = 2 * BLOB_CHUNK_BYTES;
/** Weight of a new sample in the moving average. */
export const RATE_WEIGHT = 0.3;
/** How many nodes should have each retained file. */
export const COPIES = 2;
/** An inventory request that makes no progress for this long fails. */
export const INVENTORY_STALL_MS = 60_000;
/** Inventory requests that a node works on at a time. */
export const INVENTORY_JOBS_MAX = 64;
/** For how long a node trusts its last check of the files that a list names. */
export const INVENTORY_CACHED_MS = 30 * 60_000;
/** How often the leader counts the copies of all retained files when nothing has happened. */
export const AUDIT_EVERY_MS = 60 * 60_000;
/** While a retained blob is on no node, all runs are audited this long after any run ends. */
export const AUDIT_MISSING_MS = 30_000;
/** New results are audited after this time, when their regular copies have usually been made. */
export const AUDIT_SETTLE_MS = 1000;
/** Modules or blobs that an audit or a copy round looks at between two pauses. */
export const AUDIT_LOOKED_MAX = 2000;
/** The pause between two batches of an audit. */
export const AUDIT_PAUSE_MS = 10;
/** The rest after an audit of all runs, as a multiple of its duration. Only nodes and merges end it early. */
export const AUDIT_REST_FACTOR = 10;
/** An audit skips a node that did not answer for this long, and is repeated afterwards. */
export const AUDIT_SILENT_MS = 10_000;
/** Changed modules that wait for an audit. With more of them, all runs are audited. */
export const AUDIT_CHANGES_MAX = 20_000;
/** Bytes per second that are copied to restore second copies. @limit files */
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
/** Nodes besides the recorded holders that are considered when a download fails. */
export const OTHER_NODES_LISTED_MAX = 100;
