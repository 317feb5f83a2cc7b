/** Mutants that change internal timeouts, so that the production code needs no flags for them. */
import type { Timing } from '../../src/runtime/init.ts';

export const timingMutants = [
  {
    name: 'session-never-expires',
    rule: 'leases: sessions',
    breaks: 'The leader never expires a session, so the claims of a dead node are never requeued.',
  },
  {
    name: 'session-expires-early',
    rule: 'leases: sessions',
    breaks: 'The leader expires a session before its worker has fenced itself.',
  },
  {
    name: 'disk-watchdog-off',
    rule: 'leases: disk watchdog',
    breaks:
      'The age of the oldest pending write is not checked, so a leader whose disk hangs stays leader.',
  },
] as const;

type TimingMutant = (typeof timingMutants)[number]['name'];

/**
 * Returns the timing settings as changed by the enabled mutants.
 * @param mutants Read on every access, because a scenario enables mutants only after the cluster
 * has formed.
 */
export function mutatedTiming(timing: Timing, mutants: ReadonlySet<string>): Timing {
  const has = (name: TimingMutant): boolean => mutants.has(name);
  return {
    ...timing,
    get sessionTtlMs() {
      if (has('session-never-expires')) return Infinity;
      return has('session-expires-early') ? timing.sessionTtlMs / 2 : timing.sessionTtlMs;
    },
    get diskStallMs() {
      return has('disk-watchdog-off') ? Infinity : timing.diskStallMs;
    },
  };
}
