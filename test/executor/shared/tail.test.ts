import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { ERROR_MESSAGE_BYTES_MAX, TAIL_BYTES_MAX } from '../../../src/executor/shared/limits.ts';
import { clipText, Tail } from '../../../src/executor/shared/tail.ts';

function tailOf(...chunks: (string | Uint8Array)[]): string {
  const tail = new Tail();
  for (const chunk of chunks) tail.append(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  return tail.text();
}

test('log truncation leaves output unchanged if it is within the size limit', () => {
  assert.equal(tailOf(), '');
  assert.equal(tailOf('\u001b[31mred\u001b[0m\n', 'ünï\n'), '\u001b[31mred\u001b[0m\nünï\n');
});

test('log truncation cuts at a line boundary and reports how much was dropped', () => {
  const line = `${'x'.repeat(99)}\n`;
  const text = tailOf(line.repeat(1000));
  assert.match(text, /^\[98000 bytes cut\]\nxxx/);
  assert.equal(text.slice(text.indexOf('\n') + 1), line.repeat(20));
});

test('log truncation never splits a character or an ANSI colour sequence', () => {
  const text = tailOf('🪿'.repeat(2000));
  assert.ok(!text.includes('\ufffd') && text.endsWith('🪿'));
  const colours = tailOf('\u001b[38;5;196mx'.repeat(1000));
  assert.ok(
    ['x', '\u001b[38;5;196mx'].some((start) =>
      colours.slice(colours.indexOf('\n') + 1).startsWith(start),
    ),
  );
});

test('a log tail stays within its size limit and contains only whole characters', () => {
  const chunk = fc.oneof(
    fc.uint8Array({ maxLength: 3000 }),
    fc.string({ unit: 'grapheme', maxLength: 800 }).map((text) => Buffer.from(text)),
  );
  fc.assert(
    fc.property(fc.array(chunk, { maxLength: 8 }), (chunks) => {
      const text = tailOf(...chunks);
      assert.ok(Buffer.byteLength(text) <= TAIL_BYTES_MAX, `${Buffer.byteLength(text)} bytes`);
      const all = Buffer.concat(chunks).toString('utf8');
      const shown =
        text.startsWith('[') && all !== text ? text.slice(text.indexOf('\n') + 1) : text;
      assert.ok(all.endsWith(shown) || all.endsWith(shown.replace(/^\ufffd+/, '')));
      assert.ok(shown.length > 0 || all.length === 0 || all.endsWith('\n'));
    }),
  );
});

test('truncated text is valid Unicode and within its byte limit', () => {
  assert.equal(clipText('short', ERROR_MESSAGE_BYTES_MAX), 'short');
  fc.assert(
    fc.property(
      fc.string({ unit: 'binary', maxLength: 600 }),
      fc.integer({ min: 16, max: 1024 }),
      (text, bytesMax) => {
        const clipped = clipText(text, bytesMax);
        assert.ok(Buffer.byteLength(clipped) <= bytesMax && clipped.isWellFormed());
      },
    ),
  );
});
