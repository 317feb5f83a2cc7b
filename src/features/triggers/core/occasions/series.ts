/** Stores a set of times exactly, as a list of evenly spaced series. A regular schedule needs few. */
import type { Series } from '../../../../records/automation/backfill.ts';

export function lastOf({ first, stepMs, count }: Series): number {
  return first + stepMs * (count - 1);
}

export function includes(set: readonly Series[], time: number): boolean {
  return set.some(
    (one) =>
      one.first <= time && time <= lastOf(one) && (time - one.first) % (one.stepMs || 1) === 0,
  );
}

export function single(time: number): Series {
  return { first: time, stepMs: 0, count: 1 };
}

/** Returns series that do not overlap, in ascending order. */
export function seriesOf(times: Iterable<number>): Series[] {
  return compact(Array.from(new Set(times), single));
}

/** Adds a time. It splits the series around it, so that times in any order end in few series. */
export function withTime(set: readonly Series[], time: number): readonly Series[] {
  if (includes(set, time)) return set;
  const parts = set.flatMap((one) => {
    if (time < one.first || lastOf(one) < time) return one;
    const before = Math.ceil((time - one.first) / one.stepMs);
    return [partOf(one, 0, before), partOf(one, before, one.count)];
  });
  return compact([...parts, single(time)]);
}

function partOf({ first, stepMs }: Series, from: number, end: number): Series {
  return { first: first + from * stepMs, stepMs: end - from === 1 ? 0 : stepMs, count: end - from };
}

export function timesOf(set: readonly Series[]): number[] {
  return set.flatMap(({ first, stepMs, count }) =>
    Array.from({ length: count }, (_, at) => first + at * stepMs),
  );
}

/** Returns the first time after `after`, in a result of `seriesOf`. */
export function firstAfter(set: readonly Series[], after: number): number | undefined {
  const one = set.find((each) => lastOf(each) > after);
  if (one === undefined || one.first > after) return one?.first;
  return one.first + (Math.floor((after - one.first) / one.stepMs) + 1) * one.stepMs;
}

/** Sorts series, and joins the neighbours that continue or contain each other. */
export function compact(set: readonly Series[]): Series[] {
  const joined: Series[] = [];
  const sorted = set.toSorted(
    (a, b) => a.first - b.first || a.stepMs - b.stepMs || a.count - b.count,
  );
  for (const one of sorted) {
    const both = joined.length === 0 ? undefined : join(joined.at(-1)!, one);
    if (both === undefined) joined.push(one);
    else joined[joined.length - 1] = both;
  }
  return joined;
}

/** Returns the one series with the times of both, if there is one. `b` does not begin before `a`. */
function join(a: Series, b: Series): Series | undefined {
  const gapMs = b.first - a.first;
  const stepMs = a.stepMs || b.stepMs || gapMs;
  if (stepMs === 0) return a;
  const isAligned = (b.stepMs === 0 || b.stepMs === stepMs) && gapMs % stepMs === 0;
  if (!isAligned || b.first > lastOf(a) + stepMs) return undefined;
  return { first: a.first, stepMs, count: Math.max(a.count, gapMs / stepMs + b.count) };
}
