import assert from 'node:assert/strict';
import test from 'node:test';
import type { MemberId } from '../../../src/core/lib/ids.ts';
import { verdictOn } from '../../../src/runtime/comparison/verdict.ts';

/** An answer is a digest and a build. A verdict is followed by the positions of the other side. */
const cases: readonly [title: string, answers: string, verdicts: string][] = [
  ['a single answer proves nothing', 'a8', 'unknown'],
  ['equal digests agree', 'a8 a8', 'agrees, agrees'],
  ['both of two differing members are reported', 'a8 b8', 'disputed 1, disputed 0'],
  ['a majority outvotes a member', 'b8 a8 a8', 'outvoted 1 2, agrees, agrees'],
  [
    'half is no majority',
    'a8 a8 b8 c8',
    'disputed 2 3, disputed 2 3, disputed 0 1 3, disputed 0 1 2',
  ],
  ['another version is not compared', 'a8 a8 b9', 'agrees, agrees, unknown'],
  ['each version is compared by itself', 'a8 a8 b9 c9', 'agrees, agrees, disputed 3, disputed 2'],
];

for (const [title, answers, expected] of cases)
  test(title, () => {
    const all = answers
      .split(' ')
      .map(([digest = '', build = ''], at) => ({ member: String(at) as MemberId, digest, build }));
    const verdicts = all
      .map((own) => verdictOn(own, all))
      .map((verdict) => [verdict.type, ...('others' in verdict ? verdict.others : [])].join(' '));
    assert.equal(verdicts.join(', '), expected);
  });
