/** Goal: stored sentences never change, and each is shown in its display wording. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { errors, losses, notes, reasons } from '../../../../src/core/cell/spec/sentence-table.ts';
import {
  beginsAs,
  sentence,
  shownError,
  shownNote,
  shownReason,
  valuesIn,
  type SentenceCode,
} from '../../../../src/core/cell/spec/sentences.ts';
import { jsonProblem } from '../../../../src/core/lib/json-text.ts';
import { combinationsOfValue } from '../../../../src/core/lib/matrix/combinations.ts';
import { sizeText } from '../../../../src/core/text/size.ts';
import type { Json } from '../../../../src/records/json.ts';

type Rows = Readonly<Record<string, { readonly stored: string; readonly shown?: string }>>;

const kinds: readonly Rows[] = [notes, reasons, losses, errors];
const all = kinds.flatMap((rows) => Object.entries(rows));

function placeholders(template: string): string[] {
  return Array.from(template.matchAll(/\{(\w+)\}/g), ([, name]) => name!);
}

function filled(template: string): string {
  return template.replaceAll(/\{(\w+)\}/g, '<$1>');
}

test('stored message templates match existing logs and snapshots byte for byte', () => {
  // Add new sentences to this file. Never edit or remove a line of it.
  const frozen = readFileSync(new URL('stored-sentences.json', import.meta.url), 'utf8');
  const stored = Object.fromEntries(all.map(([code, row]) => [code, row.stored]));
  assert.deepEqual(stored, JSON.parse(frozen));
  assert.equal(Object.keys(stored).length, all.length, 'two kinds use the same code');
});

test('stored messages defined outside the template file also keep their exact wording', () => {
  const deep = JSON.parse('['.repeat(100) + ']'.repeat(100)) as Json;
  assert.deepEqual(
    [Infinity, '\ud800', { '\ud800': 1 }, new Uint8Array(1), undefined].map((value) =>
      jsonProblem(value),
    ),
    [
      'Infinity is not a JSON number',
      'text with half of a surrogate pair',
      'a key with half of a surrogate pair',
      'bytes are not JSON',
      'undefined is not JSON',
    ],
  );
  assert.equal(jsonProblem(deep), 'nested deeper than 64');
  const matrices: readonly (readonly [Json, string])[] = [
    [1, 'is neither a map of lists nor a list of combinations'],
    [{ os: 1 }, 'has no list for os'],
    [[1], 'has something else than maps under include'],
    [{ os: [1, 2, 3] }, 'has 3 combinations, at most 2 are allowed'],
    [[{ a: 1 }, { a: 2 }, { a: 3 }], 'has 3 combinations, at most 2 are allowed'],
  ];
  for (const [value, message] of matrices)
    assert.throws(() => combinationsOfValue({ value }, 2), { message });
  assert.equal(sizeText(1.5 * 2 ** 30), '1.5 GiB');
});

test('every message template round-trips and displays all its values', () => {
  for (const [code, { stored, shown = stored }] of all) {
    const values = Object.fromEntries(placeholders(stored).map((name) => [name, `<${name}>`]));
    const text = (sentence as (code: string, values: object) => string)(code, values);
    assert.equal(text, filled(stored));
    assert.deepEqual(valuesIn(text, code as SentenceCode), values);
    assert.deepEqual(placeholders(shown).sort(), placeholders(stored).sort(), code);
    const expected = filled(shown);
    if (code in reasons) assert.equal(shownReason(text), expected);
    else if (code in losses)
      assert.equal(shownNote(`runs again: ${text}`), `running again because ${expected}`);
    else assert.equal(shownNote(text), expected);
    if (code in errors)
      assert.equal(shownError({ code: 'MODULE_FOREACH', message: text })?.message, expected);
  }
});

test('stored messages are converted to their current wording even when nested in other messages', () => {
  assert.equal(
    shownNote(
      'the run failed: OUTPUT_LOST: outputs a, b of split[2] (n1, n2 had them) are lost, for the 8th time',
    ),
    'the run failed: OUTPUT_LOST: outputs a, b of split[2] (stored on n1, n2) were lost for the 8th time',
  );
  assert.equal(
    shownNote('the run was cancelled: the same request is run ab3d'),
    'the run was cancelled: duplicate of run ab3d, which has the same request key',
  );
});

test('unrecognised, truncated and user-written messages are displayed unchanged', () => {
  for (const text of [
    '',
    'not wanted {run} $&',
    'node  was',
    'executed twice, also on n1: the clu',
  ])
    assert.deepEqual([shownNote(text), shownReason(text)], [text, text]);
  const text = sentence('listEmpty');
  assert.equal(shownReason(text), text);
  for (const note of [`the run was cancelled: ${text}`, 'its `if` is false: a (loss 1 of 3)'])
    assert.equal(shownNote(note), note);
  const thrown = { code: 'MODULE_THREW', message: text };
  assert.equal(shownError(thrown), thrown);
  assert.equal(shownError(undefined), null);
});

test('the reducer recognises stored messages by the same prefixes as released versions', () => {
  assert.ok(beginsAs('the same request is run', 'duplicate'));
  assert.ok(beginsAs(sentence('duplicateRemoved'), 'duplicate'));
  assert.ok(!beginsAs('the same request is ru', 'duplicate'));
  assert.ok(beginsAs(sentence('conditionFalseWithText', { condition: 'a' }), 'conditionFalse'));
  assert.ok(beginsAs(shownReason(sentence('duplicate', { run: 'ab3d' })), 'duplicate', 'shown'));
});

test('formatting a long or deeply nested message neither hangs nor overflows the stack', () => {
  const nested = 'its duplicate was cancelled: '.repeat(100_000);
  assert.equal(shownReason(nested), nested);
  const almost = `attempt ${' of  failed ('.repeat(200_000)} ms`;
  assert.equal(shownNote(almost), almost);
});
