/** Times of a run that comes from another cell, whose leader has another clock. */
import type { ModuleRecord, RunRecord, Writable } from '../state/state.ts';

/** Less is what a parcel takes on its way, or clocks that people would call right. */
const CLOCKS_DIFFER_MS = 60_000;

/**
 * Else a retry would wait for a time that is months away, and a run from a machine that believes in 1970 would be forgotten as
 * too old when it comes.
 * @param byMs by how much the time of this cell is ahead.
 */
export function takeTimes(run: RunRecord, byMs: number): void {
  for (const module of run.modules as readonly Writable<ModuleRecord>[]) module.notBefore = 0;
  if (Math.abs(byMs) < CLOCKS_DIFFER_MS) return;
  // 0 says that it has not happened.
  const here = (at: number): number => (at === 0 ? 0 : Math.max(1, at + byMs));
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
