/**
 * Finds a fork: two different logs of one cell, which come about when a disk is restored from an
 * older copy. The branch that was written later gives up the cell's ID, and then merges like one
 * side of a partition. See src/runtime/forks/DESIGN.md.
 */
import type { CellId, LogIndex, NodeId } from '../../lib/ids.ts';
import { termAt, type CellTerms, type TermStart } from '../state/lineage/term-history.ts';

export interface Branch {
  readonly node: NodeId;
  readonly history: readonly CellTerms[];
}

export interface Fork {
  readonly cell: CellId;
  /**
   * The last index at which both branches have the same term, or 0. After a snapshot with memory,
   * the entries of that term may still differ.
   */
  readonly common: LogIndex;
  /** Which of the two nodes has the branch that was written later. */
  readonly later: NodeId;
  /** The node that began that branch, or '' if several voters did or it is not known. */
  readonly restored: NodeId | '';
}

/** One node's terms of the cell that is being compared. */
interface Side {
  readonly node: NodeId;
  readonly terms: CellTerms;
  /** Whether the node still writes this log, and has not continued in another cell. */
  readonly isCurrent: boolean;
}

/** Returns the fork between two nodes' logs, if there is one. Both nodes get the same answer. */
export function findFork(one: Branch, other: Branch): Fork | undefined {
  const forks = one.history.flatMap((terms) => {
    const theirs = other.history.find(({ cell }) => cell === terms.cell);
    if (theirs === undefined || terms.starts.length === 0 || theirs.starts.length === 0) return [];
    return forkOf(sideOf(one, terms), sideOf(other, theirs)) ?? [];
  });
  return forks.sort((a, b) => (a.cell < b.cell ? -1 : 1))[0];
}

function sideOf({ node, history }: Branch, terms: CellTerms): Side {
  return { node, terms, isCurrent: history.at(-1) === terms };
}

function forkOf(one: Side, other: Side): Fork | undefined {
  const { cell } = one.terms;
  const from = Math.max(firstStart(one).index, firstStart(other).index);
  const upTo = Math.min(one.terms.upTo, other.terms.upTo);
  const index = Math.min(
    ...[...one.terms.starts, ...other.terms.starts]
      .map((start) => start.index)
      .filter(
        (at) => at >= from && at <= upTo && termAt(one.terms, at) !== termAt(other.terms, at),
      ),
  );
  if (index === Infinity && !termsDecrease(one, other) && !termsDecrease(other, one))
    return undefined;
  // The logs parted before the entries that both sides still know.
  if (index === Infinity || index === from)
    return { cell, common: 0, later: likelierLater(one, other).node, restored: '' };
  const later = laterAt(index, one, other);
  const start = startAt(later, index) ?? startAt(later === one ? other : one, index)!;
  return { cell, common: index - 1, later: later.node, restored: start.soleVoter };
}

/** Whether one stretch ends before the other begins, but in a higher term. No single log does that. */
function termsDecrease(before: Side, after: Side): boolean {
  const first = firstStart(after);
  return before.terms.upTo < first.index && before.terms.starts.at(-1)!.term > first.term;
}

/**
 * A restored node has to be elected again, so its branch begins with a new term. If both do, the
 * same node has begun both, and its present log is the later one.
 */
function laterAt(index: LogIndex, one: Side, other: Side): Side {
  const [own, theirs] = [startAt(one, index), startAt(other, index)];
  if (own === undefined) return hasForgotten(one, theirs!) ? one : other;
  if (theirs === undefined) return hasForgotten(other, own) ? other : one;
  const isOwnAuthor = own.soleVoter === one.node;
  const isTheirAuthor = theirs.soleVoter === other.node;
  if (isOwnAuthor !== isTheirAuthor) return isOwnAuthor ? one : other;
  return likelierLater(one, other);
}

/**
 * Whether a node still has the only vote, but has continued an older term in place of one that it
 * began itself. It has then returned to a snapshot with its memory, which needs no election.
 */
function hasForgotten(side: Side, missing: TermStart): boolean {
  return missing.soleVoter === side.node && side.isCurrent && isAlone(side);
}

/**
 * Guesses the later branch: the one that its node has written alone, or else the shorter one. No
 * run is lost by a wrong guess. It only decides which side's runs keep their IDs.
 */
function likelierLater(one: Side, other: Side): Side {
  if (isAlone(one) !== isAlone(other)) return isAlone(one) ? one : other;
  if (one.terms.upTo !== other.terms.upTo) return one.terms.upTo < other.terms.upTo ? one : other;
  return one.node < other.node ? one : other;
}

function isAlone({ node, terms }: Side): boolean {
  return terms.starts.at(-1)!.soleVoter === node;
}

function firstStart({ terms }: Side): TermStart {
  return terms.starts[0]!;
}

function startAt({ terms }: Side, index: LogIndex): TermStart | undefined {
  return terms.starts.find((start) => start.index === index);
}
