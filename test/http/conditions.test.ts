/** A range request gets exactly that range or the whole file, never a different range. */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import {
  matchesIfNoneMatch,
  parseRangeHeader,
} from '../../src/http/server/conditional-requests.ts';

const tag = '"a"';
const part = (range: string, size = 100): unknown => parseRangeHeader({ range }, tag, size);

test('parses open-ended, bounded and suffix byte ranges', () => {
  assert.deepEqual(part('bytes=0-0'), { from: 0, to: 1 });
  assert.deepEqual(part('bytes=99-'), { from: 99, to: 100 });
  assert.deepEqual(part('Bytes=10-19'), { from: 10, to: 20 });
  assert.deepEqual(part('bytes=10-1000'), { from: 10, to: 100 });
  assert.deepEqual(part('bytes=-1000'), { from: 0, to: 100 });
});

test('ignores a malformed Range header and rejects a range past the end of the file', () => {
  for (const range of ['', 'bytes=', 'bytes=-', 'bytes=9-1', 'bytes=0-1,5-6', 'lines=1-2', '1-2'])
    assert.equal(part(range), 'whole', range);
  assert.equal(part('bytes=0-', 0), 'whole');
  for (const range of ['bytes=100-', 'bytes=100-200', 'bytes=-0', `bytes=${'9'.repeat(400)}-`])
    assert.equal(part(range), 'none', range);
});

test('a parsed byte range never extends beyond the file', () => {
  fc.assert(
    fc.property(
      fc.oneof(fc.string(), fc.stringMatching(/^bytes=\d{0,4}-\d{0,4}$/)),
      fc.nat(2000),
      (range, size) => {
        const found = parseRangeHeader({ range }, tag, size);
        if (typeof found === 'object')
          assert.ok(0 <= found.from && found.from < found.to && found.to <= size);
      },
    ),
  );
});

test('conditional requests match an ETag in any form, including in a list', () => {
  for (const known of [tag, `W/${tag}`, '*', `"b" , ${tag}`])
    assert.equal(matchesIfNoneMatch({ 'if-none-match': known }, tag), true, known);
  for (const known of ['', 'a', '"ab"'])
    assert.equal(matchesIfNoneMatch({ 'if-none-match': known }, tag), false);
  assert.equal(matchesIfNoneMatch({}, tag), false);
});
