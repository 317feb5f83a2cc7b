/** Tests what becomes of a reported revision, for every combination of facts. */
import test from 'node:test';
import {
  decideCommit,
  decideRepeat,
} from '../../../../src/features/repositories/core/build-or-skip-commit.ts';
import { decideDeletion } from '../../../../src/features/repositories/core/deleted-ref.ts';
import { BOOLEANS, checkDecision, expensive } from '../../../support/decision-table.ts';

test('a reported commit is built if it is the head, or is new and not yet overtaken', () => {
  const unhandled = { isLastHandled: false, unordered: ['none', 'others'] } as const;
  const fresh = { ...unhandled, wasSeen: false } as const;
  const next = { ...fresh, replacesLast: true, unordered: 'none' } as const;
  const afterGap = { ...fresh, replacesLast: false } as const;
  const afterDoubt = { ...fresh, replacesLast: true, unordered: 'others' } as const;
  const seenEarlier = { isLastHandled: false, wasSeen: true } as const;
  const onlyUnordered = { isLastHandled: false, wasSeen: false, unordered: 'thisCommit' } as const;
  checkDecision(decideCommit, {
    facts: {
      head: ['same', 'other', 'unknown'],
      hasProblem: BOOLEANS,
      isLastHandled: BOOLEANS,
      wasSeen: BOOLEANS,
      unordered: ['none', 'others', 'thisCommit'],
      isClosedPullRequest: BOOLEANS,
      replacesLast: BOOLEANS,
      leadsToUnbuiltHead: expensive(BOOLEANS),
    },
    combinations: 576,
    rules: {
      build: [
        { head: 'same', ...fresh },
        { head: 'same', ...unhandled, wasSeen: true, isClosedPullRequest: false },
        { head: 'other', ...next, leadsToUnbuiltHead: true },
        { head: 'unknown', ...next },
      ],
      buildUnordered: [
        { head: 'unknown', ...afterGap },
        { head: 'unknown', ...afterDoubt },
      ],
      supersede: [
        { head: 'other', ...next, leadsToUnbuiltHead: false },
        { head: 'other', ...afterGap },
        { head: 'other', ...afterDoubt },
      ],
      recordFailure: [
        { head: 'unknown', hasProblem: true, isLastHandled: true },
        { head: 'unknown', hasProblem: true, ...seenEarlier },
      ],
      confirmHead: [
        { head: 'same', isLastHandled: true, unordered: ['others', 'thisCommit'] },
        { head: 'same', isLastHandled: false, unordered: 'thisCommit' },
        { head: 'same', ...unhandled, wasSeen: true, isClosedPullRequest: true },
      ],
      ignore: [
        { head: 'same', isLastHandled: true, unordered: 'none' },
        { head: 'other', isLastHandled: true },
        { head: 'other', ...seenEarlier },
        { head: 'unknown', hasProblem: false, isLastHandled: true },
        { head: 'unknown', hasProblem: false, ...seenEarlier },
        { head: ['other', 'unknown'], ...onlyUnordered },
      ],
    },
  });
});

test('a handled commit is built again for a new base, or after a failed fetch', () => {
  const sameBase = { isRetargeted: false } as const;
  const newCommit = { isRetargeted: true, isLastHandled: false } as const;
  checkDecision(decideRepeat, {
    facts: {
      head: ['same', 'other', 'unknown'],
      isLastHandled: BOOLEANS,
      isRetargeted: BOOLEANS,
      isUnfetched: BOOLEANS,
      undoesUnfetched: BOOLEANS,
    },
    combinations: 48,
    rules: {
      build: [
        { head: 'same', isRetargeted: true },
        { head: 'same', ...sameBase, isUnfetched: true },
        { head: 'same', ...sameBase, isUnfetched: false, undoesUnfetched: true },
      ],
      buildUnordered: [{ head: 'unknown', isRetargeted: true, isLastHandled: true }],
      ignore: [
        { head: 'unknown', ...sameBase, isUnfetched: true },
        { head: 'unknown', ...newCommit, isUnfetched: true },
      ],
      asUsual: [
        { head: 'other' },
        { head: 'same', ...sameBase, isUnfetched: false, undoesUnfetched: false },
        { head: 'unknown', ...sameBase, isUnfetched: false },
        { head: 'unknown', ...newCommit, isUnfetched: false },
      ],
    },
  });
});

test('a report without a commit deletes its ref, unless the server still has it', () => {
  checkDecision(decideDeletion, {
    facts: {
      onServer: ['exists', 'deleted', 'unknown'],
      isRecorded: BOOLEANS,
      isPullRequest: BOOLEANS,
    },
    combinations: 12,
    rules: {
      delete: [{ onServer: ['deleted', 'unknown'], isRecorded: true }],
      cancelApprovals: [
        { onServer: 'deleted', isRecorded: false },
        { onServer: 'unknown', isRecorded: false, isPullRequest: true },
      ],
      recordFailure: [{ onServer: 'unknown', isRecorded: false, isPullRequest: false }],
      ignore: [{ onServer: 'exists' }],
    },
  });
});
