/** Runs the `--on-backlog` and `--on-idle` commands in the system's shell. */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { formatSpan } from '../../core/text/duration.ts';
import type { ScalingHook } from '../../ports/elastic.ts';

/** How much of the end of a command's output is kept for the report of a failure. */
const OUTPUT_KEPT_LENGTH = 200;
/** How long output may still arrive after a command has failed. */
const LAST_OUTPUT_MS = 100;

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
    const hasGroup = process.platform !== 'win32';
    const env = { ...process.env, ...variablesOf(facts) };
    const child = spawn(command, { shell: true, env, detached: hasGroup, windowsHide: true });
    let output = '';
    let isOver = false;
    const finish = (problem: string): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      if (problem === '') return done('');
      setTimeout(() => {
        const line = output.trim().split('\n').at(-1);
        done(line ? `${problem}: ${line}` : problem);
      }, LAST_OUTPUT_MS).unref();
    };
    const timer = setTimeout(() => {
      finish(`timed out after ${formatSpan(timeoutMs)}`);
      try {
        process.kill(hasGroup ? -child.pid! : child.pid!, 'SIGKILL');
      } catch {
        // The command has just exited.
      }
    }, timeoutMs).unref();
    child.on('error', (error) => finish(`could not start: ${error.message}`));
    child.on('exit', (code, signal) =>
      finish(code === 0 ? '' : signal ? `was killed by ${signal}` : `exited with code ${code}`),
    );
    if (child.pid === undefined) return;
    // The command may be `skein stop`, so it must not keep this process alive.
    child.unref();
    for (const stream of [child.stdout, child.stderr] as Socket[]) {
      stream.unref().setEncoding('utf8');
      stream.on('data', (text: string) => (output = (output + text).slice(-OUTPUT_KEPT_LENGTH)));
    }
    // A command need not read its input.
    child.stdin.on('error', () => undefined).end(`${JSON.stringify(facts)}\n`);
  };
}
