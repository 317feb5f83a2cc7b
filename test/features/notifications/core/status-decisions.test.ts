/** Tests the decisions about commit statuses, for every combination of facts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decideMerge } from '../../../../src/features/notifications/core/status-after-merge.ts';
import { decideNewRun } from '../../../../src/features/notifications/core/status-of-new-run.ts';
import { decideResult } from '../../../../src/features/notifications/core/status-of-result.ts';
import {
  byPrecedence,
  precedenceOf,
  type PrecedenceFacts,
} from '../../../../src/features/notifications/core/status-precedence.ts';
import { decideDeliveryProblem } from '../../../../src/features/notifications/core/status-problem.ts';
import { decideAttempt } from '../../../../src/features/notifications/core/status-retry.ts';
import { statusStates } from '../../../../src/records/automation/commit-status.ts';
import { runResults } from '../../../../src/records/automation/trigger.ts';
import { BOOLEANS, checkDecision, expensive } from '../../../support/decision-table.ts';

const roles = ['pipeline', 'problem', 'approval'] as const;
const builds = ['pipeline', 'problem'] as const;
const pending = ['waiting', 'approved', 'running'] as const;

test('a new run sets the status, unless it is only an approval or was overtaken while held', () => {
  const afterApproval = { previousRole: 'approval' } as const;
  const afterProblem = { role: builds, previousRole: 'problem' } as const;
  const afterPipeline = { role: builds, previousRole: 'pipeline' } as const;
  const asksAgain = { role: 'approval', isPreviousVoid: true } as const;
  const heldAgain = { ...asksAgain, wasHeld: true } as const;
  checkDecision(decideNewRun, {
    facts: {
      role: roles,
      previousRole: [...roles, 'none'],
      isPreviousVoid: BOOLEANS,
      wasHeld: BOOLEANS,
      isOlder: BOOLEANS,
      hasReported: expensive(BOOLEANS),
    },
    combinations: 192,
    rules: {
      add: [{ previousRole: 'none' }],
      replace: [
        { ...asksAgain, previousRole: builds, wasHeld: false },
        { ...heldAgain, previousRole: 'problem', hasReported: false },
        { ...heldAgain, previousRole: 'pipeline', isOlder: false, hasReported: false },
        { ...afterApproval, wasHeld: false },
        { ...afterProblem, wasHeld: false },
        { ...afterPipeline, wasHeld: false },
        { ...afterApproval, wasHeld: true, hasReported: false },
        { ...afterProblem, wasHeld: true, hasReported: false },
        { ...afterPipeline, wasHeld: true, isOlder: false, hasReported: false },
      ],
      keepPrevious: [
        { role: 'approval', previousRole: builds, isPreviousVoid: false },
        { ...heldAgain, previousRole: 'problem', hasReported: true },
        { ...heldAgain, previousRole: 'pipeline', isOlder: false, hasReported: true },
        { ...heldAgain, previousRole: 'pipeline', isOlder: true },
        { ...afterApproval, wasHeld: true, hasReported: true },
        { ...afterProblem, wasHeld: true, hasReported: true },
        { ...afterPipeline, wasHeld: true, isOlder: false, hasReported: true },
        { ...afterPipeline, wasHeld: true, isOlder: true },
      ],
    },
  });
});

test('a status follows the result of its runs, and a successful approval stays pending', () => {
  checkDecision(decideResult, {
    facts: {
      current: statusStates.filter((state) => state !== 'skipped'),
      isApproval: BOOLEANS,
      result: [...runResults, 'unfinished', 'none'],
    },
    combinations: 84,
    rules: {
      showResult: [
        { result: 'replaced', current: [...pending, 'cancelled', 'failed', 'succeeded'] },
        { result: 'cancelled', current: [...pending, 'replaced', 'failed', 'succeeded'] },
        { result: 'failed', current: [...pending, 'replaced', 'cancelled', 'succeeded'] },
        {
          result: 'succeeded',
          isApproval: false,
          current: [...pending, 'replaced', 'cancelled', 'failed'],
        },
      ],
      showApproved: [
        { result: 'succeeded', isApproval: true, current: ['waiting', 'running', ...runResults] },
      ],
      waitAgain: [{ result: 'unfinished', isApproval: true, current: runResults }],
      keep: [
        { result: 'replaced', current: 'replaced' },
        { result: 'cancelled', current: 'cancelled' },
        { result: 'failed', current: 'failed' },
        { result: 'succeeded', isApproval: false, current: 'succeeded' },
        { result: 'succeeded', isApproval: true, current: 'approved' },
        { result: 'unfinished', isApproval: true, current: pending },
        { result: 'unfinished', isApproval: false },
        { result: 'none' },
      ],
    },
  });
});

test('an attempt counts only for the status that it has sent', () => {
  checkDecision(decideAttempt, {
    facts: { isCurrent: BOOLEANS, isCheck: BOOLEANS, result: ['delivered', 'retrying', 'failed'] },
    combinations: 12,
    rules: {
      completeRound: [{ isCurrent: true, result: 'delivered' }],
      retry: [{ isCurrent: true, result: 'retrying', isCheck: false }],
      giveUp: [{ isCurrent: true, result: 'failed' }],
      ignore: [{ isCurrent: false }, { isCurrent: true, result: 'retrying', isCheck: true }],
    },
  });
});

test('a delivery problem begins with a failure, and ends when nothing is owed', () => {
  const delivered = { sendsStatuses: true, isDelivered: true } as const;
  checkDecision(decideDeliveryProblem, {
    facts: {
      sendsStatuses: BOOLEANS,
      isDelivered: BOOLEANS,
      isCheck: BOOLEANS,
      recorded: expensive(['none', 'temporary', 'final']),
      owesMore: expensive(BOOLEANS),
    },
    combinations: 48,
    rules: {
      record: [{ sendsStatuses: true, isDelivered: false }],
      clear: [
        { ...delivered, recorded: 'temporary', owesMore: false },
        { ...delivered, recorded: 'final', isCheck: false, owesMore: false },
      ],
      keep: [
        { sendsStatuses: false },
        { ...delivered, recorded: 'none' },
        { ...delivered, recorded: 'temporary', owesMore: true },
        { ...delivered, recorded: 'final', isCheck: false, owesMore: true },
        { ...delivered, recorded: 'final', isCheck: true },
      ],
    },
  });
});

test('the precedence of a run follows from its role and its state', () => {
  checkDecision(precedenceOf, {
    facts: { runId: ['', 'a1'], role: roles, state: statusStates },
    combinations: 48,
    rules: {
      filtered: [{ runId: '', state: 'succeeded' }],
      unbuilt: [{ runId: '', state: statusStates.filter((state) => state !== 'succeeded') }],
      failed: [{ runId: 'a1', role: builds, state: 'failed' }],
      running: [{ runId: 'a1', role: builds, state: 'running' }],
      succeeded: [{ runId: 'a1', role: builds, state: 'succeeded' }],
      inconclusive: [
        {
          runId: 'a1',
          role: builds,
          state: ['waiting', 'approved', 'replaced', 'cancelled', 'skipped'],
        },
      ],
      pendingApproval: [{ runId: 'a1', role: 'approval', state: pending }],
      endedApproval: [{ runId: 'a1', role: 'approval', state: [...runResults, 'skipped'] }],
    },
  });
});

test('a failure is shown before every other run, and an approval after them', () => {
  const shownFirst: readonly PrecedenceFacts[] = [
    { runId: 'a1', role: 'problem', state: 'failed' },
    { runId: 'a1', role: 'pipeline', state: 'running' },
    { runId: 'a1', role: 'pipeline', state: 'succeeded' },
    { runId: 'a1', role: 'pipeline', state: 'cancelled' },
    { runId: 'a1', role: 'approval', state: 'waiting' },
    { runId: 'a1', role: 'approval', state: 'failed' },
    { runId: '', role: 'pipeline', state: 'skipped' },
    { runId: '', role: 'pipeline', state: 'succeeded' },
  ];
  assert.deepEqual(shownFirst.toReversed().sort(byPrecedence), shownFirst);
});

test('a merge compares the clocks of two statuses only if nothing else orders them', () => {
  const leads = ['first', 'second', 'tie'] as const;
  const unrelated = { isSameRequest: false, bySuccession: 'tie' } as const;
  checkDecision(decideMerge, {
    facts: {
      isSameRequest: BOOLEANS,
      byState: leads,
      bySuccession: leads,
      byRole: leads,
      byClock: leads,
    },
    combinations: 162,
    rules: {
      first: [
        { isSameRequest: true, byState: ['first', 'tie'] },
        { isSameRequest: false, bySuccession: 'first' },
        { ...unrelated, byRole: 'first' },
        { ...unrelated, byRole: 'tie', byClock: ['first', 'tie'] },
      ],
      second: [
        { isSameRequest: true, byState: 'second' },
        { isSameRequest: false, bySuccession: 'second' },
        { ...unrelated, byRole: 'second' },
        { ...unrelated, byRole: 'tie', byClock: 'second' },
      ],
    },
  });
});
