/** Goal: items are named after their value or file, also in long lists and finished runs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fileNames } from '../../../../../src/core/cell/spec/files/file-names.ts';
import {
  itemByLongerPath,
  itemName,
  moduleTitle,
} from '../../../../../src/core/cell/state/names/item-names.ts';
import { LEVEL } from '../../../../../src/core/cell/spec/level.ts';
import { LISTED_NAMES_LENGTH_MAX } from '../../../../../src/core/cell/spec/limits.ts';
import type { Outcome } from '../../../../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../../../../src/core/lib/ids.ts';
import { failed, module, succeeded, TestCell } from '../../support/cells.ts';
import { cids, end, list, over } from '../../support/foreach-cells.ts';

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

const titles = (cell: TestCell, run: RunNumber): string[] =>
  cell.state.runs
    .get(run)!
    .modules.filter(({ item }) => item !== -1)
    .map(moduleTitle);

/** With what a worker adds to a list that somebody goes over. */
function leaves(names: string): Outcome {
  const count = names.split('\n').length;
  const files = { o: { kind: 'tree' as const, cid: cids[0]!, name: '', size: 9, count } };
  return { ...succeeded(), files, digests: { o: new Uint8Array(16 * count) }, names: { o: names } };
}

function cellOver(names: string): { cell: TestCell; run: RunNumber; session: number } {
  const cell = newCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('split', [], { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o/*' }] } }),
    module('encode', [0], over({ type: 'files', module: 0, output: 'o' }, { failFast: false })),
  ]);
  end(cell, run, 0, session, leaves(names));
  return { cell, run, session };
}

test('items created from files get short, unique names that keep the file extension', () => {
  assert.equal(fileNames(['a/x.mov', 'b/x.mov', 'b/holiday.mov']), 'a/x.mov\nb/x.mov\nholiday.mov');
  assert.equal(fileNames(['a\nb\t c.txt']), 'a b c.txt');
  assert.equal(fileNames([`${'x'.repeat(200)}.mov`]), `…${'x'.repeat(75)}.mov`);
  const many = fileNames(Array.from({ length: 10_000 }, (_, at) => `${'x'.repeat(60)}-${at}`));
  assert.ok(many.length <= LISTED_NAMES_LENGTH_MAX);
  assert.ok(many.endsWith('-9999'));
});

test('an item named after a file keeps its name in failure reports and finished runs', () => {
  const { cell, run, session } = cellOver('harbour.jpg\nlake.jpg');
  assert.deepEqual(titles(cell, run), ['encode (harbour.jpg)', 'encode (lake.jpg)']);
  end(cell, run, 2, session);
  end(cell, run, 3, session, failed());
  const record = cell.state.runs.get(run)!;
  assert.match(record.reason, /^encode \(lake\.jpg\) failed/);
  assert.ok(record.summary);
  assert.deepEqual(titles(cell, run), ['encode (harbour.jpg)', 'encode (lake.jpg)']);
});

test('items are named by index if the reported names do not match the file list', () => {
  const cell = newCell();
  const session = cell.open('a');
  const run = cell.submit([
    module('split', [], { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o/*' }] } }),
    module('encode', [0], over({ type: 'files', module: 0, output: 'o' })),
  ]);
  end(cell, run, 0, session, { ...leaves('a\nb'), names: { o: 'a' } });
  assert.deepEqual(titles(cell, run), ['encode[0]', 'encode[1]']);
});

test('duplicate items get distinct names, and item names are kept after a large run finishes', () => {
  const values = Array.from({ length: 3000 }, (_, at) =>
    at < 2 ? 'same' : `${at} ${'y'.repeat(40)}`,
  );
  const cell = newCell();
  const run = cell.submit([module('each', [], over(list(...values)))]);
  const { modules } = cell.state.runs.get(run)!;
  assert.deepEqual(modules.slice(1, 3).map(itemName), ['same', 'same #1']);
  cell.apply({ type: 'cancel', run, reason: '' });
  assert.equal(itemName(modules[3000]!), `2999 ${'y'.repeat(27)}`);
});

test('an item can be looked up by a longer form of its file path if the match is unique', () => {
  const { cell, run, session } = cellOver('x.txt\na/x.txt\ny z.txt');
  const found = (): unknown[] =>
    ['encode (b/y z.txt)', 'encode (in/a/x.txt)', 'encode (c/x.txt)', 'other (b/y z.txt)'].map(
      (title) => itemByLongerPath(cell.state.runs.get(run)!, title)?.item,
    );
  assert.deepEqual(found(), [2, 1, undefined, undefined]);
  for (const position of [2, 3, 4]) end(cell, run, position, session);
  assert.ok(cell.state.runs.get(run)!.summary);
  assert.deepEqual(found(), [2, 1, undefined, undefined]);
});
