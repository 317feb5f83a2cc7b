/** Tests that the last lines of a log are found across executions without reading the rest. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { LogRef } from '../../../src/core/cell/spec/types.ts';
import { nodeId, type Cid, type RunId } from '../../../src/core/lib/ids.ts';
import { truncationMarker } from '../../../src/core/lib/truncation-marker.ts';
import type { LogEvent, LogOptions } from '../../../src/runtime/api.ts';
import type { LogResponse } from '../../../src/runtime/logs/requests.ts';
import { LogFollower } from '../../../src/runtime/logs/follower.ts';
import { LOG_PIECE_BYTES } from '../../../src/runtime/logs/limits.ts';
import type { ExecutionLog } from '../../../src/runtime/logs/view.ts';
import { FakeContext } from '../fake-context.ts';

interface Printed {
  readonly state: ExecutionLog['state'];
  readonly text: string;
  /** The number of bytes truncated from the middle. */
  readonly cut: number;
}

const ABSENT: LogResponse = { offset: 0, bytes: new Uint8Array(0), over: true };

/** A module with several executions, read from a node that has none of its log in memory. */
class Lab {
  bytesRead = 0;
  /** Replaces the responses of the node that runs the module. */
  respond: (() => LogResponse | undefined) | undefined;
  /** Called whenever the reader has received an event. */
  onEvent: (() => void) | undefined;
  isFinal = false;
  /** An offset that is truncated whenever it is requested. */
  vanishingAt = -1;
  #printed: readonly Printed[] = [];
  #bytes: readonly Buffer[] = [];
  /** The logs as stored blobs. */
  #stored: readonly Buffer[] = [];

  constructor(printed: readonly Printed[]) {
    this.print(printed);
  }

  /** Replaces the executions and their output. */
  print(printed: readonly Printed[]): void {
    this.#printed = printed;
    this.#bytes = printed.map(({ text }) => Buffer.from(text));
    this.#stored = printed.map(({ cut }, at) => {
      const bytes = this.#bytes[at]!;
      if (cut === 0) return bytes;
      const cutAt = this.#cutAt(at);
      const mark = Buffer.from(truncationMarker(cut));
      return Buffer.concat([bytes.subarray(0, cutAt), mark, bytes.subarray(cutAt + cut)]);
    });
  }

  read(options: LogOptions): readonly LogEvent[] {
    const fake = new FakeContext();
    const follower = new LogFollower({
      context: fake.context,
      asks: {
        ask: (node, fence, offset, wait, done) => {
          const from = offset === this.vanishingAt ? offset + 1 : offset;
          if (this.respond === undefined) return this.#ask(node, fence, from, wait, done);
          done(this.respond());
          return () => undefined;
        },
      },
      look: (done) =>
        done(undefined, {
          runId: 'run' as RunId,
          module: 'm',
          phase: 'running',
          final: this.isFinal,
          executions: this.#printed.map((_, at) => this.#execution(at)),
        }),
      readBlob: ({ cid }, from, length, done) => {
        const part = this.#stored[Number(cid)]!.subarray(from, from + length);
        this.bytesRead += part.byteLength;
        done(undefined, part);
      },
      follow: false,
      attempt: 0,
      after: options.after,
      before: options.before,
      tail: options.tail,
    });
    const events: LogEvent[] = [];
    while (events.at(-1)?.type !== 'end') {
      const count = events.length;
      follower.next((error, event) => {
        assert.equal(error, undefined);
        events.push(event!);
        this.onEvent?.();
      });
      fake.pass(1000);
      assert.ok(events.length > count, 'the reader waits');
    }
    return events;
  }

  #cutAt(at: number): number {
    const { cut } = this.#printed[at]!;
    return cut === 0 ? 0 : Math.floor((this.#bytes[at]!.length - cut) / 2);
  }

  #execution(at: number): ExecutionLog {
    const one = this.#printed[at]!;
    const { state, cut } = one;
    const log: LogRef = {
      cid: String(at) as Cid,
      size: this.#stored[at]!.length,
      cut,
      cutAt: this.#cutAt(at),
    };
    const inBlob = state === 'ended' && (cut > 0 || one.text.length > 10);
    return {
      fence: at + 1,
      attempt: at + 1,
      nodeId: nodeId('a'),
      node: 'a',
      state,
      code: state === 'ended' ? 'MODULE_EXIT' : '',
      tail: state === 'ended' && !inBlob ? one.text : '',
      log: inBlob ? log : null,
    };
  }

  /** Responds like the node running the module, which may return a short piece. */
  readonly #ask = (
    _node: unknown,
    fence: number,
    offset: number,
    _wait: boolean,
    done: (answer: LogResponse) => void,
  ): (() => void) => {
    const { cut, state } = this.#printed[fence - 1]!;
    const cutAt = this.#cutAt(fence - 1);
    const isGone = cut > 0 && offset >= cutAt && offset < cutAt + cut;
    const from = isGone ? cutAt + cut : offset;
    const end = from < cutAt ? cutAt : Infinity;
    const border = (Math.floor(from / 100_000) + 1) * 100_000;
    const bytes = this.#bytes[fence - 1]!.subarray(
      from,
      Math.min(from + LOG_PIECE_BYTES, border, end),
    );
    this.bytesRead += bytes.byteLength;
    done(state === 'running' ? { over: false, offset: from, bytes } : ABSENT);
    return () => undefined;
  };
}

