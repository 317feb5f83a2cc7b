/** The search against histories of others, whose verdicts were found with porcupine. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { checkLinearizable, type WglResult } from '../../../sim/history/wgl.ts';
import { parseJepsen, parseStore, register, text } from './porcupine-models.ts';
import { readFixture, skipWithout } from '../../fixtures/find.ts';
import { PORCUPINE_VERDICTS } from '../../fixtures/manifest.ts';

const skip = skipWithout(PORCUPINE_VERDICTS);
const expected =
  skip === undefined
    ? (JSON.parse(readFixture(PORCUPINE_VERDICTS)) as Readonly<Record<string, boolean>>)
    : {};
/** Enough for each of them many times over; without it a bug in the search would not end. */
const visitedMax = 200_000;

function read(name: string): string {
  return readFixture(`porcupine/${name}`);
}

function check(name: string): WglResult[] {
  if (name.startsWith('jepsen/'))
    return [checkLinearizable(register, parseJepsen(read(name)), { visitedMax })];
  return Array.from(parseStore(read(name)).values(), (operations) =>
    checkLinearizable(text, operations, { visitedMax }),
  );
}

test(
  'the linearizability checker agrees with Porcupine on recorded histories [full]',
  { skip },
  (t) => {
    assert.ok(Object.keys(expected).length >= 33);
    let visited = 0;
    for (const [name, linearizable] of Object.entries(expected)) {
      const results = check(name);
      visited += results.reduce((sum, result) => sum + result.visited, 0);
      assert.ok(
        results.every(({ verdict }) => verdict !== 'unknown'),
        `${name} is decided`,
      );
      assert.equal(
        results.every(({ verdict }) => verdict === 'ok'),
        linearizable,
        name,
      );
    }
    t.diagnostic(`${visited} configurations looked at`);
  },
);

test('reports the first operation that makes a recorded history non-linearizable', { skip }, () => {
  let explained = 0;
  for (const [name, linearizable] of Object.entries(expected)) {
    if (linearizable || !name.startsWith('jepsen/')) continue;
    const operations = parseJepsen(read(name));
    const result = checkLinearizable(register, operations, { visitedMax });
    assert.ok(result.verdict === 'violation');
    const end = operations[result.explanation.blocked]?.outcome?.returnedAt ?? NaN;
    // Up to just before that return there is an order; with that return there is none.
    const upTo = (time: number): WglResult['verdict'] => {
      const begun = operations.filter(({ invokedAt }) => invokedAt <= time);
      return checkLinearizable(
        register,
        begun.map((operation) => ({
          ...operation,
          outcome:
            operation.outcome !== undefined && operation.outcome.returnedAt <= time
              ? operation.outcome
              : undefined,
        })),
        { visitedMax },
      ).verdict;
    };
    assert.equal(upTo(end - 1), 'ok', name);
    assert.equal(upTo(end), 'violation', name);
    explained += 1;
  }
  assert.ok(explained > 10);
});
