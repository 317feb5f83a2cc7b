/**
 * The examples and the manual's pipelines of each release give the same results on that release and
 * on this build: phases, names of modules and items, values, logs and the contents of artifacts.
 */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import test from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import type { Result } from '../support/released-pipelines/result.ts';
import { samplesOf, type Sample } from '../support/released-pipelines/samples.ts';
import { runInSandbox, sandboxProblem } from '../support/released-pipelines/sandbox.ts';
import { released } from '../support/released.ts';
import { script } from '../support/test-node.ts';

/** The least number of pipelines that must succeed. A host with little memory leaves out two. */
const SUCCESSES_MIN = {
  '64ead81': 25,
  db159df: 28,
  '9f9b8b6': 34,
  d70089f: 38,
  '97e97275': 38,
  e8a103da: 64,
};

/** The pipelines with which the manual shows an error. All others must succeed on their release. */
const FAULTY = / (?:forgotten|quotes|release|typo|unfinished|wrong)\.yaml$/;

const options = { skip: sandboxProblem(), timeout: TEST_MS_MAX };

/**
 * Most pipelines are the same in several releases. Each runs once on this build, and once on the first
 * release that has it. A later release has passed this test, so its result is the same.
 */
const onThisBuild = new Map<string, Result>();
const onReleases = new Map<string, Result>();

async function runOnce(
  program: string,
  samples: readonly Sample[],
  known: Map<string, Result>,
): Promise<Result[]> {
  const keyOf = ({ entry, files, params }: Sample): string =>
    JSON.stringify([entry, files, params]);
  const fresh = samples.filter((sample) => !known.has(keyOf(sample)));
  const results = fresh.length === 0 ? [] : await runInSandbox(program, fresh);
  for (const [index, result] of results.entries()) known.set(keyOf(fresh[index]!), result);
  return samples.map((sample) => known.get(keyOf(sample))!);
}

function differences(before: Result, now: Result): string[] {
  if (before.phase !== now.phase)
    return [`the run was ${before.phase}, and is now ${now.phase}: ${now.errors}`];
  return Object.keys({ ...before.facts, ...now.facts })
    .filter((key) => !isDeepStrictEqual(before.facts[key], now.facts[key]))
    .map(
      (key) =>
        `${key} was ${JSON.stringify(before.facts[key])}, and is now ${JSON.stringify(now.facts[key])}`,
    );
}

for (const [commit, successesMin] of Object.entries(SUCCESSES_MIN))
  test(
    `pipelines from release ${commit} give the same results on this build`,
    options,
    async (t) => {
      const { program, skip } = released(commit);
      if (skip !== undefined) return t.skip(skip);
      const { samples, leftOut } = samplesOf(resolve(program, '../..'));
      const [earlier, current] = await Promise.all([
        runOnce(program, samples, onReleases),
        runOnce(script, samples, onThisBuild),
      ]);
      const successes = earlier.filter(({ phase }) => phase === 'succeeded').length;
      t.diagnostic(`compared ${samples.length} pipelines, of which ${successes} succeed`);
      for (const text of leftOut) t.diagnostic(`not compared: ${text}`);
      const problems = samples.flatMap(({ name }, index) => {
        const before = earlier[index]!;
        if (before.phase !== 'succeeded' && !FAULTY.test(name))
          return [`${name}: ${before.phase} on its own release: ${before.errors}`];
        return differences(before, current[index]!).map((text) => `${name}: ${text}`);
      });
      assert.ok(problems.length === 0, problems.join('\n'));
      assert.ok(successes >= successesMin, `only ${successes} pipelines succeeded`);
    },
  );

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
