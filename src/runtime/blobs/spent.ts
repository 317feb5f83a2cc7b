/** The part of a blob's `Need` that says that its run has delivered or abandoned it. */
import type { StreamedRoots } from '../../core/cell/streams/spent.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { Json } from '../../records/json.ts';

export type Spent = {
  /** When that happened. A later use may be for something that the log does not record yet. */
  readonly at: number;
  /** For a list, the positions of the files that are still needed. */
  readonly held: readonly number[];
  /** Whether a finished run retains the files too, so that they go only when space is short. */
  readonly isRetained: boolean;
  /** Set if no run has delivered the files. Any other run that shares them then protects them. */
  readonly isAbandoned?: true;
};

/** The fields of a `Need` that matter here. */
interface NeedFacts {
  readonly live: boolean;
  readonly tree: boolean;
  readonly removed?: true;
  readonly spent?: Spent;
}

/** How long a spent file is protected by a copy that was completed after its delivery. */
const LATE_COPY_MS = 5000;

const NOTHING_SPENT: ReadonlyMap<Cid, Spent> = new Map();

/**
 * Adds a run's spent blobs to its other references, and returns them.
 * @param refs The value is true for a file list.
 */
export function addSpent(
  refs: Map<Cid, boolean>,
  { spent, lists }: StreamedRoots,
): ReadonlyMap<Cid, Spent> {
  if (spent.length + lists.length === 0) return NOTHING_SPENT;
  // Another item may have the same result, and not be delivered yet.
  const unneeded = spent.filter(({ cid, tree }) =>
    tree ? refs.get(cid) !== true : !refs.has(cid),
  );
  const all = new Map<Cid, Spent>();
  for (const { cid, tree, at, held } of [...unneeded, ...lists]) {
    refs.set(cid, tree);
    all.set(cid, { at: Math.max(at, all.get(cid)?.at ?? 0), held, isRetained: false });
  }
  return all;
}

/** Returns what is spent of a blob that two owners refer to. */
export function mergeSpent(a: NeedFacts, b: NeedFacts): Spent | undefined {
  if (a.spent !== undefined && b.spent !== undefined)
    return {
      at: Math.max(a.spent.at, b.spent.at),
      held: [...a.spent.held, ...b.spent.held],
      isRetained: a.spent.isRetained || b.spent.isRetained,
      ...(a.spent.isAbandoned && b.spent.isAbandoned && { isAbandoned: true }),
    };
  const [{ spent, tree }, other] = a.spent === undefined ? [b, a] : [a, b];
  // A reference to a list as a plain blob does not concern the files in it.
  if (spent === undefined || (tree && !other.tree) || other.removed === true) return spent;
  return other.live || spent.isAbandoned ? undefined : { ...spent, isRetained: true };
}

/**
 * Whether a copy for another node no longer protects its files. One that follows the delivery may be
 * for an equal result that the log is about to record. More often its request was only late, and
 * a few of those would fill a small disk.
 */
export function isSpentCopy(spent: Spent | undefined, ageMs: number, now: number): boolean {
  return spent !== undefined && (now - ageMs <= spent.at || ageMs >= LATE_COPY_MS);
}

export function readSpent(value: Json | undefined): Spent | undefined {
  const { at, held, isRetained, isAbandoned } = (value ?? {}) as Readonly<
    Record<string, Json | undefined>
  >;
  if (typeof at !== 'number' || !Array.isArray(held)) return undefined;
  return {
    at,
    held: held as number[],
    isRetained: isRetained === true,
    ...(isAbandoned === true && { isAbandoned }),
  };
}
