/**
 * A request key that a release has stored still finds its run when the same command is repeated on
 * this build. `node test/e2e/releases/released-requests.e2e.ts --record COMMIT` stores the runs that
 * a release submits. If a change of the compiler fails this test, teach
 * src/upgrade/requests/same-run.ts the earlier form, and leave the recordings alone.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { isSameRequest } from '../../runtime/client/same-request.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { compileRequests } from '../support/released-requests/compile.ts';
import { requestsOf } from '../support/released-requests/requests.ts';
import { record, RECORDED_RELEASES, storedSpecs } from '../support/released-requests/stored.ts';
import { storedAt } from '../../upgrade/stored-form.ts';

/** A cell removes what its level lacks from each run, and its level rises only after the upgrade. */
const LEVELS = [...new Set([...RECORDED_RELEASES.map(({ level }) => level), LEVEL])];

/** Describes the levels at which none of the repeated forms of a run finds the stored one. */
function refusals(stored: RunSpec, repeated: readonly RunSpec[]): string[] {
  return LEVELS.flatMap((then) =>
    LEVELS.filter((now) => now >= Math.max(then, LEVEL_MIN))
      .filter(
        (now) =>
          !repeated.some((asked) => isSameRequest(storedAt(now, asked), storedAt(then, stored))),
      )
      .map((now) => `stored at level ${then} and repeated at level ${now}`),
  );
}

const [flag, recorded] = process.argv.slice(2);
if (flag === '--record') await record(recorded!);
else
  test('request keys survive an upgrade', { timeout: TEST_MS_MAX }, async (t) => {
    const { requests, skip } = requestsOf(LAST_RELEASE.commit);
    if (skip !== undefined) return t.skip(skip);
    const submissions = await compileRequests(main, requests);

    for (const { commit } of RECORDED_RELEASES)
      await t.test(`a key of ${commit} finds its run`, () => {
        const problems = storedSpecs(commit).flatMap(([name, stored]) => {
          const { specs, said } = submissions.get(name) ?? assert.fail(`${name} is not a request`);
          if (specs.length === 0) return [`${name} is no longer submitted: ${said}`];
          return refusals(stored, specs).map((text) => `${name} is refused if it is ${text}`);
        });
        assert.ok(problems.length === 0, problems.join('\n'));
      });

    await t.test('a key finds a run whose pipeline text is not stored', () => {
      const refused = RECORDED_RELEASES.flatMap(({ commit }) => storedSpecs(commit)).filter(
        ([name, { origin: _origin, ...stored }]) =>
          !submissions.get(name)!.specs.some((asked) => isSameRequest(asked, stored)),
      );
      assert.deepEqual(
        refused.map(([name]) => name),
        [],
      );
    });

    await t.test('every request has been recorded', () => {
      const known = new Map(RECORDED_RELEASES.flatMap(({ commit }) => storedSpecs(commit)));
      const missing = [...submissions].filter(
        ([name, { specs }]) => specs.length > 0 && !known.has(name),
      );
      assert.deepEqual(
        missing.map(([name]) => name),
        [],
      );
    });
  });
