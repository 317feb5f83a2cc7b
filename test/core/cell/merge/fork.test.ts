import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { findFork, type Branch } from '../../../../src/core/cell/merge/fork.ts';
import {
  encodeTermHistory,
  forgetAfter,
  mergeTermHistory,
  readTermHistory,
  recordEntry,
  termAt,
  TERMS_KEPT_MAX,
  type TermHistory,
} from '../../../../src/core/cell/state/lineage/term-history.ts';
import { memberId, nodeId, type CellId } from '../../../../src/core/lib/ids.ts';
import { EMPTY_CONFIG } from '../../../../src/core/raft/config.ts';

const CELL = 'cell' as CellId;
const [ONE, TWO] = [nodeId('one'), nodeId('two')];

/** Returns the history of a log that `one` has written alone, given the term of each entry. */
function historyOf(terms: readonly number[], from = 1, cell = CELL): TermHistory {
  const history: TermHistory = [];
  const config = { ...EMPTY_CONFIG, voters: [memberId(ONE, 'disk')] };
  for (const [at, term] of terms.entries())
    if (at + 1 >= from) recordEntry(history, cell, { index: at + 1, term }, config);
  return history;
}

function forkOf(one: TermHistory, two: TermHistory) {
  const branches: [Branch, Branch] = [
    { node: ONE, history: one },
    { node: TWO, history: two },
  ];
  const fork = findFork(...branches);
  assert.deepEqual(findFork(branches[1], branches[0]), fork, 'both nodes get the same answer');
  return fork;
}

test('the branch that begins with a new term is the later one', () => {
  assert.deepEqual(forkOf(historyOf([2, 2, 90]), historyOf([2, 2, 2, 2])), {
    cell: CELL,
    common: 2,
    later: ONE,
    restored: ONE,
  });
});

test('the only voter has the later branch if it lacks a term that it began itself', () => {
  const fork = forkOf(historyOf([2, 2, 2, 2]), historyOf([2, 2, 90]));
  assert.deepEqual(fork, { cell: CELL, common: 2, later: ONE, restored: ONE });
});

test('a branch that a restored node has left behind on a peer is still the later one', () => {
  const merged = [...historyOf([2, 2, 2, 2]), ...historyOf([3], 1, 'successor' as CellId)];
  assert.equal(forkOf(merged, historyOf([2, 2, 90]))?.later, TWO);
});

test('if both branches begin with a new term, the one on the node that began them is later', () => {
  const fork = forkOf(historyOf([2, 2, 7, 7, 7, 7]), historyOf([2, 2, 90]));
  assert.deepEqual([fork?.later, fork?.common], [ONE, 2]);
});

test('a fork before the known entries has no common entry', () => {
  assert.equal(forkOf(historyOf([2, 9, 9, 9]), historyOf([2, 2, 2, 2], 3))?.common, 0);
  assert.equal(forkOf(historyOf([2, 9]), historyOf([2, 2, 2, 2], 4))?.common, 0);
});

test('a fork is found exactly where two whole logs first differ', () => {
  const steps = fc.array(fc.constantFrom(0, 0, 0, 1, 5), { maxLength: 12 });
  const grown = (start: readonly number[], rises: readonly number[]) =>
    rises.reduce((terms, rise) => [...terms, terms.at(-1)! + rise], [...start]);
  fc.assert(
    fc.property(steps, steps, steps, (shared, a, b) => {
      const common = grown([1], shared);
      const [one, two] = [grown(common, a), grown(common, b)];
      const differsAt = one.findIndex((term, at) => at < two.length && two[at] !== term);
      const fork = forkOf(historyOf(one), historyOf(two));
      assert.equal(fork?.common, differsAt === -1 ? undefined : differsAt);
    }),
  );
});

test('any two stretches of one log have no fork', () => {
  const terms = [1, 1, 2, 2, 2, 50, 50, 51, 900, 900];
  const stretch = fc.tuple(fc.integer({ min: 1, max: 10 }), fc.integer({ min: 1, max: 10 }));
  const cut = ([from, upTo]: [number, number]) => historyOf(terms.slice(0, upTo), from);
  fc.assert(fc.property(stretch, stretch, (a, b) => forkOf(cut(a), cut(b)) === undefined));
});

test('forgetting the entries after the fork ends it', () => {
  const later = historyOf([2, 2, 90, 90]);
  forgetAfter(later, CELL, 2);
  assert.equal(forkOf(later, historyOf([2, 2, 2, 2])), undefined);
});

test('the terms of a cell begin again after entries that were not recorded', () => {
  const history = historyOf([2, 2]);
  recordEntry(history, CELL, { index: 9, term: 7 }, EMPTY_CONFIG);
  assert.deepEqual([termAt(history[0]!, 5), termAt(history[0]!, 9)], [undefined, 7]);
});

test('the oldest terms of other cells are dropped first, and the rest is stored unchanged', () => {
  const rising = (length: number) => Array.from({ length }, (_, at) => at + 1);
  const history = historyOf(rising(TERMS_KEPT_MAX - 2));
  mergeTermHistory(history, historyOf(rising(5), 1, 'other' as CellId), CELL);
  assert.deepEqual(
    history.map(({ cell, starts }) => [cell, starts[0]!.index, starts.length]),
    [
      ['other', 4, 2],
      [CELL, 1, TERMS_KEPT_MAX - 2],
    ],
  );
  assert.deepEqual(readTermHistory(encodeTermHistory(history)), history);
});
