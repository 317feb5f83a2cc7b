/** Goal: the event descriptions are concise and need no knowledge of consensus. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeStory } from '../../../sim/browser/story-link.ts';
import { Session } from '../../../sim/browser/session.ts';

const machines = 'anser:4,branta:4,chen:4,dafila:4,eider:4';

/** @returns what is told of 25 s, without times; machines are X, so that it matters what happens and not to whom. */
function told(deeds: string): string[] {
  const session = new Session(decodeStory(`seed=1&machines=${machines}&do=${deeds}`));
  session.advance(25_000);
  return session
    .view()
    .happened.map(({ text }) =>
      text
        .replaceAll(/\d+\.\d s/g, '… s')
        .replaceAll(/\b(?:anser|branta|chen|dafila|eider)\b/g, 'X'),
    );
}

test("the simulator's event list shows that a leader crashed during a run and then rejoined", () => {
  assert.deepEqual(told('500ms+submit+thumbnails;3500ms+kill+leader;14000ms+start+all'), [
    'thumbnails starts with 14 modules.',
    'X is killed.',
    'X is elected leader.',
    'X is not responding, so 3 modules are requeued.',
    'thumbnails succeeded after … s. 3 modules had to restart, and each was recorded once.',
    'The cluster state is now kept on X, X and X.',
    'X restarts.',
    'The cluster state is now kept on all 5 nodes.',
  ]);
});

test("the simulator's event list shows that a partitioned leader stepped down and was replaced [full]", () => {
  const [, cut, ...rest] = told('500ms+submit+film;4000ms+cut+leader,follower;16000ms+heal');
  assert.match(cut ?? '', /^The network is partitioned: X X( X)? \| X X( X)?\.$/);
  assert.equal(rest[0], 'X steps down as leader because it reaches too few nodes.');
  assert.match(rest[1] ?? '', /^X is elected leader( after … s without a leader)?\.$/);
  assert.ok(rest.includes('The network is healed: all nodes can reach each other.'));
});

test("the simulator's event list omits events that change nothing", () => {
  assert.deepEqual(told('1s+start+all;2s+heal;3s+resume+1'), []);
});

test('the simulator reports that work is waiting while there is no leader', () => {
  const lines = told('1s+power+all;2s+submit+letters;6s+start+all');
  assert.deepEqual(lines.slice(0, 4), [
    'All 5 nodes lose power.',
    'There is no leader to accept letters. The client retries until there is one.',
    'All 5 nodes restart.',
    'X is elected leader after … s without a leader.',
  ]);
  assert.ok(lines.includes('letters starts with 10 modules.'));
});
