/** Says which run holds a blob, and why. It is only shown to users, and never decides a deletion. */
import type { Json } from '../../core/cell/spec/types.ts';
import { holdReasons, type HoldReason } from '../../records/disk-usage.ts';

export type Owner = {
  readonly reason: HoldReason;
  /** The run's ID, or '' if no run holds the blob. */
  readonly runId: string;
  readonly name: string;
  readonly finishedAt: number;
};

export function withoutRun(reason: HoldReason): Owner {
  return { reason, runId: '', name: '', finishedAt: 0 };
}

/** Returns the owner that is likely to hold the blob longer. */
export function longerOwner(a: Owner | undefined, b: Owner | undefined): Owner | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  if (a.reason === b.reason) return b.finishedAt > a.finishedAt ? b : a;
  return holdReasons.indexOf(a.reason) < holdReasons.indexOf(b.reason) ? a : b;
}

/** Returns undefined if the value is malformed, or has a reason from a later version. */
export function readOwner(value: Json | undefined): Owner | undefined {
  const { reason, runId, name, finishedAt } = (value ?? {}) as Readonly<Record<string, Json>>;
  const known = holdReasons.find((one) => one === reason);
  if (known === undefined || typeof finishedAt !== 'number') return undefined;
  if (typeof runId !== 'string' || typeof name !== 'string') return undefined;
  return { reason: known, runId, name, finishedAt };
}
