/** Runs system commands synchronously. Creating a LAN takes only a few dozen of them. */
import { spawnSync } from 'node:child_process';

const COMMAND_MS = 20_000;

export interface ShellResult {
  readonly code: number;
  readonly stdout: string;
  /** The command's stderr, or the reason why it could not be started. */
  readonly problem: string;
}

export function attempt(command: string, args: readonly string[], input = ''): ShellResult {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    input,
    encoding: 'utf8',
    timeout: COMMAND_MS,
  });
  return { code: status ?? 1, stdout: stdout ?? '', problem: (error?.message ?? stderr).trim() };
}

/**
 * Runs a command and returns its stdout.
 * @throws Error with the command and its stderr if it fails.
 */
export function run(command: string, args: readonly string[], input = ''): string {
  const { code, stdout, problem } = attempt(command, args, input);
  if (code !== 0)
    throw new Error(
      `${command} ${args.join(' ')}: ${problem || `exit code ${code}`}${input === '' ? '' : `\n${input}`}`,
    );
  return stdout;
}
