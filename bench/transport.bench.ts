/**
 * Measures the libp2p transport between two processes on loopback: round trips with and without
 * bulk traffic, pipelined small messages, and bulk throughput. Prints one line of JSON and then a
 * table.
 *
 *     node bench/transport.bench.ts [--seconds 2]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { NodeId } from '../src/core/lib/ids.ts';
import { tuneGcForBuffers } from '../src/io/gc-tuning.ts';
import { realClock } from '../src/io/clock.ts';
import { formatKey, loadClusterKey } from '../src/io/key/cluster-key.ts';
import { createLibp2pTransport, type Libp2pTransport } from '../src/io/libp2p/transport.ts';
import type { Channel, TransportEvents } from '../src/ports/transport.ts';

export interface TransportFigures {
  readonly roundTripP50Ms: number;
  readonly roundTripP99Ms: number;
  /**
   * The round trip while bulk data saturates the same connection, as for a heartbeat during a file
   * transfer.
   */
  readonly besideBulkP50Ms: number;
  readonly besideBulkP99Ms: number;
  /** The rate of echoed 100-byte messages, with 1,000 in flight. */
  readonly echoesPerSecond: number;
  /** The rate of one-way 100-byte messages, sent in one batch per turn of the event loop. */
  readonly messagesPerSecond: number;
  readonly bulkMegabytesPerSecond: number;
}

const SMALL_BYTES = 100;
const IN_FLIGHT = 1000;
const BULK_BYTES = 256 * 1024;
const BULK_QUEUED_MAX = 8 * 1024 * 1024;
const ACK_BYTES = 1;
/** How often the bulk queue is refilled, which imitates a node that sends files. */
const REFILL_MS = 5;

async function open(events: Partial<TransportEvents>): Promise<Libp2pTransport> {
  // Use the same garbage collector settings as a node.
  tuneGcForBuffers();
  const transport = await createLibp2pTransport({
    privateKey: await generateKeyPair('Ed25519'),
    psk: loadClusterKey({ key: formatKey(new Uint8Array(32)) }).psk,
    clusterName: 'bench',
    bootId: String(process.pid),
    version: '0',
    listen: { hosts: ['127.0.0.1'], port: 0, fixed: true },
    bootstrap: [],
    mdns: false,
    observer: { notify: () => undefined },
    clock: realClock(),
  });
  transport.start({
    message() {},
    peerUp() {},
    peerDown() {},
    incompatiblePeer() {},
    gossip() {},
    ...events,
  });
  return transport;
}

/**
 * Runs the remote process. It echoes `raft` messages, and on other channels acknowledges marker
 * messages (first byte 1).
 */
async function serve(): Promise<void> {
  const transport = await open({
    message(from, channel, bytes) {
      if (channel === 'raft') transport.send(from, 'raft', bytes);
      else if (bytes[0] === 1) transport.send(from, channel, new Uint8Array(ACK_BYTES));
    },
  });
  process.send!({ id: transport.self, addresses: transport.addresses() });
  process.once('disconnect', () => transport.stop());
}

/** @param seconds The duration of each of the five measurements. */
export function measureTransport(seconds: number): Promise<TransportFigures> {
  return between(async (run) => {
    const trips = await roundTrips(run, seconds);
    const beside = await besideBulk(run, seconds);
    return {
      roundTripP50Ms: quantile(trips, 0.5),
      roundTripP99Ms: quantile(trips, 0.99),
      besideBulkP50Ms: quantile(beside, 0.5),
      besideBulkP99Ms: quantile(beside, 0.99),
      echoesPerSecond: await echoes(run, seconds),
      messagesPerSecond: await oneWay(run, 'work', SMALL_BYTES, seconds),
      bulkMegabytesPerSecond: await bulk(run, seconds),
    };
  });
}

/** Returns the bulk throughput in MB/s. */
export function measureBulk(seconds: number): Promise<number> {
  return between((run) => bulk(run, seconds));
}

async function bulk(run: Run, seconds: number): Promise<number> {
  return ((await oneWay(run, 'bulk', BULK_BYTES, seconds)) * BULK_BYTES) / 1e6;
}

