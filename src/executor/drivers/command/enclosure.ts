/** The interface of whatever separates the shells of a module or a service from the node. */
import type { SkeinError } from '../../../errors.ts';
import type { Usage } from '../../process/cgroups/cgroup.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import {
  startCommand,
  type CommandInit,
  type CommandProcess,
  type CommandTools,
} from './command-process.ts';
import type { Shell } from './shell.ts';

/**
 * One enclosure holds a module's command or all of its steps, or one service and its readiness
 * checks.
 */
export interface Enclosure {
  /** The shell and the `PATH` inside, if they are not the node's. They are known after `open`. */
  readonly inside?: { readonly shell: Shell; readonly path: string } | undefined;
  /** Why the enclosure ended by itself or lost a process, if it did. It is known after `close`. */
  readonly loss?: SkeinError | undefined;
  /** What the processes inside have used, if that is measured. It is known after `close`. */
  readonly usage?: Usage | undefined;
  /** Prepares the enclosure, once the directory has its files. Rejects with the module's error. */
  open(folder: ExecutionDirectory): Promise<void>;
  /** Starts a shell inside, like `startCommand`. */
  start(init: CommandInit): CommandProcess | undefined;
  /**
   * Kills everything inside, and resolves when the node can collect the files. It may be called at
   * any time and repeatedly, and never rejects.
   */
  close(): Promise<void>;
}

export interface ShellInit extends CommandInit {
  readonly enclosure?: Enclosure | undefined;
}

/** Call this before `startShell`, like `Launchers.prepare`. An enclosure needs no launcher. */
export function prepareShell(
  enclosure: Enclosure | undefined,
  { launchers, pipes }: CommandTools,
): Promise<void> | undefined {
  // A launcher opens the command's output by its path, so it needs a named pipe.
  return enclosure === undefined && pipes.isAvailable() ? launchers.prepare() : undefined;
}

/** Starts a shell in its enclosure, or else directly on the node. */
export function startShell(init: ShellInit): CommandProcess | undefined {
  return init.enclosure === undefined ? startCommand(init) : init.enclosure.start(init);
}
