/**
 * Divides a long list of submitted files into stripes, whose copies are placed and counted
 * separately. The files are dealt to the stripes in turn, so any range of items covers them evenly.
 */
import { submittedFiles } from '../../cell/spec/files/files.ts';
import { STRIPES } from '../../cell/spec/limits.ts';
import { isSourceParam } from '../../cell/spec/files/source.ts';
import type { RunRecord } from '../../cell/state/state.ts';
import type { Cid } from '../../lib/ids.ts';

/** Returns the stripe of the file at this position in its list. */
export function stripeAt(position: number): number {
  return position % STRIPES;
}

/** Returns a stripe's part of a total that is dealt evenly. The parts add up to the total. */
export function partOfStripe(total: number, stripe: number): number {
  return Math.floor(total / STRIPES) + (stripe < total % STRIPES ? 1 : 0);
}

/** Returns a run's striped lists. They depend only on parameters, which a finished run keeps. */
export function stripedLists({ spec }: RunRecord): ReadonlySet<Cid> {
  const lists = new Set<Cid>();
  for (const [param, { kind, cid, count, share }] of submittedFiles(spec.params)) {
    const isStoredList = kind === 'tree' && share === undefined;
    if (isStoredList && count >= STRIPES && !isSourceParam(param)) lists.add(cid);
  }
  return lists;
}
