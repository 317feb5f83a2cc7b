/** Says which run holds a blob, and why. It never decides a deletion. */
import { CROWDING_RUNS_MAX } from './limits.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import { holdReasons, type HoldReason } from '../../records/disk-usage.ts';

export type Owner = {
  readonly reason: HoldReason;
  /** The run's ID, or '' if no run holds the blob. */
  readonly runId: string;
  readonly name: string;
  readonly finishedAt: number;
  /** The IDs of further unfinished runs that have the same content. */
  readonly sharedWith?: readonly string[];
};

export function withoutRun(reason: HoldReason): Owner {
  return { reason, runId: '', name: '', finishedAt: 0 };
}

export function runsOf({ runId, sharedWith = [] }: Owner): string[] {
  return [runId, ...sharedWith];
}

/** Returns the owner that is likely to hold the blob longer. */
export function longerOwner(a: Owner | undefined, b: Owner | undefined): Owner | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  if (a.reason === 'unfinished-run' && b.reason === a.reason) {
    const others = [...new Set([...runsOf(a), ...runsOf(b)])].slice(1, CROWDING_RUNS_MAX);
    return others.length === 0 ? a : { ...a, sharedWith: others };
  }
  if (a.reason === b.reason) return b.finishedAt > a.finishedAt ? b : a;
  return holdReasons.indexOf(a.reason) < holdReasons.indexOf(b.reason) ? a : b;
}

/** Returns undefined if the value is malformed, or has a reason from a later version. */
export function readOwner(value: Json | undefined): Owner | undefined {
  const { reason, runId, name, finishedAt, sharedWith } = (value ?? {}) as Readonly<
    Record<string, Json>
  >;
  const known = holdReasons.find((one) => one === reason);
  if (known === undefined || typeof finishedAt !== 'number') return undefined;
  if (typeof runId !== 'string' || typeof name !== 'string') return undefined;
  const others = Array.isArray(sharedWith) ? sharedWith.filter((id) => typeof id === 'string') : [];
  return {
    reason: known,
    runId,
    name,
    finishedAt,
    ...(others.length > 0 && { sharedWith: others }),
  };
}
