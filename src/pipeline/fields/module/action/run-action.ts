import type { Service } from './services.ts';

export interface RunAction {
  readonly type: 'run';
  /** The command as written, including its expressions. */
  readonly command: string;
  /** The program that runs the command, with `{0}` for the script file. Absent for the default shell. */
  readonly shell?: string;
  /** The programs that start before the command and stop with it. */
  readonly services?: readonly Service[];
  /** The subdirectory of the working directory in which the command starts. It may contain expressions. */
  readonly folder?: string;
}
