/** Decides what a backfill does with a scheduled time. The reducer, the API and the CLI share it. */

/**
 * - `missing`: the time has not run.
 * - `ran`: one of its runs has succeeded or is unfinished.
 * - `failed`: all its runs have failed or were cancelled.
 * - `unrecorded`: it has run, and its result is not known.
 * - `unknown`: it may have run.
 */
export const timeStatusNames = ['missing', 'ran', 'failed', 'unrecorded', 'unknown'] as const;
export type TimeStatus = (typeof timeStatusNames)[number];

/** With `ask`, skipping the time could lose it and running it could repeat it, so a user must decide. */
export type TimeAction = 'run' | 'skip' | 'ask';

export function actionFor(
  status: TimeStatus,
  request: { readonly onlyFailed: boolean; readonly includeUnknown: boolean },
): TimeAction {
  if (status === 'unknown' || (status === 'unrecorded' && request.onlyFailed))
    return request.includeUnknown ? 'run' : 'ask';
  return status === (request.onlyFailed ? 'failed' : 'missing') ? 'run' : 'skip';
}
