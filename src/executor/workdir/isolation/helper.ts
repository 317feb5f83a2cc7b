/** Runs helper programs as the module user: `tar`, and the tasks of `helper-main.ts`. */
import { failureText, runProgram, type Program } from '../../../process/run-program.ts';
import { programPath } from '../../../programs.ts';
import { asUser } from '../../process/module-spawner.ts';
import type { FileMove } from '../move-files.ts';
import type { Isolation } from './module-user.ts';

const MESSAGE_LENGTH_MAX = 500;

export type HelperTask =
  | { readonly kind: 'move'; readonly moves: readonly FileMove[] }
  /** Prints the permissions of the module user for each path, such as `r-x`, as a JSON array. */
  | { readonly kind: 'probe'; readonly paths: readonly string[] };

/** Adapts a program so that it runs as the module user, if there is one. */
export function confined(program: Program, chosen: Isolation | undefined): Program {
  if (chosen === undefined) return program;
  return { ...program, argv: asUser(chosen.user, program.argv), env: chosen.env, cwd: '/' };
}

/** Returns the task's output, and throws if it fails. Other modules can tamper with both. */
export async function runHelper(
  task: HelperTask,
  chosen: Isolation,
  timeoutMs: number,
): Promise<string> {
  const argv = [process.execPath, programPath('module-helper')] as const;
  const input = JSON.stringify(task);
  const result = await runProgram(confined({ argv, input, timeoutMs }, chosen));
  if (result.ok) return result.stdout;
  const text = failureText(result);
  // Node.js surrounds the message of an uncaught error with its source line and its stack.
  throw new Error((/^\w*Error\b.*/m.exec(text)?.[0] ?? text).slice(0, MESSAGE_LENGTH_MAX));
}
