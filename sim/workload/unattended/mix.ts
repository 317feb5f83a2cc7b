/** Draws the triggers of a `--triggers` seed. */
import { timingProfiles } from '../../../src/options/timing.ts';
import type { Timing } from '../../../src/runtime/init.ts';
import type { Account } from '../../checkers/automation/silence.ts';
import type { Prng } from '../../kernel/prng.ts';

type Overlap = Account['overlap'];

export interface UnattendedMix {
  readonly schedules: readonly {
    readonly periodMs: number;
    readonly overlap: Overlap;
    readonly catchUpMs: number;
  }[];
  readonly webhook: { readonly overlap: Overlap; readonly runsMax: number };
  readonly files: { readonly overlap: Overlap };
}

/**
 * Idle time is most of the cost of a seed. These nodes therefore send few heartbeats, and raise
 * their alerts after a third of the default delays.
 */
export const UNATTENDED_TIMING: Timing = {
  ...timingProfiles.wifi,
  heartbeatMs: 650,
  beaconMs: 5000,
  profileStalledMs: timingProfiles.default.stalledMs / 3,
};

/** Every period is a multiple of this. */
export const PERIOD_UNIT_MS = 5000;
const HOUR_MS = 3_600_000;
const OVERLAPS: readonly Overlap[] = ['skip', 'queue', 'replace', 'allow'];

export function drawUnattended(random: Prng): UnattendedMix {
  const schedule = (periodMs: number, overlap: Overlap) => ({
    periodMs,
    overlap,
    catchUpMs: random.pick([60_000, HOUR_MS]),
  });
  return {
    schedules: [
      schedule(random.pick([3, 4, 8]) * PERIOD_UNIT_MS, random.pick(OVERLAPS)),
      schedule(random.pick([4, 8]) * PERIOD_UNIT_MS, random.pick(['skip', 'replace'] as const)),
      // The times of this one come only during outages.
      schedule(HOUR_MS, 'allow'),
    ],
    webhook: { overlap: random.pick(OVERLAPS), runsMax: random.pick([2, 100]) },
    files: { overlap: random.pick(OVERLAPS) },
  };
}
