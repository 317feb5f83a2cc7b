/** The list and the placeholders of `skein exec`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test from 'node:test';
import { readItems } from '../../../../../src/cli/commands/exec/inputs/items.ts';
import { itemDirectories } from '../../../../../src/cli/commands/exec/command/fragments.ts';
import { checkPlaceholders } from '../../../../../src/cli/commands/exec/inputs/placeholders.ts';
import { TestBed } from '../../../harness.ts';

const read = (text: string, encoding: BufferEncoding, endsWithNul = false): Promise<string[]> =>
  readItems(Readable.from([Buffer.from(text, encoding)]), endsWithNul);

test('a list may have a byte-order mark, empty lines and any kind of line ending', async () => {
  for (const [text, encoding] of [
    ['\ufeffa\r\né b\r\n', 'utf8'],
    ['\ufeffa\r\n\ufeffé b\r\n', 'utf8'],
    ['\ufeffa\r\né b\r\n', 'utf16le'],
    ['a\n \t\né b\n', 'utf8'],
    ['a\ré b\r', 'utf8'],
    ['a\n\n\né b', 'utf8'],
  ] as const)
    assert.deepEqual(await read(text, encoding), ['a', 'é b'], JSON.stringify(text));
});

test('items that end with a NUL byte are kept exactly, and never taken for UTF-16', async () => {
  const items = ['\ufeffa', '', ' ', 'b\rc'];
  assert.deepEqual(await read(`${items.join('\0')}\0`, 'utf8', true), items);
  assert.deepEqual(await read('a\0b\0', 'utf8', true), ['a', 'b']);
  await assert.rejects(read('a\0b\0', 'utf8'), /add -0/);
});

test('the error for a Latin-1 name says which item it is', async () => {
  await assert.rejects(read('a\ncafé.txt\n', 'latin1'), /is not UTF-8 text \(see line 2\)/);
  await assert.rejects(read('a\0café.txt\0', 'latin1', true), /Item 2 .*"café.txt"/);
});

test('a padded file name is a value, and draws a warning without --values', async (t) => {
  assert.deepEqual(await read('a \n \t\n', 'utf8'), ['a ']);
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'a.txt'), '');
  const padded = /warning: .* is not a file, but "a.txt" is.*API_UNREACHABLE/s;
  for (const [stdin, warning] of [
    ['a.txt \n', padded],
    [' a.txt', padded],
    ['"a.txt"', padded],
  ] as const) {
    assert.match((await bed.run(['exec', 'cat', '{}'], { stdin })).stderr, warning);
    assert.doesNotMatch((await bed.run(['exec', '--values', 'cat'], { stdin })).stderr, /warning/);
  }
  assert.doesNotMatch(
    (await bed.run(['exec', '-0', 'cat'], { stdin: ' \0b \0' })).stderr,
    /warning/,
  );
});

test("GNU parallel's other placeholders are refused, but numbers and shell code are not", () => {
  for (const word of '{12.} {1/} {2//} {1/.} {%} {##} {..} {/..} {+/} {=s/a/b/=} {1=uq=}'.split(
    ' ',
  ))
    assert.throws(
      () => checkPlaceholders(['echo', '{2}', `a${word}b`]),
      ({ message }: Error) => message.startsWith(`${word} is`),
      word,
    );
  assert.throws(() => checkPlaceholders(['echo', '{=', 's/a/b/', '=}']), /\{= s\/a\/b\/ =\}/);
  for (const word of ['{1}', '{-1}'])
    assert.ok(checkPlaceholders(['echo', `a${word}b`])?.includes(` ${word} is`), word);
  for (const word of String.raw`{} {/.} {#} {a,b} {1..3} {1,2} [0-9]{3} \d{4} (a){2} {a=1}`.split(
    ' ',
  ))
    assert.equal(checkPlaceholders(['echo', word, '${1}', '${##}']), undefined, word);
});

test('a command with a numbered placeholder still runs, and --literal silences the warning', async (t) => {
  const bed = new TestBed(t);
  const warned = await bed.run(['exec', 'echo', '{}', '{1}'], { stdin: 'a' });
  assert.match(warned.stderr, /warning: \{1\} is a placeholder of GNU parallel.*API_UNREACHABLE/s);
  assert.doesNotMatch((await bed.run(['exec', '--literal', 'echo', '{1}'])).stderr, /warning/);
});

test('the directory before any placeholder is found', () => {
  assert.deepEqual(itemDirectories(['cp', 'a/{/}', 'b/c/{/.}.x', 'd/{#}', '{//}/e']), [
    'a',
    'b/c',
    'd',
  ]);
});
