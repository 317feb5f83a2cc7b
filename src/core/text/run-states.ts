/** The states by which the command line and the web UI show, count and filter runs. */
import type { RunPhase } from '../cell/spec/events.ts';

/**
 * A state refines a run's phase.
 * - An unfinished job is `executing`, `ready` or `delayed`, instead of `running` or `queued`.
 * - A failed or cancelled run is `repaired` once a rerun has succeeded. It is `rerun` while a rerun
 *   is unfinished, or if a newer attempt stands for it.
 * - A run that was cancelled in favour of another one is `replaced`.
 */
export const runStates = [
  'running',
  'executing',
  'queued',
  'ready',
  'delayed',
  'paused',
  'failed',
  'rerun',
  'repaired',
  'succeeded',
  'cancelled',
  'replaced',
] as const;

export type RunState = (typeof runStates)[number];

export type BulkAction = 'cancel' | 'rerun';

/** What a user can do with all runs of a state at once. */
export const bulkActionOf: Readonly<Record<RunState, BulkAction | undefined>> = {
  running: 'cancel',
  executing: 'cancel',
  queued: 'cancel',
  ready: 'cancel',
  delayed: 'cancel',
  paused: 'cancel',
  failed: 'rerun',
  cancelled: 'rerun',
  rerun: undefined,
  repaired: undefined,
  succeeded: undefined,
  replaced: undefined,
};

/** Whether the runs of a state may be executing a module, which a cancel would stop. */
export function isActiveState(state: RunState): boolean {
  return state === 'running' || state === 'executing' || state === 'paused';
}

export function shownState(run: { readonly phase: RunPhase; readonly state?: RunState }): RunState {
  return run.state ?? run.phase;
}
