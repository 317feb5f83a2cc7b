/** Describes who led a simulated cluster, including the periods with no leader or several. */
import { formatDuration } from '../../src/core/text/duration.ts';
import { formatList } from '../../src/core/text/list.ts';
import type { LeaderPeriod } from '../timeline/leadership.ts';

/** A longer history is shortened to its first periods and its last one. */
const PERIODS_MAX = 16;
/** A shorter time without a leader is a hand-over, and is not mentioned. */
const GAP_MS_MIN = 10;

interface Period {
  readonly leaders: readonly string[];
  readonly since: number;
  until: number;
}

export function leadersText(
  reigns: readonly Pick<LeaderPeriod, 'node' | 'since' | 'until'>[],
  endMs: number,
): string {
  const periods = periodsOf(reigns, endMs).filter(
    ({ leaders, since, until }) => leaders.length > 0 || until - since >= GAP_MS_MIN,
  );
  const parts = periods.map(({ leaders, since, until }) => {
    if (leaders.length === 0) return `no leader for ${formatDuration(until - since)}`;
    const who = leaders.length === 2 ? `both ${formatList(leaders)}` : formatList(leaders);
    return `${who} until ${until === endMs ? 'the end' : formatDuration(until)}`;
  });
  const shown =
    parts.length <= PERIODS_MAX ? parts : [...parts.slice(0, PERIODS_MAX / 2), '…', parts.at(-1)];
  const gaps = periods.filter(({ leaders }) => leaders.length === 0);
  const leaderlessMs = gaps.reduce((sum, { since, until }) => sum + until - since, 0);
  const total =
    gaps.length > 0 ? `; ${formatDuration(leaderlessMs)} without a leader in total` : '';
  return `${shown.join(', ')}${total}`;
}

/** Divides the time into periods with the same leaders. Times are rounded to whole ms. */
function periodsOf(reigns: Parameters<typeof leadersText>[0], endMs: number): Period[] {
  const spans = reigns.map(({ node, since, until }) => ({
    node,
    since: Math.round(since),
    until: until === undefined ? endMs : Math.min(Math.round(until), endMs),
  }));
  const changes = new Set([0, endMs, ...spans.flatMap(({ since, until }) => [since, until])]);
  const times = [...changes].filter((time) => time <= endMs).toSorted((a, b) => a - b);
  const periods: Period[] = [];
  for (const [at, since] of times.slice(0, -1).entries()) {
    const until = times[at + 1]!;
    const leaders = spans
      .filter((span) => span.since <= since && since < span.until)
      .map(({ node }) => node);
    const last = periods.at(-1);
    if (last?.leaders.join() === leaders.join()) last.until = until;
    else periods.push({ leaders, since, until });
  }
  return periods;
}
