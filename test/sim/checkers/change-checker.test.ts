import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import {
  checkChanges,
  type Evidence,
  type Verdict,
} from '../../../sim/checkers/automation/changes.ts';
import { CommitGraph, DOCS } from '../../../sim/repositories/commit-graph.ts';
import type { Push } from '../../../sim/repositories/forge.ts';
import { MAIN, UNFILTERED } from '../../../sim/repositories/pipeline-file.ts';

const graph = new CommitGraph();
const source = graph.add({});
const marked = graph.add({ parents: [source], isMarked: true });
const docs = graph.add({ parents: [marked], paths: DOCS });
const later = graph.add({ parents: [docs] });
const markedLater = graph.add({ parents: [later], isMarked: true });
const sibling = graph.add({ parents: [docs] });

/** Returns pushes to the default branch, at the times 0, 1 and so on. */
function pushesOf(delivery: Push['delivery'], ...commits: readonly string[]): Push[] {
  return commits.map((commit, at) => {
    return { revision: { ref: MAIN, commit }, before: commits[at - 1] ?? '', at, delivery };
  });
}

function verdictOn(commit: string): Verdict[] {
  return [{ revision: { ref: MAIN, commit }, isRefusal: false }];
}

function violations(pushes: readonly Push[], more: Partial<Evidence> = {}): string {
  const found: string[] = [];
  checkChanges((invariant) => void found.push(invariant), {
    graph,
    file: { ...UNFILTERED, directory: 'src/' },
    pushes,
    isPolled: true,
    verdicts: [],
    notices: [],
    isOutageNotified: false,
    isGreen: () => false,
    ...more,
  });
  return found.join();
}

test('L42: a change needs a verdict on itself or a descendant, unless it is marked or filtered', () => {
  const pushes = pushesOf('none', source, docs);
  assert.equal(violations(pushes), 'L42');
  assert.equal(violations(pushes, { verdicts: verdictOn(source) }), '');
  assert.equal(violations(pushes, { verdicts: verdictOn(docs) }), '');
  assert.equal(violations(pushes, { verdicts: verdictOn(source), file: UNFILTERED }), 'L42');
});

test('L42: a marker covers other commits only in one delivered push, and until the next one', () => {
  assert.equal(violations(pushesOf('acknowledged', marked)), '');
  assert.equal(violations(pushesOf('none', marked)), 'L42');
  assert.equal(violations(pushesOf('acknowledged', source, marked)), 'L42');
  assert.equal(violations(pushesOf('acknowledged', marked, docs)), 'L42');
});

test('L42: a change that was removed by force is judged on the push that restores it', () => {
  const verdicts = verdictOn(docs);
  const restored = pushesOf('none', docs, markedLater, sibling, markedLater);
  const neverRemoved = pushesOf('none', docs, markedLater, later, markedLater);
  assert.equal(violations(restored, { verdicts }), 'L42');

  for (const pushes of [restored, neverRemoved]) pushes.at(-1)!.delivery = 'acknowledged';
  assert.equal(violations(restored, { verdicts }), '');
  assert.equal(violations(neverRemoved, { verdicts }), 'L42');
});

test('L42: a notification excuses a change only until the next push', () => {
  const notices = [{ ref: MAIN, commit: source, at: 0 }];
  assert.equal(violations(pushesOf('none', source), { notices }), '');
  assert.equal(violations(pushesOf('none', source, docs), { notices }), 'L42');
});

test('L42: a verdict does not outlast the removal of one of its changes', () => {
  assert.equal(violations(pushesOf('none', docs, source), { verdicts: verdictOn(docs) }), '');
  assert.equal(violations(pushesOf('none', later, source), { verdicts: verdictOn(later) }), 'L42');
});

test('S195: reports a pull request that is green from another base, even if that was notified', () => {
  const ref = 'refs/pull/1/head';
  const pushes = ['topic', 'main'].map((base, at): Push => {
    const pullRequest = { number: 1, head: 'fix', base, isFork: false };
    return { revision: { ref, commit: source, pullRequest }, before: '', at, delivery: 'none' };
  });
  const verdicts = pushes.map(({ revision }) => ({ revision, isRefusal: false }));
  const shown = { isGreen: () => true, notices: [{ ref, commit: source, at: 1 }] };
  assert.equal(violations(pushes, { ...shown, verdicts }), '');
  assert.equal(violations(pushes, { ...shown, verdicts: verdicts.slice(0, 1) }), 'S195');
});

test('the checker of changes imports only types', () => {
  const file = new URL('../../../sim/checkers/automation/changes.ts', import.meta.url);
  assert.doesNotMatch(readFileSync(file, 'utf8'), /^import (?!type )/m);
});
