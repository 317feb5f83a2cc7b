/** Describes the state of one module for the graph and the module list. */
import { shortDuration } from '../../core/text/duration.ts';
import { nodeNow } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { statuses, type Status } from '../ui/icon.tsx';
import { stateOf, type RunModel } from './run-model.ts';
import { hasLiveTimes } from './run-store.ts';

export function statusOf(model: RunModel, position: number): Status {
  if (model.waitOf(position)?.kind === 'approval') return 'approval';
  const phase = model.phases[position]!;
  return phase === 'cached' ? phase : stateOf(phase);
}

/** Returns how long the module ran or has been running, as text. */
export function timeOf(model: RunModel, position: number): string {
  const state = stateOf(model.phases[position]!);
  if (model.startedAt[position] === 0) return '';
  if (state === 'running') {
    if (!hasLiveTimes.value) return '';
    const elapsed = Math.max(now.value, nodeNow()) - model.startedAt[position]!;
    return shortDuration(Math.floor(elapsed / 1000) * 1000 || elapsed);
  }
  return state === 'done' || state === 'failed' ? shortDuration(model.durations[position]!) : '';
}

/** Returns the word or the duration that is shown beside a module's status icon. */
export function captionOf(model: RunModel, position: number): string {
  const status = statusOf(model, position);
  if (model.failures.get(position)?.error?.code === 'MODULE_TIMEOUT') return 'Timeout';
  if (status === 'waiting' && model.waitOf(position) !== undefined) return 'Waiting';
  return (status === 'cached' ? '' : timeOf(model, position)) || statuses[status][2];
}