function textOf(events: readonly LogEvent[]): string {
  return Buffer.concat(
    events.flatMap((event) => (event.type === 'output' ? [event.bytes] : [])),
  ).toString();
}

const lines = (count: number, width: number): string =>
  Array.from({ length: count }, (_, at) => `${String(at).padStart(width, '0')}\n`).join('');

const anyPrinted = fc.record({
  state: fc.constantFrom('ended' as const, 'running' as const, 'lost' as const),
  text: fc
    .array(fc.string({ unit: fc.constantFrom('a', 'ü', '\n', '\r') }), { maxLength: 8 })
    .map((parts) => parts.join('')),
  cut: fc.constant(0),
});

test('tailing a module log returns the lines before any given position, even across executions', () => {
  fc.assert(
    fc.property(
      fc.array(anyPrinted, { maxLength: 4 }),
      fc.nat(12),
      fc.nat(200),
      (printed, tail, cutOff) => {
        const lab = new Lab(printed);
        const all = lab.read({});
        const places = all.flatMap((event) =>
          event.type === 'output' ? [{ fence: event.fence, offset: event.next }] : [],
        );
        const before = places[cutOff % (places.length + 1)];
        const known = lab.read(before === undefined ? {} : { before });
        const expected = linesOf(known).slice(tail === 0 ? Infinity : -tail);
        const found = lab.read(before === undefined ? { tail } : { tail, before });
        assert.deepEqual(linesOf(found), expected);
      },
    ),
  );
});

/** Returns the lines of each execution, with or without a final newline. */
function linesOf(events: readonly LogEvent[]): string[] {
  const byFence = new Map<number, string>();
  for (const event of events)
    if (event.type === 'output')
      byFence.set(
        event.fence,
        (byFence.get(event.fence) ?? '') + Buffer.from(event.bytes).toString('latin1'),
      );
  return [...byFence.values()].flatMap((text) => text.match(/[^\n]*\n|[^\n]+$/g) ?? []);
}

for (const state of ['ended', 'running'] as const)
  for (const cut of [0, 6_000_000])
    test(`tailing a long module log reads only its end (${state}${cut === 0 ? '' : ', truncated'})`, () => {
      const text = lines(150_000, 99);
      const lab = new Lab([{ state, text, cut }]);
      const events = lab.read({ tail: 3 });
      assert.equal(textOf(events), text.slice(-300));
      assert.deepEqual(
        events.map(({ type }) => type),
        ['execution', 'output', 'end'],
      );
      const [execution] = events;
      assert.equal(execution?.type === 'execution' && execution.from, text.length - 300);
      assert.ok(lab.bytesRead < 4_000_000, String(lab.bytesRead));
      const output = events[1] as Extract<LogEvent, { type: 'output' }>;
      const before = { fence: output.fence, offset: output.offset };
      assert.equal(textOf(lab.read({ tail: 2, before })), text.slice(-500, -300));
      if (cut === 0) return;
      // Read up to the truncation marker, and then the lines before it.
      const end = (text.length - cut) / 2;
      const atMark = { fence: 1, offset: end + cut + 100 };
      const [, mark] = lab.read({ tail: 2, before: atMark }) as Extract<
        LogEvent,
        { type: 'output' }
      >[];
      assert.equal(Buffer.from(mark!.bytes).toString(), truncationMarker(cut));
      assert.equal(mark!.offset, end);
      const above = lab.read({ tail: 2, before: { fence: 1, offset: mark!.offset } });
      assert.equal(textOf(above), text.slice(end - 200, end));
    });

