/** Timestamps and step boundaries, from the writer of a log to the lines that a reader sees. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { LogIndexReader, markLine, type LogMark } from '../../../src/core/lib/log-index.ts';
import { truncationMarker } from '../../../src/core/lib/truncation-marker.ts';
import { LogIndexWriter } from '../../../src/executor/process/log-index-writer.ts';
import { LineStamper } from '../../../src/http/streams/line-stamper.ts';
import type { LogEvent } from '../../../src/runtime/api.ts';
import { LogAnnotations } from '../../../src/runtime/logs/annotations.ts';

const indexOf = (marks: readonly LogMark[]): string =>
  marks.map((mark, at) => markLine(mark, marks[at - 1])).join('');

function annotationsOf(index: string, from = 0): LogAnnotations {
  const execution = { fence: 1, attempt: 1 };
  const annotations = new LogAnnotations({ execution, from, timestamps: true, steps: true });
  annotations.addIndex(index);
  return annotations;
}

function output(offset: number, text: string, next = offset + text.length) {
  return { type: 'output', fence: 1, attempt: 1, offset, next, bytes: Buffer.from(text) } as const;
}

/** Renders events as lines that begin with their time, and boundaries as `<name>`. */
function shown(events: readonly LogEvent[]): string {
  const stamper = new LineStamper();
  const show = (event: LogEvent): string => {
    if (event.type !== 'output') return event.type === 'step' ? `<${event.name}>` : '';
    const times = event.times?.map(({ offset, at }) => ({ offset, at: String(at) }));
    return Buffer.from(stamper.stamp(event.bytes, { ...event, times })).toString();
  };
  return events.map(show).join('');
}

test('the module log index records timestamps and step boundaries however the output is split', () => {
  const entry = fc.record({
    isStep: fc.boolean(),
    name: fc.string({ unit: 'grapheme', maxLength: 8 }),
    text: fc.stringMatching(/^[a-z ]{0,9}$/),
    afterMs: fc.oneof(fc.integer({ min: 10, max: 10 ** 7 }), fc.constant(-5000)),
  });
  fc.assert(
    fc.property(fc.array(entry), fc.integer({ min: 1, max: 40 }), (entries, size) => {
      const writer = new LogIndexWriter();
      let [at, printed, expected] = [10 ** 12, '', ''];
      for (const { isStep, name, text, afterMs } of entries) {
        at += afterMs;
        if (isStep) writer.step(printed.length, at, { name });
        else writer.output(printed.length, at);
        expected += isStep ? `<${name}>` : `${at} ${text}\n`;
        if (!isStep) printed += `${text}\n`;
      }
      const index = writer.takeUnwritten();
      const annotations = annotationsOf('');
      for (let from = 0; from < index.length; from += size)
        annotations.addIndex(index.slice(from, from + size));
      const events: LogEvent[] = [];
      for (let from = 0; from < printed.length; from += size)
        events.push(...annotations.annotate(output(from, printed.slice(from, from + size))));
      assert.equal(shown([...events, ...annotations.boundariesUpTo(printed.length)]), expected);
    }),
  );
});

test('a truncated log keeps its timestamps and step boundaries', () => {
  const index = indexOf([
    { offset: 0, at: 1 },
    { offset: 500, at: 2, step: { name: 'middle' } },
    { offset: 900, at: 3 },
    { offset: 1004, at: 4 },
  ]);
  const annotations = annotationsOf(index);
  const pieces = [
    output(0, 'a\n'),
    output(2, truncationMarker(998), 1000),
    output(1000, 'end\nz\n'),
  ];
  assert.match(
    shown(pieces.flatMap((piece) => annotations.annotate(piece))),
    /^1 a\n[^]*998[^]*\n<middle>3 end\n4 z\n$/,
  );
  assert.equal(shown(annotationsOf(index, 1000).annotate(pieces[2]!)), '3 end\n4 z\n');
});

test('a carriage return starts a new timestamped line, and CRLF counts as one line ending', () => {
  const index = indexOf([
    { offset: 0, at: 1 },
    { offset: 3, at: 2 },
  ]);
  assert.equal(shown(annotationsOf(index).annotate(output(0, '1%\r2%\r\n'))), '1 1%\r2 2%\r\n');
});

test('parsing of a module log index stops at a malformed line', () => {
  for (const bad of ['x', '-1 0', '0 -zz', '0 zzzzzzzzzzzz', '0 0 [1]', '0 0 ["a","maybe",0,0]']) {
    const reader = new LogIndexReader();
    reader.add(`0 5\n${bad}\n1 1\n`);
    assert.deepEqual(reader.marks, [{ offset: 0, at: 5 }], bad);
  }
});

test('the log index stays small after an hour of continuous output', () => {
  const writer = new LogIndexWriter();
  for (let ms = 0; ms < 3_600_000; ms += 5) writer.output(ms * 100, 10 ** 12 + ms);
  assert.equal(writer.short, undefined);
  assert.ok(writer.takeUnwritten().length < 1024 * 1024);
});
