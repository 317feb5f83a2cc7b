import { test } from 'node:test';
import { decideTakeover, mustYield, type YieldFacts } from '../../../src/runtime/takeover/rule.ts';
import { BOOLEANS, checkDecision, expensive } from '../../support/decision-table.ts';

const yieldFacts = {
  setting: ['two', 'always', 'never'],
  isRoaming: BOOLEANS,
  isSecondOfTwo: BOOLEANS,
} as const;

test('a member takes over only if its open cell can have no leader, and a merge is possible', () => {
  const allowed = { setting: ['two', 'always'] } as const;
  const open = { ...allowed, hasUsefulLog: true, isClosed: false } as const;
  const noQuorum = { ...open, seesLeader: false, canElect: false } as const;
  const due = { ...noQuorum, canMerge: true } as const;
  checkDecision(decideTakeover, {
    facts: {
      ...yieldFacts,
      hasUsefulLog: BOOLEANS,
      isClosed: BOOLEANS,
      seesLeader: BOOLEANS,
      canElect: BOOLEANS,
      canMerge: expensive(BOOLEANS),
    },
    combinations: 384,
    rules: {
      wait: [
        { setting: 'never' },
        { ...allowed, hasUsefulLog: false },
        { ...allowed, hasUsefulLog: true, isClosed: true },
        { ...open, seesLeader: true },
        { ...open, seesLeader: false, canElect: true },
        { ...noQuorum, canMerge: false },
      ],
      yield: [
        { ...due, isRoaming: true },
        { ...due, isRoaming: false, setting: 'two', isSecondOfTwo: false },
      ],
      continue: [
        { ...due, isRoaming: false, setting: 'always' },
        { ...due, isRoaming: false, setting: 'two', isSecondOfTwo: true },
      ],
    },
  });
});

test('`--takeover never` yields like the default when a previous log is restored for a merge', () => {
  checkDecision((facts: YieldFacts) => (mustYield(facts) ? 'yield' : 'continue'), {
    facts: yieldFacts,
    combinations: 12,
    rules: {
      yield: [
        { isRoaming: true },
        { isRoaming: false, setting: ['two', 'never'], isSecondOfTwo: false },
      ],
      continue: [
        { isRoaming: false, setting: 'always' },
        { isRoaming: false, setting: ['two', 'never'], isSecondOfTwo: true },
      ],
    },
  });
});
