/** Runs the `--on-backlog` and `--on-idle` commands in the system's shell. */
import { formatSpan } from '../../../core/text/duration.ts';
import type { ScalingHook } from '../../../ports/elastic.ts';
import { lastLine, runProgram, type ProgramResult } from '../../../process/run-program.ts';

/** How much of the end of a command's output is kept for the report of a failure. */
const OUTPUT_KEPT_LENGTH = 200;

/**
 * The command receives the facts as JSON on its standard input. It ends when its shell exits, so it
 * may leave a process, such as a new node, in the background.
 */
export function hookCommand<Facts>(
  command: string,
  timeoutMs: number,
  variablesOf: (facts: Facts) => Record<string, string>,
): ScalingHook<Facts> {
  return (facts, done) => {
    let output = '';
    void runProgram({
      argv: [command],
      shell: true,
      env: { ...process.env, ...variablesOf(facts) },
      input: `${JSON.stringify(facts)}\n`,
      // The command may be `skein stop`, so it must not keep this process alive.
      mode: 'background',
      timeoutMs,
      onText: (text) => (output = (output + text).slice(-OUTPUT_KEPT_LENGTH)),
    }).then((result) => {
      const line = lastLine(output);
      done(result.ok ? '' : problemOf(result, timeoutMs) + (line && `: ${line}`));
    });
  };
}

function problemOf(result: ProgramResult, timeoutMs: number): string {
  if ('error' in result) return `could not start: ${result.error.message}`;
  if (result.end === 'exited') return `exited with code ${result.code}`;
  if (result.end === 'killed') return `was killed by ${result.signal}`;
  return `timed out after ${formatSpan(timeoutMs)}`;
}
