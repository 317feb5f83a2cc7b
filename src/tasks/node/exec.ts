/** The `exec` of a task's context. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { failureText, lastLine, runProgram, type Program } from '../../process/run-program.ts';
import type { Exec, ExecOptions, ExecResult } from '../types.ts';

/** The most characters of each stream that a result holds. All of them go to the log. */
const OUTPUT_LENGTH_MAX = 16_000_000;

/** Where commands run, and where their output goes. */
export interface CommandPlace {
  readonly directory: string;
  readonly write: (text: string, stream: 'stdout' | 'stderr') => void;
}

/** @param context Its `signal` is created on first use, so it is read only when a command starts. */
export function execIn(
  { directory, write }: CommandPlace,
  context: { readonly signal: AbortSignal },
): Exec {
  return async (command: string, second?: readonly string[] | ExecOptions, third?: ExecOptions) => {
    const args = Array.isArray(second) ? (second as readonly string[]) : undefined;
    const options = (args === undefined ? (second as ExecOptions | undefined) : third) ?? {};
    const shown = `\`${[command, ...(args ?? [])].join(' ').trim()}\``;
    const cwd = path.resolve(directory, options.cwd ?? '.');
    if (!existsSync(cwd)) throw new Error(`${shown} cannot start: there is no directory ${cwd}`);
    const texts = { stdout: '', stderr: '' };
    const ended = await runProgram({
      ...(args === undefined ? inShell(command) : { argv: [command, ...args] }),
      cwd,
      env: { ...process.env, ...options.env },
      timeoutMs: Infinity,
      signal: context.signal,
      // The command stays in the function's process group, which the node measures and kills.
      mode: 'foreground',
      onText(text, stream) {
        write(text, stream);
        if (texts[stream].length <= OUTPUT_LENGTH_MAX) texts[stream] += text;
      },
    });
    context.signal.throwIfAborted();
    if (ended.end === 'missing')
      throw new Error(
        `${shown} cannot start: the program was not found; \`requires: { tools }\` selects the nodes that have it`,
      );
    if (ended.end !== 'exited') throw new Error(`${shown} failed: ${failureText(ended)}`);
    if (ended.ok || options.check === false) return execResult(ended.code, texts, shown);
    const reason = lastLine(texts.stderr);
    const message = `${shown} failed with exit code ${ended.code}${reason && `: ${reason}`}`;
    throw Object.assign(new Error(message), { exitCode: ended.code });
  };
}

function inShell(script: string): Pick<Program, 'argv' | 'shell'> {
  return process.platform === 'win32'
    ? { argv: [script], shell: true }
    : { argv: ['/bin/sh', '-ec', script] };
}

function execResult(
  exitCode: number,
  texts: Omit<ExecResult, 'exitCode'>,
  command: string,
): ExecResult {
  const result = { exitCode, ...texts };
  for (const [stream, text] of Object.entries(texts)) {
    if (text.length <= OUTPUT_LENGTH_MAX) continue;
    Object.defineProperty(result, stream, {
      get() {
        throw new RangeError(
          `the ${stream} of ${command} has over ${OUTPUT_LENGTH_MAX} characters; redirect it to a file`,
        );
      },
    });
  }
  return result;
}
