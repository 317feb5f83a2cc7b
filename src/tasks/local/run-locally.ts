import { loadLazyParts } from '../load-lazy-parts.ts';
import type { Task } from '../types.ts';
import { encode } from '../values/encode.ts';
import type { LocalOptions } from './types.ts';

/**
 * Runs a task and all that it needs in this process, one call at a time. Values, files and errors
 * are passed as on a cluster. A task with files runs in a temporary directory, which is the current
 * directory of the process during the call. Secrets, and `env` values with expressions, come from
 * the environment variables of the same names, if set. A `timeout` aborts the task's `signal` and fails it,
 * but cannot kill its function, so a task with files fails only once that returns. Retries do not
 * wait, and `deadline` and the options for placement, caching and publishing have no effect.
 */
export async function runLocally<I, R>(
  task: Task<I, R>,
  ...[input, options]: LocalArguments<NoInfer<I>>
): Promise<R> {
  const text = encode(input, 'input');
  const { runInProcess } = await loadLazyParts();
  return (await runInProcess(task, text, options ?? {})) as R;
}

type LocalArguments<I> = undefined extends I
  ? [input?: I, options?: LocalOptions]
  : [input: I, options?: LocalOptions];
