/** Hides the internal parameters and paths of the runs that `skein exec` and Python's executor generate. */

/** Every run of `SkeinExecutor` has these parameters, which carry its pickled calls. */
const EXECUTOR_PARAMS = ['call', 'inline', 'pickler', 'python'];

/** The user's directory is mirrored in `files/_/_/_`, below this many spare parents. */
const SPARE_PARENTS = 3;
const MIRROR_PREFIX = /^files\/((?:_\/){0,3})/;

interface RunParams<Value> {
  /** The command of a `skein exec` run. */
  readonly command?: string | undefined;
  readonly params: Readonly<Record<string, Value>>;
}

/** Whether Skein chose the run's parameters, so that they mean nothing to the user. */
export function hasGeneratedParams({ command, params }: RunParams<unknown>): boolean {
  return command !== undefined || EXECUTOR_PARAMS.every((name) => Object.hasOwn(params, name));
}

/** Returns the parameters to show. A generated run has none. */
export function userParams<Value>(run: RunParams<Value>): Readonly<Record<string, Value>> {
  return hasGeneratedParams(run) ? {} : run.params;
}

/** Returns the `paramSummary` to show. A generated run has none. */
export function userParamSummary(run: {
  readonly paramSummary?: string;
  readonly generatedParams?: boolean;
}): string | undefined {
  return run.generatedParams === true ? undefined : run.paramSummary;
}

/**
 * Returns the program of a `skein exec` command. It is undefined unless the command begins with a
 * plain word, because an assignment or the end of a shortened command may hold a password.
 */
export function programOf(command: string): string | undefined {
  return /^[\w./+-]+(?= |$)/.exec(command)?.[0].split('/').at(-1);
}

/** Names an output of a `skein exec` run: `files` for `out1`, or `stdout`. */
export function execOutputLabel(output: string): string {
  return /^out\d+$/.test(output) ? 'files' : output;
}

/**
 * Returns the user's path for a file in an output of a `skein exec` run. It is relative to the
 * directory of the command, or to the highest parent that its inputs and `--out` reach.
 */
export function execResultPath(path: string): string {
  return path.replace(MIRROR_PREFIX, (_prefix, parents: string) =>
    '../'.repeat(SPARE_PARENTS - parents.length / '_/'.length),
  );
}
