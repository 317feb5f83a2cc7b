/**
 * The examples and the manual's pipelines of the last release give the same results on this build as
 * they did on that release: phases, names of modules and items, values, logs and the contents of
 * artifacts. `node test/e2e/releases/released-pipelines.e2e.ts --record COMMIT` builds a release and
 * stores its results.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import type { Result } from '../support/released-pipelines/result.ts';
import { fitsHost, type Sample } from '../support/released-pipelines/samples.ts';
import { runInSandbox, sandboxProblem } from '../support/released-pipelines/sandbox.ts';
import {
  record,
  releasedSamples,
  storedResults,
  type StoredResult,
} from '../support/released-pipelines/stored.ts';
import { script } from '../support/test-node.ts';

const options = { skip: sandboxProblem(), timeout: TEST_MS_MAX };

function differences(before: StoredResult, now: Result): string[] {
  if (before.phase !== now.phase)
    return [`the run was ${before.phase}, and is now ${now.phase}: ${now.errors}`];
  return Object.keys({ ...before.facts, ...now.facts })
    .filter((key) => !isDeepStrictEqual(before.facts[key], now.facts[key]))
    .map(
      (key) =>
        `${key} was ${JSON.stringify(before.facts[key])}, and is now ${JSON.stringify(now.facts[key])}`,
    );
}

const [flag, recorded] = process.argv.slice(2);
if (flag === '--record') await record(recorded!);

const { commit } = LAST_RELEASE;

if (flag !== '--record')
  test(
    `pipelines from release ${commit} give the same results on this build`,
    options,
    async (t) => {
      const { samples, leftOut, skip } = releasedSamples(commit);
      if (skip !== undefined) return t.skip(skip);
      const stored = storedResults(commit);
      assert.deepEqual(
        samples.map(({ name }) => name),
        Object.keys(stored),
        'the pipelines differ from those whose results are stored',
      );

      const compared = samples.filter(fitsHost);
      const results = await runInSandbox(script, compared);
      t.diagnostic(`compared ${compared.length} pipelines`);
      for (const text of leftOut) t.diagnostic(`not compared: ${text}`);
      for (const { name } of samples.filter((sample) => !fitsHost(sample)))
        t.diagnostic(`not compared: ${name} needs more memory than this host has`);
      const problems = compared.flatMap(({ name }, index) =>
        differences(stored[name]!, results[index]!).map((text) => `${name}: ${text}`),
      );
      assert.ok(problems.length === 0, problems.join('\n'));
    },
  );

if (flag !== '--record')
  test(
    'comparing runs across releases detects a changed phase, name, value, log or artifact',
    options,
    async () => {
      const sampleWith = (word: string): Sample => {
        const text = `modules:
      make: { run: 'echo x=${word} | tee -a "$SKEIN_OUTPUT" file', outputs: { out: file } }
      maybe: { if: "'${word}' == 'old'", run: 'true' }
      ${word}: { run: 'true' }`;
        return { name: word, entry: 'a.yaml', files: { 'a.yaml': text }, params: [] };
      };
      const [before, now] = await runInSandbox(script, ['old', 'new'].map(sampleWith));
      const found = differences(before!, now!);
      for (const expected of [
        'maybe: phase was "succeeded", and is now "skipped"',
        'old: phase was "succeeded", and is now undefined',
        'make: values was {"x":"old"}, and is now {"x":"new"}',
        'make: log was "x=old\\n", and is now "x=new\\n"',
        'make: artifact out/file was "x=old\\n", and is now "x=new\\n"',
      ])
        assert.ok(found.includes(expected), `${expected} is not among:\n${found.join('\n')}`);
    },
  );
