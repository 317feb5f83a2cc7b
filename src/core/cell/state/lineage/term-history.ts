/**
 * Records where each Raft term began, in this cell's log and in the logs of the cells that it has
 * continued or imported. The record outlives the entries, so two nodes can always tell whether their
 * logs of a cell are the same (`merge/fork.ts`).
 */
import { soleVoterOf } from '../../../raft/config.ts';
import type { Config } from '../../../raft/types.ts';
import { EncodedReader, damaged, type EncodedValue } from '../../../lib/encoded-value.ts';
import type { CellId, LogIndex, NodeId, Term } from '../../../lib/ids.ts';

/** The number of terms that are kept for all cells together. The oldest are dropped first. */
export const TERMS_KEPT_MAX = 1000;

export interface TermStart {
  readonly index: LogIndex;
  readonly term: Term;
  /** The node that elected itself because it had the only vote, or ''. */
  readonly soleVoter: NodeId | '';
}

/** The terms of a stretch of committed entries in one cell's log. */
export interface CellTerms {
  readonly cell: CellId;
  /** There is at least one. The first term may have begun before its `index`. */
  readonly starts: readonly TermStart[];
  /** The last entry of the stretch. */
  upTo: LogIndex;
}

/** At most one stretch for each cell. The last is the one that changed most recently. */
export type TermHistory = CellTerms[];

/**
 * Adds the next entry of a cell's log. If entries were left out, the stretch begins again.
 * @param config The configuration that is in effect at that entry.
 */
export function recordEntry(
  history: TermHistory,
  cell: CellId,
  { index, term }: { readonly index: LogIndex; readonly term: Term },
  config: Config,
): void {
  const known = history.findLast((one) => one.cell === cell);
  const isNext = known?.upTo === index - 1;
  if (isNext && known.starts.at(-1)!.term === term) {
    known.upTo = index;
    return;
  }
  const soleVoter = soleVoterOf(config);
  const starts: TermStart[] = [...(isNext ? known.starts : []), { index, term, soleVoter }];
  replaceTerms(history, { cell, starts, upTo: index });
}

/** Forgets the entries of a cell's log that follow `index`. */
export function forgetAfter(history: TermHistory, cell: CellId, index: LogIndex): void {
  const known = history.find((one) => one.cell === cell);
  if (known === undefined || known.upTo <= index) return;
  replaceTerms(history, {
    cell,
    starts: known.starts.filter((one) => one.index <= index),
    upTo: index,
  });
}

/** Takes over what a merge source knows of other cells than `own`, where it knows more. */
export function mergeTermHistory(
  history: TermHistory,
  source: TermHistory,
  own: CellId | '',
): void {
  const ownTerms = history.find(({ cell }) => cell === own);
  for (const terms of source) {
    const known = history.find(({ cell }) => cell === terms.cell);
    if (terms.cell === own || terms.upTo <= (known?.upTo ?? 0)) continue;
    replaceTerms(history, terms);
    // The cell's own terms stay last, so that they are dropped last.
    if (ownTerms !== undefined) replaceTerms(history, ownTerms);
  }
}

/** Returns the term of the entry at `index`, or undefined if that is outside the stretch. */
export function termAt({ starts, upTo }: CellTerms, index: LogIndex): Term | undefined {
  if (index > upTo) return undefined;
  // A comparison looks up every start of both histories, so this is a binary search.
  let [low, high] = [0, starts.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (starts[middle]!.index <= index) low = middle + 1;
    else high = middle;
  }
  return starts[low - 1]?.term;
}

/** Makes a stretch the cell's only one, and drops the oldest terms if there are too many. */
export function replaceTerms(history: TermHistory, terms: CellTerms): void {
  const at = history.findIndex(({ cell }) => cell === terms.cell);
  if (at !== -1) history.splice(at, 1);
  if (terms.starts.length > 0) history.push(terms);
  let excess = history.reduce((sum, { starts }) => sum + starts.length, 0) - TERMS_KEPT_MAX;
  while (excess > 0) {
    const oldest = history.shift()!;
    const starts = oldest.starts.slice(excess);
    if (starts.length > 0) history.unshift({ ...oldest, starts });
    excess -= oldest.starts.length;
  }
}

export function encodeTermHistory(history: TermHistory): EncodedValue[] {
  return history.map(({ cell, upTo, starts }) => [
    cell,
    upTo,
    ...starts.flatMap(({ index, term, soleVoter }) => [index, term, soleVoter]),
  ]);
}

export function readTermHistory(encoded: readonly EncodedValue[]): TermHistory {
  return encoded.map((item) => {
    const reader = new EncodedReader(item, 'terms of a cell');
    const [cell, upTo] = [reader.text() as CellId, reader.count()];
    const starts: TermStart[] = [];
    while (reader.remaining > 0)
      starts.push({
        index: reader.count(),
        term: reader.count(),
        soleVoter: reader.text() as NodeId,
      });
    if (starts.length === 0) throw damaged(`cell ${cell} has no terms`);
    return { cell, starts, upTo };
  });
}
