/** Measures the round trip, clock skew and bandwidth of a connection to a node. */
import type { Connection, Stream } from '@libp2p/interface';
import { CLOCK_PROTOCOL } from '../libp2p/clock-protocol.ts';

/** A value is absent if it could not be measured. */
export interface LinkMeasures {
  readonly roundTripMs?: number | undefined;
  /** How far the node's clock is ahead of this host's. */
  readonly skewMs?: number | undefined;
  /** The rate at which the node echoed data, which is a lower bound for each direction. */
  readonly bytesPerSecond?: number | undefined;
}

/** libp2p's ping protocol, which echoes whatever it receives. Nodes of all versions serve it. */
const ECHO_PROTOCOL = '/ipfs/ping/1.0.0';
const PINGS = 5;
const PING_BYTES = 32;
const ECHO_MS = 1000;
const ECHO_PIECE_BYTES = 32 * 1024;
const ECHO_PIECES_IN_FLIGHT = 16;
const MEASURE_MS_MAX = 3000;

/** Returns the next received bytes. It rejects if the stream has ended. */
type Read = () => Promise<Uint8Array>;

export async function measureLink(connection: Connection): Promise<LinkMeasures> {
  return {
    roundTripMs: await onStream(connection, ECHO_PROTOCOL, roundTrip),
    skewMs: await onStream(connection, CLOCK_PROTOCOL, skew),
    bytesPerSecond: await onStream(connection, ECHO_PROTOCOL, bandwidth),
  };
}

async function onStream(
  connection: Connection,
  protocol: string,
  measure: (stream: Stream, read: Read) => Promise<number>,
): Promise<number | undefined> {
  const signal = AbortSignal.timeout(MEASURE_MS_MAX);
  let stream: Stream | undefined;
  const abort = (): void => stream?.abort(new Error('the measurement has ended'));
  signal.addEventListener('abort', abort);
  try {
    stream = await connection.newStream(protocol, { signal });
    const pieces = stream[Symbol.asyncIterator]();
    const value = await measure(stream, async () => {
      const piece = await pieces.next();
      if (piece.done === true) throw new Error('the stream has ended');
      return piece.value.subarray();
    });
    return Number.isFinite(value) ? value : undefined;
  } catch {
    return undefined;
  } finally {
    abort();
  }
}

/** Returns the shortest of several round trips, which is the least distorted by busy processes. */
async function roundTrip(stream: Stream, read: Read): Promise<number> {
  let shortestMs = Infinity;
  for (let ping = 0; ping < PINGS; ping++) {
    const sentAt = performance.now();
    stream.send(new Uint8Array(PING_BYTES));
    for (let received = 0; received < PING_BYTES;) received += (await read()).length;
    shortestMs = Math.min(shortestMs, performance.now() - sentAt);
  }
  return shortestMs;
}

async function skew(stream: Stream, read: Read): Promise<number> {
  const sentAt = Date.now();
  stream.send(new Uint8Array(1));
  const theirs = Number(Buffer.from(await read()).toString());
  return theirs - (sentAt + Date.now()) / 2;
}

async function bandwidth(stream: Stream, read: Read): Promise<number> {
  const startedAt = performance.now();
  let sent = 0;
  let received = 0;
  while (performance.now() - startedAt < ECHO_MS) {
    for (; sent - received < ECHO_PIECES_IN_FLIGHT * ECHO_PIECE_BYTES; sent += ECHO_PIECE_BYTES)
      stream.send(new Uint8Array(ECHO_PIECE_BYTES));
    received += (await read()).length;
  }
  return (received * 1000) / (performance.now() - startedAt);
}
