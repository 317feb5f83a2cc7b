/** Measures modelled links, whose true round trip and bandwidth are known. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { PIECE, PIECE_BYTES, pull, type PullStream } from '../../../src/io/libp2p/bench/pull.ts';

/** A link with an unlimited send buffer, in virtual time. */
class ModelLink implements PullStream {
  /** The longest time that a heartbeat would have waited behind the data. */
  queueMsMax = 0;
  readonly #bytesPerMs: number;
  readonly #oneWayMs: number;
  readonly #inFlight: { at: number; bytes: number }[] = [];
  #now = 0;
  #freeAt = 0;

  constructor(bytesPerSecond: number, roundTripMs: number) {
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#oneWayMs = roundTripMs / 2;
  }

  send(requests: Uint8Array): void {
    const arrivesAt = this.#now + this.#oneWayMs;
    for (const request of requests) {
      const bytes = request === PIECE ? PIECE_BYTES : 1;
      this.#freeAt = Math.max(this.#freeAt, arrivesAt) + bytes / this.#bytesPerMs;
      this.queueMsMax = Math.max(this.queueMsMax, this.#freeAt - arrivesAt);
      this.#inFlight.push({ at: this.#freeAt + this.#oneWayMs, bytes });
    }
  }

  receive(): Promise<number> {
    const { at, bytes } = this.#inFlight.shift()!;
    this.#now = at;
    return Promise.resolve(bytes);
  }

  now(): number {
    return this.#now;
  }
}

for (const [rate, tripMs, durationMs] of [
  [125_000, 20, 1000],
  [12_500_000, 1, 1000],
  [12_500_000, 40, 1000],
  [2_500_000, 300, 5000],
] as const)
  test(`measures a link with ${rate} bytes/s bandwidth and ${tripMs} ms latency without flooding it`, async () => {
    const link = new ModelLink(rate, tripMs);
    const { bytesPerSecond, roundTripMs } = await pull(link, { durationMs, bytesMax: 2 ** 27 });
    assert.ok(Math.abs(bytesPerSecond / rate - 1) < 0.1, `${bytesPerSecond} bytes/s`);
    assert.ok(Math.abs(roundTripMs - tripMs) < 0.1, `${roundTripMs} ms`);
    assert.ok(link.queueMsMax < 500, `a queue of ${link.queueMsMax} ms`);
    assert.ok(link.now() < durationMs + 10 * tripMs + 500, `ended after ${link.now()} ms`);
  });

test('a bandwidth test on a fast link stops at the transfer size limit', async () => {
  const { bytes } = await pull(new ModelLink(1e9, 1), { durationMs: 1000, bytesMax: 2 ** 20 });
  assert.equal(bytes, 2 ** 20);
});
