import { strict as assert } from 'node:assert';
import test from 'node:test';
import * as fc from 'fast-check';
import { policyMutants } from '../../../sim/mutants/flags/cell.ts';
import { followLog } from './support/follow-log.ts';
import { steps } from './support/random-log.ts';

for (const [policies, files] of [
  [false, false],
  [true, false],
  [true, true],
] as const) {
  test(`claims and results match a reference model after every command${policies ? ', with limits, pauses and barriers' : ''}${files ? ', and files that are lost' : ''} [full]`, () => {
    const seen = new Map<string, number>();
    const count = (what: string): unknown => seen.set(what, (seen.get(what) ?? 0) + 1);
    fc.assert(
      fc.property(steps(150), (list) =>
        followLog(list, { policies, files }, (event) => {
          if (event.type === 'claimEnded') count(event.why);
          if (event.type === 'module' && event.note.startsWith('runs again')) count('again');
          if (event.type === 'module' && event.note.includes('runs again')) count('children');
          if (event.type === 'module' && event.note.endsWith('is not the same')) count('overtaken');
          if (event.type === 'awaitingCopies') count('awaitingCopies');
          if (event.type === 'hedge') count(`hedge ${event.on}`);
          if (event.type === 'runTurn') count('turn');
          if (event.type === 'runPaused' || event.type === 'queuePaused')
            count(`${event.type} ${event.on}`);
        }),
      ),
      // Which rules are reached is counted below: by chance a rare one is missed.
      { numRuns: 300, seed: 7 },
    );
    // The random logs are worth something only if they reach the rare rules.
    const rare = [
      'cancelled',
      'superseded',
      'timeout',
      'released',
      ...(policies
        ? [
            'turn',
            'runPaused true',
            'runPaused false',
            'queuePaused true',
            'queuePaused false',
            'hedge true',
            'hedge false',
          ]
        : []),
      ...(files ? ['again', 'children', 'overtaken', 'awaitingCopies'] : []),
    ];
    for (const what of rare)
      assert.ok((seen.get(what) ?? 0) > 0, `${what}: ${seen.get(what) ?? 0} times`);
  });
}

test('module conditions evaluate as in the reference model after every log command', () => {
  const seen = new Map<string, number>();
  const count = (what: string): unknown => seen.set(what, (seen.get(what) ?? 0) + 1);
  fc.assert(
    fc.property(steps(150), (list) =>
      followLog(list, { policies: true, conditions: true }, (event) => {
        if (event.type === 'module' && event.phase === 'skipped') count(event.note.slice(0, 15));
        if (event.type === 'module' && event.note.startsWith('the run was')) count(event.note);
        if (event.type === 'runFinal') count(event.phase);
      }),
    ),
    { numRuns: 300, seed: 7 },
  );
  const rare = ['its `if` is fal', 'the run was cancelled once more', 'succeeded', 'failed'];
  for (const what of rare)
    assert.ok((seen.get(what) ?? 0) > 0, `${what} among ${[...seen.keys()].join()}`);
});

for (const name of ['condition-ignored', 'clean-up-cancelled']) {
  test(`the reference model detects the injected bug ${name} [full]`, () => {
    const { failed } = fc.check(
      fc.property(steps(150), (list) =>
        followLog(list, { policies: true, conditions: true, mutants: new Set([name]) }),
      ),
      { numRuns: 300, seed: 7, endOnFailure: true },
    );
    assert.ok(failed, 'the rule is off, and nobody notices');
  });
}

for (const name of ['copies-not-demanded', 'invalidate-keeps-generation', 'room-freed-twice']) {
  test(`the reference model detects the injected bug ${name} [full]`, () => {
    const { failed } = fc.check(
      fc.property(steps(150), (list) =>
        followLog(list, { policies: true, files: true, mutants: new Set([name]) }),
      ),
      { numRuns: 300, seed: 7, endOnFailure: true },
    );
    assert.ok(failed, 'the rule is off, and nobody notices');
  });
}

for (const { name } of policyMutants) {
  test(`the reference model detects the injected bug ${name} [full]`, () => {
    const { failed } = fc.check(
      fc.property(steps(150), (list) =>
        followLog(list, { policies: true, mutants: new Set([name]) }),
      ),
      { numRuns: 300, seed: 7, endOnFailure: true },
    );
    assert.ok(failed, 'the rule is off, and nobody notices');
  });
}