async function between<T>(measure: (run: Run) => Promise<T>): Promise<T> {
  const child = fork(new URL(import.meta.url), ['--serve']);
  const [other] = (await once(child, 'message')) as [{ id: NodeId; addresses: string[] }];
  let received: (channel: Channel) => void = () => undefined;
  const up = Promise.withResolvers<void>();
  const transport = await open({
    peerUp: () => up.resolve(),
    message: (_from, channel) => received(channel),
  });
  transport.learn(other.id, other.addresses);
  await up.promise;
  try {
    return await measure({
      transport,
      to: other.id,
      onMessage: (listener) => (received = listener),
    });
  } finally {
    transport.stop();
    await transport.stopped();
    child.disconnect();
    await once(child, 'exit');
  }
}

interface Run {
  readonly transport: Libp2pTransport;
  readonly to: NodeId;
  readonly onMessage: (listener: (channel: Channel) => void) => void;
}

function roundTrips(run: Run, seconds: number): Promise<number[]> {
  const message = new Uint8Array(SMALL_BYTES);
  const trips: number[] = [];
  return new Promise((resolve) => {
    const end = performance.now() + seconds * 1000;
    let sentAt = performance.now();
    run.onMessage(() => {
      const now = performance.now();
      trips.push(now - sentAt);
      if (now > end) return resolve(trips);
      sentAt = performance.now();
      run.transport.send(run.to, 'raft', message);
    });
    run.transport.send(run.to, 'raft', message);
  });
}

async function besideBulk(run: Run, seconds: number): Promise<number[]> {
  const piece = new Uint8Array(BULK_BYTES);
  const refill = (): void => {
    while (
      run.transport.queued(run.to, 'bulk') < BULK_QUEUED_MAX &&
      run.transport.send(run.to, 'bulk', piece)
    );
  };
  refill();
  const timer = setInterval(refill, REFILL_MS);
  const trips = await roundTrips(run, seconds);
  clearInterval(timer);
  // Drain the bulk queue, so that it does not delay the next measurement.
  await oneWay(run, 'bulk', BULK_BYTES, 0);
  return trips;
}

function echoes(run: Run, seconds: number): Promise<number> {
  const message = new Uint8Array(SMALL_BYTES);
  let count = 0;
  return new Promise((resolve) => {
    const start = performance.now();
    run.onMessage(() => {
      count++;
      const elapsedMs = performance.now() - start;
      if (elapsedMs > seconds * 1000) resolve((count * 1000) / elapsedMs);
      else run.transport.send(run.to, 'raft', message);
    });
    for (let i = 0; i < IN_FLIGHT; i++) run.transport.send(run.to, 'raft', message);
  });
}

/**
 * Sends as fast as the queue allows and then sends a marker. Returns the messages per second until
 * the marker is acknowledged.
 */
function oneWay(run: Run, channel: Channel, size: number, seconds: number): Promise<number> {
  const message = new Uint8Array(size);
  const mark = new Uint8Array(size).fill(1);
  let count = 0;
  return new Promise((resolve) => {
    const start = performance.now();
    run.onMessage((from) => {
      if (from === channel) resolve((count * 1000) / (performance.now() - start));
    });
    const turn = (): void => {
      const late = performance.now() - start > seconds * 1000;
      for (
        let i = 0;
        i < IN_FLIGHT && run.transport.queued(run.to, channel) < BULK_QUEUED_MAX;
        i++
      ) {
        if (run.transport.send(run.to, channel, message)) count++;
      }
      if (!late || !run.transport.send(run.to, channel, mark)) setImmediate(turn);
    };
    turn();
  });
}

function quantile(values: readonly number[], q: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? 0;
}

export function describeTransport(figures: TransportFigures): string {
  return [
    `round trip, 100 bytes   p50 ${figures.roundTripP50Ms.toFixed(3)} ms, p99 ${figures.roundTripP99Ms.toFixed(3)} ms`,
    `with bulk traffic       p50 ${figures.besideBulkP50Ms.toFixed(3)} ms, p99 ${figures.besideBulkP99Ms.toFixed(3)} ms`,
    `echoes, 1000 in flight  ${Math.round(figures.echoesPerSecond).toLocaleString('en')} per second`,
    `one way, 100 bytes      ${Math.round(figures.messagesPerSecond).toLocaleString('en')} per second`,
    `bulk, 256 KiB messages  ${figures.bulkMegabytesPerSecond.toFixed(0)} MB/s`,
  ].join('\n');
}

if (import.meta.main) {
  if (process.argv.includes('--serve')) await serve();
  else {
    const { values } = parseArgs({ options: { seconds: { type: 'string', default: '2' } } });
    const figures = await measureTransport(Number(values.seconds));
    process.stdout.write(
      `${JSON.stringify({ bench: 'transport', ...figures })}\n${describeTransport(figures)}\n`,
    );
  }
}
