/**
 * Whole cells under random trouble; see support/storm.ts. A failing seed is replayed with
 * `STORM_SEED=<seed> STORM_COUNT=1 node --test test/core/raft/storm.test.ts`.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Storm, type StormReport } from './support/storm.ts';

const FIRST = Number(process.env['STORM_SEED'] ?? 1);
const COUNT = Number(process.env['STORM_COUNT'] ?? 80);
/**
 * Once failed: 48 and 167 an answer to an old Append taken for one of this term; 1849 and 1950 a demoted member that held
 * the uncommitted final configuration; 124 late votes thrown away by the retry.
 */
const CORPUS = [48, 124, 167, 1849, 1950];

function run(seed: number): StormReport {
  try {
    return new Storm({ seed, troubleMs: 20_000 }).run();
  } catch (error) {
    throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}

test(
  'Raft survives the random faults of seeds that once exposed bugs',
  { skip: process.env['STORM_SEED'] === undefined ? false : 'STORM_SEED is set; unset it' },
  () => {
    for (const seed of CORPUS) run(seed);
  },
);

test(`${COUNT} cells survive random faults`, (context) => {
  const sum: Record<string, number> = {};
  for (let seed = FIRST; seed < FIRST + COUNT; seed += 1) {
    for (const [name, count] of Object.entries(run(seed)))
      sum[name] = (sum[name] ?? 0) + Number(count);
  }
  context.diagnostic(JSON.stringify(sum));
  if (COUNT < 80) return;
  // The trouble really happened, and the cells really worked meanwhile.
  for (const [name, least] of Object.entries({
    commits: 50,
    elections: 2,
    changes: 1,
    crashes: 5,
    reads: 3,
  })) {
    assert.ok((sum[name] ?? 0) > least * COUNT, `${name}: ${sum[name]}`);
  }
  assert.ok((sum['snapshots'] ?? 0) > COUNT / 4, `snapshots: ${sum['snapshots']}`);
});

test('the Raft stress test is deterministic for a given seed', () => {
  assert.deepEqual(run(7), run(7));
});
