/** Maps a task that has dependencies or a condition, which takes one run for each input. */
import { inParallel } from '../../io/in-parallel.ts';
import { TaskError } from '../task-error.ts';
import type { RunOptions } from './types.ts';

/** This is a tenth of the unfinished runs that a cluster allows. */
const RUNS_AT_ONCE_MAX = 1000;

/** The first failure cancels the other runs, and is thrown after that. */
export async function mapInRuns(
  inputs: readonly unknown[],
  { key, signal: given }: RunOptions,
  run: (input: unknown, options: RunOptions) => Promise<unknown>,
): Promise<unknown[]> {
  const failure = new AbortController();
  const signal = given === undefined ? failure.signal : AbortSignal.any([given, failure.signal]);
  const results = Array.from<unknown>({ length: inputs.length });
  const call = async (index: number): Promise<void> => {
    if (signal.aborted) return;
    try {
      results[index] = await run(inputs[index], { key: key && `${key}:${index}`, signal });
    } catch (error) {
      if (!signal.aborted)
        failure.abort(error instanceof TaskError ? Object.assign(error, { index }) : error);
    }
  };
  await inParallel([...inputs.keys()], call, RUNS_AT_ONCE_MAX);
  signal.throwIfAborted();
  return results;
}
