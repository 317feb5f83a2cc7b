/** The results that a release gave for its own pipelines, in `results/COMMIT.yaml`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { released, releasedSource } from '../released.ts';
import type { Result } from './result.ts';
import { fitsHost, samplesOf, type Sample } from './samples.ts';
import { runInSandbox, sandboxProblem } from './sandbox.ts';

export type StoredResult = Omit<Result, 'errors'>;

/** The pipelines with which the manual shows an error. All others must succeed on their release. */
const FAULTY =
  / (?:forgotten|quotes|release|typo|unfinished|wrong)\.yaml$|commands\.md:274|guides\/(?:debug\.md sort|notifications\.md backup|retries\.md:32)/;

const unpacked = new Map<string, ReturnType<typeof releasedSource>>();

/** Unpacks the manual and the examples of a release, once in each process. */
export function sourceOf(commit: string): ReturnType<typeof releasedSource> {
  if (!unpacked.has(commit))
    unpacked.set(commit, releasedSource(commit, 'README.md', 'docs', 'examples'));
  return unpacked.get(commit)!;
}

/** Returns the pipelines of a release, from the Git history. */
export function releasedSamples(commit: string): {
  samples: Sample[];
  leftOut: string[];
  skip?: string;
} {
  const { folder, skip } = sourceOf(commit);
  return skip === undefined ? samplesOf(folder) : { samples: [], leftOut: [], skip };
}

function fileOf(commit: string): URL {
  return new URL(`results/${commit}.yaml`, import.meta.url);
}

/** Returns the results of a release by the names of their samples. */
export function storedResults(commit: string): Readonly<Record<string, StoredResult>> {
  return parse(readFileSync(fileOf(commit), 'utf8')) as Record<string, StoredResult>;
}

/** Builds a release, runs its pipelines on it, and stores their results. */
export async function record(commit: string): Promise<void> {
  const { samples, skip } = releasedSamples(commit);
  assert.equal(skip ?? sandboxProblem(), undefined);
  assert.ok(samples.every(fitsHost), 'record on a host with more memory');
  const names = samples.map(({ name }) => name);
  assert.deepEqual([...new Set(names)], names, 'two pipelines have the same name');

  const results = await runInSandbox(released(commit).program, samples);
  const failures = results.flatMap(({ phase, errors }, index) =>
    phase === 'succeeded' || FAULTY.test(names[index]!)
      ? []
      : `${names[index]!}: ${phase} on its own release: ${errors}`,
  );
  assert.ok(failures.length === 0, failures.join('\n'));
  const byName = results.map(({ phase, facts }, index) => [names[index]!, { phase, facts }]);
  writeFileSync(fileOf(commit), stringify(Object.fromEntries(byName), { lineWidth: 0 }));
}
