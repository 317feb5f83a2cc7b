/** Reads an answer from the report that the simulator prints for a user. */
import assert from 'node:assert/strict';
import { runPipeline } from '../../../sim/own-pipeline/main.ts';
import { parseArguments } from '../../../sim/runner/arguments.ts';
import { EXIT_OK, EXIT_PENDING, EXIT_RUN_FAILED } from '../../../sim/runner/exit-codes.ts';
import { LIMIT_MS, type Answer, type Question } from './questions.ts';

const outcomes: Readonly<Record<number, Answer['outcome']>> = {
  [EXIT_OK]: 'succeeded',
  [EXIT_RUN_FAILED]: 'failed',
  [EXIT_PENDING]: 'unfinished',
};

export async function simulatedAnswer(question: Question, file: string): Promise<Answer> {
  const { nodes, faults = [], limitMs = LIMIT_MS } = question;
  const args = parseArguments([
    `--pipeline=${file}`,
    `--nodes=${nodes}`,
    '--slots=1',
    `--limit=${limitMs}ms`,
    ...faults.flatMap((fault) => ['--at', fault]),
  ]);
  const lines: string[] = [];
  const outcome = outcomes[await runPipeline(args, args.pipeline!, (line) => lines.push(line))];
  // Overlapping effects violate an invariant, which has another exit code.
  assert.ok(outcome !== undefined, lines.join('\n'));
  const row = (label: string): string => lines.find((line) => line.startsWith(`${label} `)) ?? '';
  const [, minutes = '0', seconds] = /after (?:(\d+) min )?([\d.]+) s/.exec(row('result')) ?? [];
  return {
    outcome,
    leaderChanged: new Set(row('leaders').match(/\bn\d+\b/g)).size > 1,
    repeated: row('repeated') !== '',
    overlappingEffects: [],
    durationMs:
      seconds === undefined
        ? undefined
        : Math.round((60 * Number(minutes) + Number(seconds)) * 1000),
  };
}
