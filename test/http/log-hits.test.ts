/**
 * Log search counts the matches in the text as displayed, and returns the start of each matching
 * line.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { truncationMarker } from '../../src/core/lib/truncation-marker.ts';
import { LOG_HITS_MAX } from '../../src/http/limits.ts';
import { findInLog } from '../../src/http/routes/log-search.ts';
import type { LogEvent } from '../../src/runtime/api.ts';

/** Yields `text` as log events of `piece` bytes each. */
async function* printed(text: string, piece: number, fence = 1): AsyncGenerator<LogEvent> {
  const bytes = Buffer.from(text);
  for (let offset = 0; offset < bytes.length; offset += piece) {
    const part = bytes.subarray(offset, offset + piece);
    yield {
      type: 'output',
      fence,
      attempt: 1,
      offset,
      next: offset + part.length,
      bytes: part,
    };
  }
}

test('log search finds matches across chunk boundaries and reports the offset of each line', async () => {
  const sign = fc.constantFrom('a', 'A', 'b', 'ü', 'Ü', 'ß', '\n', '.', '\u001b[31m');
  await fc.assert(
    fc.asyncProperty(
      fc.array(sign, { maxLength: 60 }),
      fc.array(fc.constantFrom('a', 'b', 'ü', '.'), { minLength: 1, maxLength: 2 }),
      fc.integer({ min: 1, max: 20 }),
      async (signs, wanted, piece) => {
        const text = signs.join('');
        const found = await findInLog(printed(text, piece), wanted.join(''));
        let at = 0;
        let count = 0;
        const places: number[] = [];
        for (const line of text.split('\n')) {
          const seen = line.replaceAll('\u001b[31m', '').toLowerCase();
          const hits = seen.split(wanted.join('')).length - 1;
          count += hits;
          if (hits > 0) places.push(at);
          at += Buffer.byteLength(line) + 1;
        }
        assert.deepEqual(found, {
          count,
          lines: places.length,
          places: places.map((offset) => ({ fence: 1, offset })),
        });
      },
    ),
  );
});

test('log search ignores overwritten text and matches across colour codes', async () => {
  const text = 'error 1 %\rerror 2 %\rdone\r\nan \u001b[1;31merr\u001b[0mor\n';
  const { count, places } = await findInLog(printed(text, 1000), 'Error');
  assert.deepEqual([count, places], [1, [{ fence: 1, offset: text.indexOf('an ') }]]);
});

test('log search offsets stay correct in truncated logs and across executions', async () => {
  const mark = Buffer.from(truncationMarker(5000));
  const { places } = await findInLog(
    (async function* (): AsyncGenerator<LogEvent> {
      yield* printed('one\nno en', 4);
      yield { type: 'output', fence: 1, attempt: 1, offset: 9, next: 5009, bytes: mark };
      yield {
        type: 'output',
        fence: 1,
        attempt: 1,
        offset: 5009,
        next: 5013,
        bytes: Buffer.from('one\n'),
      };
      yield { type: 'lost', fence: 2, attempt: 2, node: 'a', why: 'node' };
      yield* printed('two\none', 3, 3);
    })(),
    'one',
  );
  assert.deepEqual(
    places.map(({ fence, offset }) => `${fence}.${offset}`),
    ['1.0', '1.5009', '3.4'],
  );
});

test('log search counts all matching lines but returns only the most recent', async () => {
  const lines = 3 * LOG_HITS_MAX;
  const found = await findInLog(printed('ab ab\n'.repeat(lines), 131_072), 'ab');
  assert.deepEqual(
    [found.count, found.lines, found.places.length],
    [2 * lines, lines, LOG_HITS_MAX],
  );
  assert.deepEqual(found.places.at(-1), { fence: 1, offset: 6 * (lines - 1) });
});
