/** The regression seeds. corpus.json lists them from oldest to newest, each with the bug that it found. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { PartingMode } from '../../sim/faults/split-brain.ts';
import { simulate } from '../../sim/runner/run.ts';

interface CorpusSeed {
  readonly seed: string;
  readonly nodes: number;
  readonly minutes: number;
  readonly parting?: PartingMode;
  readonly httpWorkers?: boolean;
  readonly everyNode?: boolean;
  readonly fileLists?: boolean;
  readonly rows?: boolean;
  readonly storedJobs?: boolean;
  readonly basic?: boolean;
  readonly found: string;
}

const corpus = JSON.parse(
  readFileSync(new URL('corpus.json', import.meta.url), 'utf8'),
) as readonly CorpusSeed[];

/** A seed stops replaying its history when the code changes, so the newest seeds are worth the most. */
const RECENT_COUNT = 10;

export const recentSeeds = corpus.slice(-RECENT_COUNT);
export const olderSeeds = corpus.slice(0, -RECENT_COUNT);

export function passes(seed: Omit<CorpusSeed, 'found'>): void {
  const { violation, lastLines, figures } = simulate(seed);
  assert.equal(
    violation,
    undefined,
    `${violation?.invariant}: ${violation?.message}\n${lastLines.join('\n')}`,
  );
  assert.ok(figures.elections > 0);
}
