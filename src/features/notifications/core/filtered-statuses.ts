/** The statuses of pull requests that have no run, for a trigger with `passFiltered`. */
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { precedenceOf } from './status-precedence.ts';
import { requestDigest, requestsOf, slotOf, type BuildOfTrigger } from './statuses.ts';

interface Unbuilt extends BuildOfTrigger {
  /** The ID of a manual request, which may be applied twice. An entry of the queue never is. */
  readonly manualId: string | undefined;
}

/** Reports a pull request as passed. */
export function owePassedStatus(state: CellState, unbuilt: Unbuilt, reason: string): void {
  putStatus(state, unbuilt, 'succeeded', reason);
}

/** Takes back the pass of a commit that gets neither a pass nor a run for another base. */
export function withdrawPassedStatus(state: CellState, unbuilt: Unbuilt, reason: string): void {
  const shown = slotOf(state, unbuilt)?.shown;
  if (shown !== undefined && precedenceOf(shown) === 'filtered')
    putStatus(state, unbuilt, 'skipped', reason);
}

function putStatus(
  state: CellState,
  unbuilt: Unbuilt,
  result: 'succeeded' | 'skipped',
  reason: string,
): void {
  const slot = slotOf(state, unbuilt);
  const requestKey = unbuilt.manualId ?? `${state.cellId} ${state.appliedIndex}`;
  const request = requestDigest({ requestKey });
  if (slot?.before !== undefined && requestsOf(slot.before).includes(request)) return;
  slot?.put({
    revision: unbuilt.build.revision,
    request,
    role: 'pipeline',
    runId: '',
    shortId: '',
    state: result,
    reason: clip(reason, NOTIFICATION_TEXT_LENGTH_MAX),
    submittedAt: state.now,
  });
}
