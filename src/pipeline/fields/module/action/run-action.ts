import type { Service } from './services.ts';

export interface RunAction {
  readonly type: 'run';
  /** The command as written, including its expressions. */
  readonly command: string;
  /**
   * The program that runs the command, with `{0}` for the script file, or `bash` for the default
   * shell. If it is absent, a `#!` line or else the default shell applies.
   */
  readonly shell?: string;
  /** The programs that start before the command and stop with it. */
  readonly services?: readonly Service[];
  /** The subdirectory of the working directory in which the command starts. It may contain expressions. */
  readonly folder?: string;
}

/** One step of a module. Its `shell` and `folder` include the defaults of the module and pipeline. */
export interface PipelineStep extends Pick<RunAction, 'command' | 'shell' | 'folder'> {
  readonly name?: string;
  readonly id?: string;
  readonly env: Readonly<Record<string, string>>;
  /** The expression of `if`, without `${{ }}`. */
  readonly condition?: string;
  /** A string is a single `${{ … }}`. */
  readonly continueOnError?: boolean | string;
  /** A string is a single `${{ … }}`. */
  readonly timeoutMinutes?: number | string;
}

/** The action of a module with `steps`. Its `folder` is the directory in which its services start. */
export interface StepsAction extends Pick<RunAction, 'services' | 'folder'> {
  readonly type: 'steps';
  readonly steps: readonly PipelineStep[];
  readonly outputValues: Readonly<Record<string, string>>;
  /** Set by `output-values: false`. */
  readonly dropsOutputs?: true;
}