test('tailing a very long line returns its last MiB without splitting a character', () => {
  const lab = new Lab([{ state: 'ended', text: 'ü'.repeat(2_000_000), cut: 0 }]);
  const text = textOf(lab.read({ tail: 1 }));
  assert.ok(text.length > 500_000 && text.length < 600_000, String(text.length));
  assert.match(text, /^ü+$/);
});

test('tailing a module log reports every execution, including lost ones', () => {
  const lab = new Lab([
    { state: 'lost', text: '', cut: 0 },
    { state: 'ended', text: lines(3, 9), cut: 0 },
    { state: 'running', text: lines(2, 9), cut: 0 },
  ]);
  const told = lab.read({ tail: 100 }).filter(({ type }) => type !== 'output');
  assert.deepEqual(
    told.map((event) => [event.type, 'code' in event ? event.code : '']),
    [
      ['lost', ''],
      ['execution', 'MODULE_EXIT'],
      ['execution', ''],
      ['end', ''],
    ],
  );
});

test('tailing does not wait for an execution that has not begun, or whose node is silent', () => {
  for (const [response, types] of [
    [ABSENT, ['execution', 'output', 'execution', 'end']],
    [undefined, ['execution', 'output', 'execution', 'lost', 'end']],
  ] as const) {
    const lab = new Lab([
      { state: 'ended', text: 'one\ntwo\nthree\n', cut: 0 },
      { state: 'running', text: '', cut: 0 },
    ]);
    lab.respond = () => response;
    const events = lab.read({ tail: 1 });
    assert.deepEqual(
      events.map(({ type }) => type),
      types,
    );
    const output = events.flatMap((event) => (event.type === 'output' ? [event.bytes] : []));
    assert.equal(Buffer.concat(output).toString(), 'three\n');
  }
});

for (const state of ['running', 'ended'] as const) {
  test(`tailing omits an execution that becomes readable only after the search (${state})`, () => {
    const first: Printed = { state: 'ended', text: 'one\ntwo\n', cut: 0 };
    const lab = new Lab([first, { state: 'running', text: '', cut: 0 }]);
    lab.respond = () => ABSENT;
    lab.onEvent = () => {
      lab.respond = undefined;
      lab.print([first, { state, text: lines(1000, 9), cut: 0 }]);
    };
    assert.equal(textOf(lab.read({ tail: 1 })), 'two\n');
  });

  test(`tailing omits what is printed after the search, and is then not final (${state})`, () => {
    const lab = new Lab([{ state: 'running', text: lines(5, 9), cut: 0 }]);
    lab.onEvent = () => {
      const grown: Printed = { state, text: lines(1000, 9), cut: 0 };
      lab.print([grown, grown]);
      lab.isFinal = state === 'ended';
    };
    const events = lab.read({ tail: 2 });
    assert.equal(textOf(events), '000000003\n000000004\n');
    assert.deepEqual(events.at(-1), { type: 'end', phase: 'running', final: false });
  });
}

test('tailing finds the last lines of an execution that becomes readable at the last search', () => {
  const lab = new Lab([{ state: 'running', text: lines(1000, 9), cut: 0 }]);
  let refusals = 0;
  lab.respond = () => {
    if (++refusals === 2) lab.respond = undefined;
    return ABSENT;
  };
  assert.equal(textOf(lab.read({ tail: 1 })), '000000999\n');
});

test('tailing a log that is truncated during every search returns what the last one reached', () => {
  const text = lines(LOG_PIECE_BYTES / 3, 9);
  const lab = new Lab([{ state: 'running', text, cut: 0 }]);
  lab.vanishingAt = text.length - 2 * LOG_PIECE_BYTES;
  assert.equal(textOf(lab.read({ tail: 1_000_000 })), text.slice(-LOG_PIECE_BYTES));
});
