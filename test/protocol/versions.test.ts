/** Goal: every protocol addition has a higher level, so that older nodes never receive it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { SNAPSHOT_FORMAT, SNAPSHOT_FORMAT_MIN } from '../../src/core/cell/spec/limits.ts';
import { toSections } from '../../src/core/cell/snapshot/snapshot.ts';
import { WIRE_VERSION } from '../../src/io/libp2p/limits.ts';
import { TestCell } from '../core/cell/support/cells.ts';
import { declaredFormats, namesByOwner, recordedFormats } from './formats.ts';
import { LAST_RELEASE } from './releases.ts';
import { commands, workMessages } from './samples.ts';

const typesOf = (list: readonly { readonly type: string }[]): Set<string> =>
  new Set(list.map(({ type }) => type));

test('whatever is new since the last release has a higher level', () => {
  const { commit, level } = LAST_RELEASE;
  const released = recordedFormats(commit);
  // The members of something new are covered by its own level.
  const additions = declaredFormats().filter(
    ({ owner, name }) => released[owner]?.includes(name) === false,
  );
  // Messages, words and sentences declare no level. The code that writes them has to check it.
  const frozen = additions.filter(({ since = LEVEL }) => since <= level);
  assert.deepEqual(
    frozen.map(({ owner, name }) => `${owner}: ${name}`),
    [],
    `level ${level} is released: raise LEVEL to ${level + 1} in level.ts, say there what is new, and declare it with that level`,
  );
});

test('everything that the last release sent or stored is still declared, in the same order', () => {
  const declared = namesByOwner(declaredFormats());
  for (const [owner, names] of Object.entries(recordedFormats(LAST_RELEASE.commit)))
    assert.deepEqual(
      declared[owner]?.filter((name) => names.includes(name)),
      names,
      owner,
    );
});

test('nothing is declared with a level above LEVEL', () => {
  assert.deepEqual(
    declaredFormats().filter(({ since = 0 }) => since > LEVEL),
    [],
  );
});

test('adding a log command or message requires a sample, but not a new wire protocol version', () => {
  const declared = namesByOwner(declaredFormats());
  assert.deepEqual(typesOf(commands), new Set(declared['command']));
  assert.deepEqual(typesOf(workMessages), new Set(declared['work']));
  assert.equal(WIRE_VERSION, 6);
});

test("a cell's level is persisted, and a level 0 cell keeps the original storage format", () => {
  const cell = new TestCell();
  const header = (): readonly unknown[] => toSections(cell.state).header as readonly unknown[];
  assert.deepEqual([header()[0], header().length], [9, 20]);
  assert.equal(SNAPSHOT_FORMAT_MIN, 9);
  cell.apply({ type: 'level', level: 1 });
  assert.deepEqual([header()[0], header().length, header()[20]], [SNAPSHOT_FORMAT, 21, 1]);
  assert.equal(SNAPSHOT_FORMAT, 10);
});
