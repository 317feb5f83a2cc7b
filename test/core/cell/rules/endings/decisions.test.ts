/** Tests how modules and runs end, for every combination of facts. */
import test from 'node:test';
import { decideCleanUp } from '../../../../../src/core/cell/rules/endings/clean-up.ts';
import { decideRunResult } from '../../../../../src/core/cell/rules/endings/run-result.ts';
import { decideSkipReason } from '../../../../../src/core/cell/rules/endings/skip-reason.ts';
import { BOOLEANS, checkDecision, expensive } from '../../../../support/decision-table.ts';

test('the note of a skipped module names its condition, unless a dependency is the cause', () => {
  const conditions = ['own', 'inherited', 'extended'] as const;
  const blocked = { hasUnsuccessfulDependency: true } as const;
  const tolerant = { ...blocked, requiresSuccess: false } as const;
  checkDecision(decideSkipReason, {
    facts: {
      condition: ['none', ...conditions],
      requiresSuccess: BOOLEANS,
      hasUnsuccessfulDependency: BOOLEANS,
      areAllDependenciesSkipped: expensive(BOOLEANS),
    },
    combinations: 32,
    rules: {
      condition: [
        { condition: conditions, hasUnsuccessfulDependency: false },
        { condition: 'own', ...tolerant },
        { condition: 'extended', ...tolerant, areAllDependenciesSkipped: false },
      ],
      dependency: [
        { condition: 'none' },
        { condition: 'inherited', ...blocked },
        {
          condition: ['own', 'extended'],
          ...blocked,
          requiresSuccess: true,
        },
        { condition: 'extended', ...tolerant, areAllDependenciesSkipped: true },
      ],
    },
  });
});

test('a stopped run with conditions cleans up if it may, until it is cancelled again', () => {
  checkDecision(decideCleanUp, {
    facts: { hasConditions: BOOLEANS, isAllowed: BOOLEANS, isSecondCancel: BOOLEANS },
    combinations: 8,
    rules: {
      run: [{ hasConditions: true, isAllowed: true, isSecondCancel: false }],
      interrupt: [{ hasConditions: true, isAllowed: true, isSecondCancel: true }],
      skip: [{ hasConditions: true, isAllowed: false }],
      none: [{ hasConditions: false }],
    },
  });
});

test('the modules decide the result of a run only if it was not stopped', () => {
  checkDecision(decideRunResult, {
    facts: { wasStopped: BOOLEANS, hasFault: expensive(BOOLEANS) },
    combinations: 4,
    rules: {
      succeeded: [{ wasStopped: false, hasFault: false }],
      failed: [{ wasStopped: false, hasFault: true }],
      stopped: [{ wasStopped: true }],
    },
  });
});
