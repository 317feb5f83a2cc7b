/**
 * Timing profiles. The durations depend on each other (a lease must end before the next election,
 * and a worker must fence itself before its session expires), so users choose a profile, and
 * `timeouts.ts` limits how they can adjust it.
 */
import { optionError } from '../errors.ts';
import type { Timing } from '../runtime/init.ts';

export type ProfileName = 'default' | 'wired' | 'wifi' | 'test';

/** The durations that every profile sets. */
export type TimingField = Exclude<keyof Timing, 'profileStalledMs'>;

const fallback: Timing = {
  heartbeatMs: 100,
  electionMs: 1000,
  plannerLeaseMs: 900,
  keepaliveMs: 1000,
  sessionTtlMs: 5000,
  selfFenceMs: 4000,
  socketGraceMs: 1500,
  voterDeadMs: 10_000,
  memberForgottenMs: 600_000,
  stalledMs: 15_000,
  beaconMs: 2000,
  seekMs: 1500,
  seekStepMs: 1500,
  diskStallMs: 1000,
};

export const timingProfiles: Readonly<Record<ProfileName, Timing>> = {
  default: fallback,
  /**
   * For wired networks. Failures are detected sooner, at the cost of needless elections when the
   * network or disk stalls.
   */
  wired: {
    ...fallback,
    heartbeatMs: 50,
    electionMs: 400,
    plannerLeaseMs: 360,
    keepaliveMs: 500,
    sessionTtlMs: 2500,
    selfFenceMs: 2000,
  },
  /**
   * For Wi-Fi with power saving. Timeouts are doubled, so replacing a failed leader takes twice as
   * long.
   */
  wifi: {
    ...fallback,
    heartbeatMs: 200,
    electionMs: 2000,
    plannerLeaseMs: 1800,
    keepaliveMs: 2000,
    sessionTtlMs: 10_000,
    selfFenceMs: 8000,
    socketGraceMs: 3000,
    voterDeadMs: 20_000,
    stalledMs: 30_000,
    seekMs: 3000,
  },
  /**
   * For tests with several nodes on one host, not for real networks. Timeouts are about half a
   * second: with shorter ones, a process waiting for one of two busy cores would look suspended.
   */
  test: {
    heartbeatMs: 50,
    electionMs: 500,
    plannerLeaseMs: 450,
    keepaliveMs: 250,
    sessionTtlMs: 2000,
    selfFenceMs: 1600,
    socketGraceMs: 500,
    voterDeadMs: 2500,
    memberForgottenMs: 60_000,
    stalledMs: 4000,
    beaconMs: 300,
    seekMs: 500,
    seekStepMs: 500,
    diskStallMs: 1000,
  },
};

/**
 * Rejects combinations of durations that would break a guarantee of the protocol. The error quotes
 * both values.
 */
export function checkTiming(timing: Timing): void {
  const below = (low: TimingField, high: TimingField, why: string): void => {
    if (timing[low] < timing[high]) return;
    throw optionError(
      low,
      `${low} = ${timing[low]} must be less than ${high} = ${timing[high]}: ${why}`,
    );
  };
  for (const [name, value] of Object.entries(timing) as [keyof Timing, number][]) {
    if (!Number.isFinite(value) || value <= 0)
      throw optionError(name, `${name} = ${value} must be a positive number of milliseconds`);
  }
  if (timing.heartbeatMs * 3 > timing.electionMs) {
    throw optionError(
      'heartbeatMs',
      `heartbeatMs = ${timing.heartbeatMs} must be at most a third of electionMs = ${timing.electionMs}: one lost heartbeat would cause an election`,
    );
  }
  below(
    'plannerLeaseMs',
    'electionMs',
    'the planner lease has to end before another leader can be elected',
  );
  below(
    'keepaliveMs',
    'sessionTtlMs',
    'a session must last longer than the interval between keepalives',
  );
  below(
    'selfFenceMs',
    'sessionTtlMs',
    'a worker must stop its effectful modules before they are reassigned',
  );
  below('electionMs', 'stalledMs', 'a cell must not count as stalled during an election');
}
