/** The interface of a service manager, and a way to run its control program. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { SkeinError } from '../../errors.ts';
import { failureText, runProgram } from '../../process/run-program.ts';
import type { ServiceDefinition } from './definition.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ServiceState {
  /** The service manager's own description, such as `active (running)`. */
  readonly state: string;
  /** The process ID of the node, or 0 if it is not running. */
  readonly pid: number;
  /** Whether the service starts without a command, at boot or at login. */
  readonly starts: 'boot' | 'login' | 'never';
}

export interface ServiceManager {
  /** The path of the unit or property list. */
  readonly file: string;
  /** The command that lets the service start at boot instead of at login, or '' if there is none. */
  readonly bootCommand: string;
  /** Returns the text of `file`, without the secrets. */
  render(definition: ServiceDefinition): string;
  /** Writes `file` and the secrets. */
  save(definition: ServiceDefinition): void;
  /** Returns the hosts that the service is restricted to, or none if it is not restricted. */
  hosts(): string[];
  /** Fails if the service manager cannot be used. Nothing has been written at that point. */
  prepare(): Promise<void>;
  /** Makes the service that `file` describes start automatically. */
  enable(): Promise<void>;
  /** Starts the service, or restarts it if it is running. */
  start(): Promise<void>;
  /** Stops the service, and deletes `file` unless other hosts still use it. */
  remove(): Promise<void>;
  state(): Promise<ServiceState>;
  /** Returns the command that prints the node's log. */
  logCommand(lines: number, follow: boolean): readonly [string, ...string[]];
}

/**
 * Runs a program and returns its standard output.
 * @throws SkeinError SERVICE_FAILED
 */
export async function control(
  argv: readonly [string, ...string[]],
  env: Environment,
  hint?: string,
): Promise<string> {
  // The service manager may prompt for a password, and has its own timeouts.
  const result = await runProgram({ argv, env, mode: 'foreground', timeoutMs: Infinity });
  if (result.ok) return result.stdout;
  const reason = result.end === 'missing' ? `${argv[0]} is not installed` : failureText(result);
  const message = `\`${argv.join(' ')}\` failed: ${reason}`;
  throw new SkeinError('SERVICE_FAILED', message, hint === undefined ? {} : { hint });
}

/** @throws SkeinError SERVICE_FAILED */
export function saveFile(file: string, text: string, mode = 0o644): void {
  const temporary = `${file}.${randomUUID()}`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(temporary, text, { mode, flush: true });
    renameSync(temporary, file);
  } catch (cause) {
    const message = `Cannot write ${file}: ${(cause as Error).message}`;
    throw new SkeinError('SERVICE_FAILED', message, {}, { cause });
  }
}
