/** Limits and timeouts of blob streams. */
import { QUEUE_BYTES_MAX, QUEUE_MESSAGES_MAX, STREAM_WINDOW_BYTES } from '../limits.ts';

/** A stream is opened after this much traffic, which costs about as much as its handshake. */
export const OPEN_AFTER_BYTES = 256 * 1024;
/** A stream without traffic for this long is closed. */
export const IDLE_MS = 60_000;
/**
 * A stream is abandoned if it takes this long to open or to acknowledge anything. This is below
 * RESPONSE_STALL_MS, so the transfers on it continue through libp2p without being repeated.
 */
export const STALL_MS = 3000;
/** How often a sender with unacknowledged messages checks its progress. */
export const TICK_MS = 500;
/** The delay before a failed stream is replaced. It doubles while streams keep failing. */
export const RETRY_MS = 5000;
export const RETRY_MS_MAX = 10 * 60_000;
/** A stream that has carried this much resets that delay. */
export const PROVEN_BYTES = 4 * 1024 * 1024;
/** A stream is replaced after this much data, well within AES-GCM's limit (RFC 8446, 5.5). */
export const BYTES_PER_KEY_MAX = 64 * 1024 ** 3;

/**
 * The most that a sender holds. It must all fit into libp2p's queue if the stream breaks, together
 * with a few signals.
 */
export const HELD_BYTES_MAX = QUEUE_BYTES_MAX.blob - 4096;
export const HELD_MESSAGES_MAX = QUEUE_MESSAGES_MAX / 2;

/**
 * The bounds of the data in flight. If a fast link suddenly slows down, heartbeats wait behind a
 * whole window, so it is no larger than libp2p's.
 */
export const WINDOW_BYTES_MIN = 64 * 1024;
export const WINDOW_BYTES_MAX = STREAM_WINDOW_BYTES;
/** The window shrinks while data waits this long in the network, because heartbeats wait with it. */
export const QUEUE_DELAY_MS_MAX = 50;
/**
 * A round trip up to this long never shrinks the window, because it is far below an election
 * timeout. Jitter, a new route or a busy peer would otherwise keep the window at its minimum.
 */
export const HARMLESS_ROUND_TRIP_MS = 150;
