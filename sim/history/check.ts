/**
 * `node sim/history/check.ts FILE…` checks that a history recorded by real clients is linearizable.
 * Several files are merged into one history, so they must share a clock.
 */
import { readFileSync } from 'node:fs';
import { stderr, stdout } from '../../src/terminal/standard-streams.ts';
import { checkHistory, type HistoryVerdict } from './check-history.ts';
import { mergeHistories, type HistoryEvent } from './events.ts';
import { parseHistory } from './parse.ts';

const USAGE = `Check that recorded client histories are linearizable (invariant S23).

Usage: node sim/history/check.ts FILE...

Each file holds JSON lines in the format described in sim/history/events.ts.

Exit codes: 0 no violation, 2 invalid arguments or unreadable history, 12 violation,
            13 not decided within a minute`;

const EXIT_USAGE = 2;
const EXIT_CORRECTNESS = 12;
const EXIT_UNDECIDED = 13;
const WALL_MS_MAX = 60_000;
/** Beyond this many configurations, the search runs out of memory before it runs out of time. */
const VISITED_MAX = 5_000_000;

function summary({ verdict, operations, unknownOutcomes, runs, visited }: HistoryVerdict): string {
  const word = { ok: 'linearizable', violation: 'VIOLATION of S23', unknown: 'not decided' }[
    verdict
  ];
  return `${word}: ${operations} operations (${unknownOutcomes} with unknown outcome) on ${runs} runs, ${visited} configurations visited`;
}

function read(file: string): HistoryEvent[] {
  try {
    return parseHistory(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}

function main(files: readonly string[]): number {
  if (files.length === 0 || files.some((file) => file.startsWith('-'))) {
    const wanted = files.includes('--help');
    (wanted ? stdout : stderr).write(`${USAGE}\n`);
    return wanted ? 0 : EXIT_USAGE;
  }
  let verdict: HistoryVerdict;
  try {
    const deadline = performance.now() + WALL_MS_MAX;
    const events = mergeHistories(files.map(read));
    if (events.length === 0)
      throw new Error(`${files.join(', ')}: the history contains no operations`);
    verdict = checkHistory(events, {
      visitedMax: VISITED_MAX,
      expired: () => performance.now() > deadline,
    });
  } catch (error) {
    stderr.write(`${(error as Error).message}\n`);
    return EXIT_USAGE;
  }
  for (const problem of verdict.problems) stdout.write(`${problem}\n`);
  stdout.write(`${summary(verdict)}\n`);
  return { ok: 0, violation: EXIT_CORRECTNESS, unknown: EXIT_UNDECIDED }[verdict.verdict];
}

process.exitCode = main(process.argv.slice(2));
