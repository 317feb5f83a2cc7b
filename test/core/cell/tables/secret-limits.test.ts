/** The limit of a secret whose name has different rows on the two sides of a partition. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { limitOf } from '../../../../src/core/cell/secrets/limits.ts';
import { sealedSecret } from '../../../../src/core/cell/secrets/lookup.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver } from '../support/halves.ts';

type Step = (cell: TestCell) => unknown;

const place = { table: 'secrets', key: 'KEY' } as const;
const valueOf = (sealed: string): string => encodeValue('secrets', { sealed, by: '', at: 0 });
const idsIn = ({ state }: TestCell): string[] =>
  state.tables.secrets.rows.get('KEY')!.map(({ id }) => id);

function set(sealed: string, triggers?: string[], row = ''): Step {
  const write = { key: 'KEY', row, value: valueOf(sealed) };
  return (cell) =>
    cell.apply(
      triggers ? { type: 'limitSecret', ...write, triggers } : { type: 'put', ...place, ...write },
    );
}

function limit(...triggers: string[]): Step {
  return (cell) => cell.apply({ type: 'limitSecret', key: 'KEY', row: '', value: '', triggers });
}

function remove(row = ''): Step {
  return (cell) => cell.apply({ type: 'delete', ...place, row });
}

function play(cell: TestCell, ...steps: Step[]): void {
  for (const step of steps) assert.deepEqual(step(cell), { type: 'ok' });
}

/** Returns the merged cell, restored from its snapshot, and its source, for both directions. */
function merges(before: Step[], one: Step[], other: Step[]): [TestCell, TestCell][] {
  return [one, other].map((steps) => {
    const target = new TestCell();
    play(target, ...before);
    const source = copyOf(target);
    goOn(source, ['a']);
    play(target, ...steps);
    play(source, ...(steps === one ? other : one));
    handOver(source.state, target);
    return [copyOf(target), source];
  });
}

test('a secret that was removed and created again gets the limit that the other side set', () => {
  for (const [cell, source] of merges([set('old')], [limit('a')], [remove(), set('new')])) {
    assert.deepEqual(sealedSecret(cell.state, 'KEY', undefined).sealed, []);
    assert.deepEqual(new Set(sealedSecret(cell.state, 'KEY', 'a').sealed), new Set(['new']));
    play(cell, set('newer'));
    assert.deepEqual(limitOf(cell.state, 'KEY'), ['a']);
    play(cell, limit());
    handOver(source.state, cell);
    assert.equal(limitOf(cell.state, 'KEY'), undefined);
  }
});

test('a recreated secret with its own limit goes only to the triggers that both sides allow', () => {
  for (const [cell] of merges([set('old')], [limit('a', 'b')], [remove(), set('new', ['b', 'c'])]))
    assert.deepEqual(limitOf(cell.state, 'KEY'), ['b']);
});

test('a limit does not return to the side that removed it', () => {
  for (const before of [[set('old', ['a'])], [set('old'), limit('a')]])
    for (const removal of [[remove()], [limit(), remove()]])
      for (const [cell] of merges(before, [], [...removal, set('new')]))
        assert.deepEqual(sealedSecret(cell.state, 'KEY', undefined).sealed, ['new']);
});

test('a secret that both sides created keeps the limit whichever duplicate is removed', () => {
  for (const removed of [0, 1])
    for (const [cell, source] of merges([], [set('one', ['a'])], [set('other')])) {
      play(cell, remove(idsIn(cell)[removed]));
      assert.deepEqual(limitOf(cell.state, 'KEY'), ['a']);
      handOver(source.state, cell);
      assert.deepEqual([idsIn(cell).length, limitOf(cell.state, 'KEY')], [1, ['a']]);
    }
});

test('an admin can replace duplicates with a secret that has another limit', () => {
  for (const [cell, source] of merges([], [set('one', ['a'])], [set('other', ['b'])])) {
    const [first, second] = idsIn(cell);
    play(cell, set('new', ['c'], first), remove(second));
    handOver(source.state, cell);
    assert.deepEqual(sealedSecret(cell.state, 'KEY', 'c').sealed, ['new']);
  }
});
