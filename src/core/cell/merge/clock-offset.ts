/** Corrects the timestamps of an imported run for the clock difference between two cells. */
import type { ModuleRecord, RunRecord, Writable } from '../state/state.ts';
import { CLOCKS_DIFFER_MS } from '../spec/limits.ts';
import { isPostponed } from '../state/history/postponed.ts';

/**
 * Shifts the timestamps of an imported run to this cell's clock, and clears its retry delays.
 * Otherwise a retry could wait for months, and a run from a node whose clock is at 1970 would
 * expire on arrival. A postponed task keeps the time that it has asked for.
 * @param byMs How far this cell's clock is ahead of the source cell's.
 */
export function shiftTimes(run: RunRecord, byMs: number): void {
  for (const module of run.modules as readonly Writable<ModuleRecord>[])
    module.notBefore = isPostponed(module) ? shiftedTime(module.notBefore, byMs) : 0;
  if (Math.abs(byMs) < CLOCKS_DIFFER_MS) return;
  const here = (at: number): number => shiftedTime(at, byMs);
  Object.assign(run, {
    submittedAt: here(run.submittedAt),
    startedAt: here(run.startedAt),
    finishedAt: here(run.finishedAt),
  });
  for (const module of run.modules as readonly Writable<ModuleRecord>[]) {
    module.readyAt = here(module.readyAt);
    module.startedAt = here(module.startedAt);
    module.finishedAt = here(module.finishedAt);
    if (module.past.length === 0) continue;
    module.past = module.past.map((one) => ({
      ...one,
      readyAt: here(one.readyAt),
      claimedAt: here(one.claimedAt),
      endedAt: here(one.endedAt),
    }));
  }
}

/** Shifts one timestamp. A timestamp of 0 means that the event has not happened yet. */
export function shiftedTime(at: number, byMs: number): number {
  return at === 0 || Math.abs(byMs) < CLOCKS_DIFFER_MS ? at : Math.max(1, at + byMs);
}
