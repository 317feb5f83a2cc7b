/**
 * The options that override a profile's failure timeouts. Nodes are reconfigured one at a time, so
 * every mix of allowed values must be safe. The leases that other nodes rely on (`selfFenceMs` and
 * `plannerLeaseMs`) therefore stay as the profile sets them, and no timeout may undercut them.
 */
import { SkeinError } from '../errors.ts';
import { longestElectionMs } from '../runtime/cluster/patience.ts';
import type { Timing } from '../runtime/init.ts';
import type { OptionFlag } from './definitions.ts';
import type { ReadOption } from './elastic.ts';
import { timingProfiles, type ProfileName, type TimingField } from './timing.ts';
import { invalid, parseTimeout } from './values.ts';

type Bound = readonly [ms: number, otherwise: string];

interface Timeout {
  readonly flag: OptionFlag;
  readonly field: TimingField;
  readonly min: Bound;
  readonly max?: Bound;
}

function timeoutsOf(profile: Timing): readonly Timeout[] {
  const max: Bound = [profile.memberForgottenMs / 2, 'a lost node could be forgotten first'];
  return [
    {
      flag: 'election-timeout',
      field: 'electionMs',
      min: [profile.electionMs, 'two nodes could act as the leader at once'],
      max: [longestElectionMs(profile), 'an election could stop running exclusive modules'],
    },
    {
      flag: 'node-timeout',
      field: 'sessionTtlMs',
      min: [profile.sessionTtlMs, 'an exclusive module could run on two nodes at once'],
      max,
    },
    {
      flag: 'reconnect-timeout',
      field: 'socketGraceMs',
      min: [profile.heartbeatMs, 'a node would have no time to reconnect'],
    },
    {
      flag: 'voter-timeout',
      field: 'voterDeadMs',
      min: [profile.sessionTtlMs, 'a working node could lose its vote'],
      max,
    },
    {
      flag: 'quorum-timeout',
      field: 'stalledMs',
      min: [profile.stalledMs, 'a restarted leader could miss a takeover'],
      max: [profile.memberForgottenMs, 'a lost node could be forgotten first'],
    },
  ];
}

/**
 * Returns the profile's timing with the given timeouts.
 * @throws SkeinError OPTION_INVALID
 */
export function resolveTiming(profile: ProfileName, read: ReadOption): Timing {
  const timing = { ...timingProfiles[profile] };
  for (const { flag, field, min, max } of timeoutsOf(timingProfiles[profile])) {
    const parse = (text: string, origin: string): number => {
      const refusal = (side: string, [bound, otherwise]: Bound): SkeinError =>
        invalid(
          origin,
          text,
          `${side} ${bound / 1000}s with the ${profile} profile, or ${otherwise}; for another range, change --profile on all nodes`,
        );
      const ms = parseTimeout(text, origin);
      if (ms < min[0]) throw refusal('at least', min);
      if (max !== undefined && ms > max[0]) throw refusal('at most', max);
      return ms;
    };
    timing[field] = read(flag, parse, timing[field]);
  }
  checkOrder(
    ['reconnect-timeout', timing.socketGraceMs],
    ['node-timeout', timing.sessionTtlMs],
    'the node would count as lost before its time to reconnect is over',
  );
  checkOrder(
    ['node-timeout', timing.sessionTtlMs],
    ['quorum-timeout', timing.stalledMs],
    'a takeover could replace nodes that do not count as lost yet',
  );
  const profileStalledMs = timingProfiles[profile].stalledMs;
  return timing.stalledMs === profileStalledMs ? timing : { ...timing, profileStalledMs };
}

type Setting = readonly [flag: OptionFlag, ms: number];

function checkOrder([low, lowMs]: Setting, [high, highMs]: Setting, otherwise: string): void {
  if (lowMs < highMs) return;
  throw new SkeinError(
    'OPTION_INVALID',
    `--${low} (${lowMs / 1000}s) must be shorter than --${high} (${highMs / 1000}s), or ${otherwise}`,
    { option: low, hint: `Raise --${high} first.` },
  );
}
