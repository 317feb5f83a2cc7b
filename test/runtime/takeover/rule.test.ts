import { test } from 'node:test';
import { decideTakeover, mustYield, type YieldFacts } from '../../../src/runtime/takeover/rule.ts';
import { BOOLEANS, checkDecision } from '../../support/decision-table.ts';

const yieldFacts = {
  setting: ['two', 'always', 'never'],
  isRoaming: BOOLEANS,
  isSecondOfTwo: BOOLEANS,
} as const;

test('a member takes over only if its open cell can have no leader', () => {
  const allowed = [
    { setting: ['two', 'always'] },
    { setting: 'never', hasLostVoter: true },
  ] as const;
  const ifAllowed = <Facts>(facts: Facts) => allowed.map((one) => ({ ...one, ...facts }));
  const open = { hasUsefulLog: true, isClosed: false } as const;
  const due = { ...open, seesLeader: false, canElect: false } as const;
  const stationary = [
    { ...due, isRoaming: false, setting: 'two' },
    { ...due, isRoaming: false, setting: 'never', hasLostVoter: true },
  ] as const;
  checkDecision(decideTakeover, {
    facts: {
      ...yieldFacts,
      hasUsefulLog: BOOLEANS,
      hasLostVoter: BOOLEANS,
      isClosed: BOOLEANS,
      seesLeader: BOOLEANS,
      canElect: BOOLEANS,
    },
    combinations: 384,
    rules: {
      wait: [
        { setting: 'never', hasLostVoter: false },
        ...ifAllowed({ hasUsefulLog: false }),
        ...ifAllowed({ hasUsefulLog: true, isClosed: true }),
        ...ifAllowed({ ...open, seesLeader: true }),
        ...ifAllowed({ ...open, seesLeader: false, canElect: true }),
      ],
      yield: [
        ...ifAllowed({ ...due, isRoaming: true }),
        ...stationary.map((one) => ({ ...one, isSecondOfTwo: false })),
      ],
      continue: [
        { ...due, isRoaming: false, setting: 'always' },
        ...stationary.map((one) => ({ ...one, isSecondOfTwo: true })),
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
