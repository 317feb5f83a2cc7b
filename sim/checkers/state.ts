/**
 * Compares the states of replicas.
 *
 * @invariant S15 The same log prefix gives the same state hash, also through a snapshot.
 * @invariant S210 A leader that compares the members' states reports no difference, unless a test
 *   has planted one.
 */
import { stateHash } from '../../src/core/cell/snapshot/snapshot.ts';
import type { CellId, LogIndex } from '../../src/core/lib/ids.ts';
import type { Note } from '../../src/ports/observer.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

/**
 * The state is hashed only once per this many entries, because hashing costs more than all other
 * checks together.
 */
const HASH_EVERY = 256;

export class StateChecker implements Checker {
  /** The number of comparisons that all members have answered. */
  comparisons = 0;
  /** Set by a test for as long as it keeps a replica's state altered. */
  isDifferencePlanted = false;
  readonly #report: Report;
  readonly #hashes = new Map<string, { readonly hash: string; readonly node: string }>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, cell, entry }: Applied): void {
    if (entry.index % HASH_EVERY === 0) this.#compare(node, cell, entry.index);
  }

  noted({ event, message }: Note): void {
    if (event === 'states-compared') this.comparisons += 1;
    if (event === 'state-differs' && !this.isDifferencePlanted) this.#report('S210', message);
  }

  /**
   * Checks that replicas at the same index have equal states. Called at the end and whenever the
   * nodes are idle.
   */
  compareAll(nodes: readonly NodeView[]): void {
    for (const node of nodes)
      if (node.replica !== undefined)
        this.#compare(node, node.replica.cell, node.replica.appliedIndex);
  }

  forgetHashes(): void {
    this.#hashes.clear();
  }

  #compare(node: NodeView, cell: CellId, index: LogIndex): void {
    const state = node.replica?.state;
    if (state === undefined || this.isDifferencePlanted) return;
    const hash = stateHash(state);
    const key = `${cell} ${index}`;
    const known = this.#hashes.get(key);
    if (known === undefined) this.#hashes.set(key, { hash, node: node.name });
    else if (known.hash !== hash)
      this.#report(
        'S15',
        `the state of ${node.name} after entry ${index} differs from that of ${known.node}`,
      );
  }
}
