/** The format of a blob stream, and the sender's timers and window, without sockets. */
import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import test from 'node:test';
import {
  IDLE_MS,
  STALL_MS,
  TICK_MS,
  WINDOW_BYTES_MAX,
  WINDOW_BYTES_MIN,
} from '../../../../src/io/libp2p/blob-stream/limits.ts';
import {
  CHECK,
  LAST,
  PART,
  segmentHeader,
  SegmentReader,
} from '../../../../src/io/libp2p/blob-stream/segments.ts';
import { SendWindow } from '../../../../src/io/libp2p/blob-stream/send-window.ts';
import { StreamSender } from '../../../../src/io/libp2p/blob-stream/sender.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { MESSAGE_BYTES_MAX } from '../../../../src/protocol/limits.ts';

function segment(type: number, text = ''): Buffer {
  return Buffer.concat([segmentHeader(type, text.length), Buffer.from(text)]);
}

function readerInto(events: string[]): SegmentReader {
  return new SegmentReader({
    message: (bytes) => events.push(Buffer.from(bytes).toString()),
    check: () => events.push('check'),
  });
}

test('messages are reassembled from chunks of any size', () => {
  const stream = Buffer.concat([
    segment(PART, 'ab'),
    segment(CHECK),
    segment(LAST, 'c'),
    segment(LAST, 'd'),
    segment(LAST),
  ]);
  for (let size = 1; size <= stream.length; size++) {
    const events: string[] = [];
    const reader = readerInto(events);
    for (let at = 0; at < stream.length; at += size)
      assert.ok(reader.push(stream.subarray(at, at + size)));
    assert.deepEqual(events, ['check', 'abc', 'd', '']);
  }
});

test('unknown segments and oversized messages are malformed', () => {
  const oversized = Buffer.concat([segment(PART, 'a'), segmentHeader(LAST, MESSAGE_BYTES_MAX)]);
  for (const bytes of [segment(3), segment(CHECK, 'a'), oversized])
    assert.equal(readerInto([]).push(bytes), false);
});

test('the window grows under a backlog or on a fast link, and shrinks when the link queues data', () => {
  const window = new SendWindow();
  const settledAt = (roundTripMs: number, isBacklogged: boolean, burstBytes = 100): number => {
    for (let round = 0; round < 10; round++)
      window.adjust({ bytes: window.bytes, roundTripMs, burstBytes, isBacklogged });
    return window.bytes;
  };
  assert.equal(settledAt(100, false), WINDOW_BYTES_MIN);
  assert.equal(settledAt(120, true), WINDOW_BYTES_MAX);
  assert.equal(settledAt(200, true), WINDOW_BYTES_MIN);
  assert.equal(settledAt(1, false), WINDOW_BYTES_MIN);
  assert.equal(settledAt(1, false, 50_000), WINDOW_BYTES_MAX);
});

test('the window stays open when the latency of a link rises from 20 to 100 ms', () => {
  const window = new SendWindow();
  for (const roundTripMs of [20, 100, 100, 100])
    window.adjust({ bytes: window.bytes, roundTripMs, burstBytes: 0, isBacklogged: true });
  assert.equal(window.bytes, WINDOW_BYTES_MAX);
});

for (const [what, answers, afterMs, expected] of [
  ['is idle', 2, IDLE_MS, undefined],
  ['is not acknowledged', 1, STALL_MS, 'the peer did not respond'],
] as const)
  test(`a stream ends when it ${what}`, (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const clock: Pick<Clock, 'now' | 'settle' | 'setTimer'> = {
      now: () => 0,
      settle: (callback) => callback(),
      setTimer: (ms, callback) => {
        const timer = setTimeout(callback, ms);
        return { cancel: () => clearTimeout(timer) };
      },
    };
    const pass = (ms: number): void => {
      for (let passed = 0; passed < ms; passed += TICK_MS) t.mock.timers.tick(TICK_MS);
    };
    const ends: unknown[] = [];
    const sender = new StreamSender(clock as Clock, (failure) => ends.push(failure));
    const socket = new Duplex({
      read: () => undefined,
      write: (_bytes, _encoding, done) => done(),
    });
    sender.send(Uint8Array.of(1));
    sender.attach(socket);
    for (let answer = 0; answer < answers; answer++) {
      socket.emit('data', Uint8Array.of(0));
      pass(TICK_MS);
    }
    pass(afterMs - 2 * TICK_MS);
    assert.equal(ends.length, 0);
    pass(2 * TICK_MS);
    assert.deepEqual(ends, [expected]);
  });
