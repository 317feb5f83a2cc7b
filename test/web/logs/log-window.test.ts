/**
 * Tests that the log window tracks line positions however the output is chunked, and that its size
 * stays bounded.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { LogEventJson } from '../../../src/http/views/events.ts';
import { noteBetween, LogWindow, logPositionOf } from '../../../src/web/logs/log-window.ts';

/** Returns the log events that a node would send for `text`, in chunks of `piece` characters. */
function told(text: string, piece: number, fence = 1, from = 0): LogEventJson[] {
  const events: LogEventJson[] = [];
  let offset = from;
  const signs = Array.from(text);
  for (let at = 0; at < signs.length; at += piece) {
    const part = signs.slice(at, at + piece).join('');
    const next = offset + Buffer.byteLength(part);
    events.push({ type: 'output', fence, attempt: 1, offset, next, text: part });
    offset = next;
  }
  return events;
}

const shown = (log: LogWindow): string[] =>
  log.blocks.flatMap(({ fence, lines }) =>
    lines.map(({ offset, text }) => `${logPositionOf(fence, offset)} ${text}`),
  );

test("the log viewer's line offsets are correct regardless of how the output is split or loaded", () => {
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom('a', 'ü', '😀', '\n'), { maxLength: 40 }),
      fc.integer({ min: 1, max: 9 }),
      fc.nat(40),
      (signs, piece, middle) => {
        const text = signs.join('');
        let at = 0;
        const expected = (text.match(/[^\n]*\n|[^\n]+$/g) ?? []).map((line) => {
          const place = `1.${at} ${line.replace('\n', '')}`;
          at += Buffer.byteLength(line);
          return place;
        });
        const whole = new LogWindow();
        for (const event of told(text, piece)) whole.take(event);
        assert.deepEqual(shown(whole), expected);
        // Load from the start of a line in the middle, then prepend the earlier text.
        const start = text.lastIndexOf('\n', middle) + 1;
        const later = new LogWindow();
        const before = text.slice(0, start);
        for (const event of told(text.slice(start), piece, 1, Buffer.byteLength(before)))
          later.take(event);
        later.takeBefore(told(before, piece));
        assert.deepEqual(shown(later), expected);
      },
    ),
  );
});

test('the log viewer keeps byte offsets correct around invalid UTF-8 and truncation markers', () => {
  const log = new LogWindow();
  const bytes = Buffer.from([0x61, 0xff, 0x0a, 0x62, 0x0a]);
  const common = { type: 'output', fence: 1, attempt: 1 } as const;
  log.take({ ...common, offset: 0, next: 5, base64: bytes.toString('base64') });
  log.take({ ...common, offset: 5, next: 905, text: '\n[900 bytes]\n' });
  log.take({ ...common, offset: 905, next: 907, text: 'c\n' });
  assert.deepEqual(shown(log), ['1.0 a\ufffd', '1.3 b', '1.5 ', '1.5 [900 bytes]', '1.905 c']);
});

test("the log viewer's buffer stays within its limits, and loading resumes at the first dropped line [full]", () => {
  const log = new LogWindow();
  const line = 'x'.repeat(99);
  for (const event of told(`${line}\n`.repeat(10_000), 7000)) {
    log.take(event);
    if (log.isFull) log.dropFirst();
  }
  assert.ok(shown(log).length <= 4000 && shown(log).length > 3000, String(shown(log).length));
  assert.equal(log.next, '1.1000000');
  const start = Number(log.start.split('.')[1]);
  log.takeBefore(told(`${line}\n`.repeat(1000), 7000, 1, start - 100_000));
  assert.ok(log.dropLast());
  const after = Number(log.next.split('.')[1]);
  assert.ok(after < 1_000_000 && after % 100 === 0);
  assert.equal(shown(log).at(-1), `1.${after - 100} ${line}`);
});

test('the log viewer stops reading at its line limit and can resume from there', () => {
  const log = new LogWindow();
  const [event] = told('one\ntwo\nthree\nfour', 100);
  log.take(event!, 2);
  assert.deepEqual([shown(log), log.next], [['1.0 one', '1.4 two'], '1.8']);
  log.take(told('three\nfour', 100, 1, 8)[0]!);
  assert.deepEqual(shown(log).slice(2), ['1.8 three', '1.14 four']);
});

test('the log viewer uses bounded memory for a progress bar that never ends', () => {
  const log = new LogWindow();
  for (let percent = 0; percent < 3000; percent++)
    for (const event of told(`\r${'#'.repeat(100)} ${percent}`, 1000, 1, 105 * percent))
      log.take(event);
  const { text } = log.blocks[0]!.lines[0]!;
  assert.ok(text.length < 70_000 && text.endsWith('# 2999'));
});

test('the log viewer shows an explanatory note between two executions of a module', () => {
  const first = { fence: 1, attempt: 1, node: 'chen', code: '' };
  const second = { fence: 2, attempt: 2, node: 'anser', code: '' };
  assert.equal(noteBetween(undefined, first), '');
  assert.equal(noteBetween(undefined, second), 'Attempt 2 on anser');
  assert.equal(
    noteBetween({ ...first, lost: 'node' }, second),
    'Node chen was lost, along with the rest of this log; restarted on anser',
  );
  assert.equal(
    noteBetween({ ...first, code: 'MODULE_EXIT' }, second),
    'Attempt 1 failed (MODULE_EXIT); restarted on anser',
  );
  assert.equal(noteBetween(second, undefined), '');
});
