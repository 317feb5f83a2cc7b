import assert from 'node:assert/strict';
import test from 'node:test';
import type { MemberId } from '../../../src/core/lib/ids.ts';
import { excludesOtherLeaders, type VoterReport } from '../../../src/core/raft/leader-poll.ts';

const members = (names: string) => names.split('') as MemberId[];

/** Returns the report of a follower in term 5, one of the voters a, b and c. */
function report(member: string, change: Partial<VoterReport> = {}): VoterReport {
  const log = { term: 5, lastIndex: 20, lastTerm: 5, ledTerm: 0 };
  return { member: member as MemberId, voters: members('abc'), outgoing: [], ...log, ...change };
}

const electing = { term: 6 };
const joint = { ...electing, lastIndex: 21, voters: members('cde'), outgoing: members('abc') };

const cases: readonly (readonly [string, boolean, readonly VoterReport[]])[] = [
  ['nobody has replied', false, []],
  ['a quorum may still be following an unseen leader', false, [report('a'), report('b')]],
  ['a quorum has moved to a later term', true, [report('a', electing), report('b', electing)]],
  ['only a minority has moved on', false, [report('a', electing), report('b')]],
  ['one voter has replied twice', false, [report('a', electing), report('a', electing)]],
  ['a standby makes up the number', false, [report('a', electing), report('x', electing)]],
  ['the last leader is in the quorum', true, [report('a', { ledTerm: 5 }), report('b')]],
  ['the last leader is alone', false, [report('a', { ledTerm: 5 })]],
  ['only an earlier leader is in the quorum', false, [report('a', { ledTerm: 4 }), report('b')]],
  [
    'an unseen leader has reached one voter of the quorum',
    false,
    [report('a', { ...electing, ledTerm: 5 }), report('b', { ...electing, lastTerm: 6 })],
  ],
  [
    'a winner has not synced its first entry yet',
    true,
    [report('a', { ...electing, ledTerm: 6 }), report('b')],
  ],
  ['the newest log has other voters', false, [report('a', electing), report('b', joint)]],
  [
    'both quorums of a joint configuration have moved on',
    true,
    [report('b', electing), report('c', joint), report('d', joint)],
  ],
  ['the only voter has led', true, [report('a', { voters: members('a'), ledTerm: 5 })]],
  ['a new member has no configuration yet', false, [report('a', { ...electing, voters: [] })]],
];

for (const [situation, expected, reports] of cases)
  test(`another leader is ${expected ? 'excluded' : 'possible'} if ${situation}`, () => {
    assert.equal(excludesOtherLeaders(reports), expected);
  });
