/**
 * Measures a stream from its receiving end. The receiver requests every piece, and keeps only as
 * many in flight as the link can carry. A full send buffer would delay the heartbeats that share the
 * connection, and could cost the cluster its leader.
 */
import { median } from '../../../core/lib/median.ts';
import type { LinkFigures, LinkRequest } from './messages.ts';

/** The sender answers each `PING` byte with one byte, and each `PIECE` byte with a piece. */
const PING = 0;
export const PIECE = 1;
export const PIECE_BYTES = 16 * 1024;
/** The most pieces in flight, which is enough for 1 Gbit/s at a round trip of 130 ms. */
const WINDOW_MAX = 1024;
const WINDOW_MIN = 2;
const PINGS = 9;
/** The window shrinks while pieces take this much longer than a ping. */
const QUEUE_MS_MAX = 50;

export interface PullStream {
  send(bytes: Uint8Array): void;
  /** Waits for more bytes and returns their number. It rejects if the stream has ended. */
  receive(): Promise<number>;
  now(): number;
}

type Bounds = Pick<LinkRequest, 'durationMs' | 'bytesMax'>;

interface Arrival {
  readonly at: number;
  /** The number of bytes received up to then. */
  readonly bytes: number;
}

export async function pull(
  stream: PullStream,
  bounds: Bounds,
): Promise<Omit<LinkFigures, 'transport'>> {
  const trips: number[] = [];
  while (trips.length < PINGS) {
    const sentAt = stream.now();
    stream.send(Uint8Array.of(PING));
    await stream.receive();
    trips.push(stream.now() - sentAt);
  }
  const roundTripMs = median(trips);
  const arrivals = await transfer(stream, bounds, roundTripMs);
  const [start, end] = [arrivals[0]!, arrivals.at(-1)!];
  // The first third is left out, because the window and TCP are still speeding up.
  const warmAt = start.at + (end.at - start.at) / 3;
  const warm = arrivals.findLast(({ at }) => at <= warmAt)!;
  const bytesPerSecond = ((end.bytes - warm.bytes) * 1000) / Math.max(1e-3, end.at - warm.at);
  return { roundTripMs, bytesPerSecond, bytes: end.bytes };
}

async function transfer(
  stream: PullStream,
  { durationMs, bytesMax }: Bounds,
  roundTripMs: number,
): Promise<Arrival[]> {
  const startedAt = stream.now();
  const arrivals: Arrival[] = [{ at: startedAt, bytes: 0 }];
  const piecesMax = Math.floor(bytesMax / PIECE_BYTES);
  const requestedAt: number[] = [];
  let window = WINDOW_MIN;
  for (let bytes = 0, complete = 0; ;) {
    const now = stream.now();
    const wanted = Math.min(piecesMax, complete + Math.floor(window)) - requestedAt.length;
    if (wanted > 0 && now - startedAt < durationMs) {
      stream.send(new Uint8Array(wanted).fill(PIECE));
      for (let piece = 0; piece < wanted; piece++) requestedAt.push(now);
    }
    if (complete >= requestedAt.length) return arrivals;
    bytes += await stream.receive();
    const at = stream.now();
    arrivals.push({ at, bytes });
    for (; complete < Math.min(requestedAt.length, Math.floor(bytes / PIECE_BYTES)); complete++) {
      const isQueued = at - requestedAt[complete]! > roundTripMs + QUEUE_MS_MAX;
      window = Math.min(WINDOW_MAX, Math.max(WINDOW_MIN, window + (isQueued ? -0.25 : 1)));
    }
  }
}
