/**
 * Checks a cluster in which a disk was restored from an older image. If the restored node then
 * commits other entries than it had before, one cell has two logs. Most checkers assume that it has
 * one, and that no committed entry is lost, so from then on only those in `KEPT_AFTER_A_FORK` count.
 *
 * This checker follows no log. It collects facts from states that are known to be committed, and
 * requires them of the final state. A restore excuses only the facts that it took from its own disk,
 * and only until a committed state shows them again.
 *
 * @invariant S221 No run is lost, whether a client or a trigger created it, and none loses its
 *   success or a user's cancel, while some disk still has it. The scenarios also require that what
 *   was deleted or revoked stays so, and that a finished effect does not run again once the nodes
 *   have met.
 * @invariant S222 A run that was acknowledged before any restore keeps its ID.
 * @invariant S225 No trigger, secret, token or other row that a user wrote is lost, and no removed
 *   one returns, while some disk still knows of it.
 */
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import type { CellId, LogIndex, NodeId, RunId } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, Invariant, NodeView, Report } from '../checker.ts';
import { firstThatApplies, type ExemptionOf } from '../exemptions.ts';
import { cancelsIn, factsIn, runExists, runHasId, successesIn, type Fact } from './facts.ts';

/** The invariants of Raft, which assumes that no disk forgets. Violating one means a fork. */
const SHOWS_A_FORK = /^S(?:[1-9]|1[01])$/;
const KEPT_AFTER_A_FORK: ReadonlySet<string> = new Set([
  'crash',
  'script',
  'S15',
  'S20',
  'S221',
  'S222',
  'S225',
  'S226',
  'S260',
  'L2',
  'L6',
  'L12',
  'L13',
  'L22',
]);

/** The states that a log on some disk leads to. */
export interface StoredLog {
  readonly whole: CellState;
  /** The state after the entries that the disk knows to be committed. */
  readonly marked: CellState;
  /** The node, if it still has a previous log, and so may discard this one. */
  readonly joiningNode?: NodeId;
}

interface Place {
  readonly cell: CellId;
  readonly index: LogIndex;
}

interface Excuse {
  readonly fact: Fact;
  readonly exemption: ExemptionOf<'S221' | 'S222' | 'S225'>;
  /** The joining nodes that still have the fact. It is excused only once none is left. */
  readonly holders: Set<NodeId>;
}

export class RestoreChecker implements Checker {
  /** Whether one cell has had two logs. */
  hasForked = false;
  hasRestored = false;
  /** What the disks knew to be committed after the latest restore. */
  survivors: readonly CellState[] = [];
  readonly #report: Report;
  /** The run that clients were given for each request key. */
  readonly #promised: ReadonlyMap<string, RunId>;
  /** The facts that the final state must have, by their `loss`. */
  readonly #required = new Map<string, Fact>();
  /** The facts that no disk had at some time. */
  readonly #onceLost = new Set<string>();
  readonly #excuses = new Map<string, Excuse>();
  /** The latest term seen to begin with an election among several voters, by cell and index. */
  readonly #elections = new Map<string, number>();
  /** The entries at which two such terms began. */
  readonly #unordered = new Map<string, Place>();
  /** The entry that first gave out each run ID. */
  readonly #issuedAt = new Map<RunId, Place>();

  constructor(report: Report, promised: ReadonlyMap<string, RunId>) {
    this.#report = report;
    this.#promised = promised;
  }

  /**
   * @param logs What the disks of all nodes have now that one of them has been restored.
   * @param hadLastCopy Whether committed entries may be lost, which counts as a fork too.
   * @param replaced What the restored disk had before.
   */
  restored(logs: readonly StoredLog[], hadLastCopy: boolean, replaced: readonly StoredLog[]): void {
    this.hasForked ||= hadLastCopy;
    this.#require([...this.#promised.keys()].map(runExists));
    if (!this.hasRestored)
      this.#require(Array.from(this.#promised, ([key, runId]) => runHasId(key, runId)));
    this.hasRestored = true;
    this.survivors = logs.map(({ marked }) => marked);
    for (const state of this.survivors)
      this.#require([...factsIn(state), ...successesIn(state), ...cancelsIn(state)]);
    for (const { whole } of replaced)
      // A client may still receive the acknowledgement of a run that nothing requires yet.
      for (const fact of [...this.#required.values(), ...factsIn(whole)])
        if (fact.holdsIn(whole)) this.#excuses.set(fact.loss, excuseFor(fact, logs));
    for (const [loss, { fact }] of this.#excuses)
      if (logs.every(({ whole }) => !fact.holdsIn(whole))) this.#onceLost.add(loss);
    for (const { marked, joiningNode } of logs)
      for (const [loss, { fact, holders }] of this.#excuses) {
        if (!fact.holdsIn(marked)) continue;
        if (joiningNode === undefined || !holders.has(joiningNode)) this.#excuses.delete(loss);
      }
  }

  /** Whether a violation is the result of a fork, or shows that there now is one. */
  excuses(invariant: Invariant): boolean {
    if (this.hasRestored && SHOWS_A_FORK.test(invariant)) this.hasForked = true;
    return this.hasForked && !KEPT_AFTER_A_FORK.has(invariant);
  }

  applied({ node: { replica }, cell, entry, command, events }: Applied): void {
    if (replica === undefined) return;
    for (const event of events)
      if (event.type === 'runSubmitted' && !this.#issuedAt.has(event.runId))
        this.#issuedAt.set(event.runId, { cell, index: entry.index });
    this.#noteElection(replica.state);
    // A merge source is about to give up its log, so its target must have everything.
    if (command?.type === 'close' && replica.state.closedFor !== '') this.#committed(replica.state);
  }

  #noteElection(state: CellState): void {
    const terms = state.lineage.terms.findLast(({ cell }) => cell === state.cellId);
    const start = terms?.starts.at(-1);
    if (terms === undefined || start?.soleVoter !== '') return;
    const { cell } = terms;
    const key = `${cell} ${start.index}`;
    if ((this.#elections.get(key) ?? start.term) !== start.term)
      this.#unordered.set(key, { cell, index: start.index });
    this.#elections.set(key, start.term);
  }

  dropping({ id, replica }: NodeView): void {
    for (const { holders } of this.#excuses.values()) holders.delete(id);
    if (replica !== undefined) this.#committed(replica.state);
  }

  #followsUnorderedFork(runId: RunId): boolean {
    const issued = this.#issuedAt.get(runId);
    return [...this.#unordered.values()].some(
      ({ cell, index }) => cell === issued?.cell && index <= issued.index,
    );
  }

  #committed(state: CellState): void {
    this.#require(factsIn(state));
    for (const [loss, { fact }] of this.#excuses)
      if (fact.holdsIn(state)) this.#excuses.delete(loss);
  }

  #require(facts: Iterable<Fact>): void {
    for (const fact of facts) this.#required.set(fact.loss, fact);
  }

  /** @param state The state of the only cell that is left. */
  finish(state: CellState): void {
    this.#require([...this.#promised.keys()].map(runExists));
    // Only the first violation is shown, and a lost run explains a lost ID.
    const facts = [...this.#required.values()].sort((a, b) =>
      a.invariant.localeCompare(b.invariant),
    );
    for (const { invariant, loss, holdsIn } of facts) {
      if (holdsIn(state)) continue;
      const excuse = this.#excuses.get(loss);
      const exemption = excuse?.holders.size === 0 ? excuse.exemption : undefined;
      this.#report(invariant, loss, exemption ?? this.#whyReissued(state, loss));
    }
  }

  /**
   * A later restore can bring back a run whose ID another request got while no disk had it.
   * Where the logs do not show which branch came first, either run may keep the ID.
   */
  #whyReissued(state: CellState, loss: string): 'reissued' | 'unordered-fork' | undefined {
    const [key, runId] = [...this.#promised].find((one) => runHasId(...one).loss === loss) ?? [];
    // The other run may have been removed since, but its ID still cannot name this one.
    const [promisedToo] =
      [...this.#promised].find((one) => one[0] !== key && one[1] === runId) ?? [];
    const owner = promisedToo ?? (runId && findRun(state, runId)?.requestKey);
    if (runId === undefined || !owner || owner === key) return undefined;
    return firstThatApplies({
      reissued: this.#onceLost.has(loss),
      'unordered-fork': findRun(state, runId) !== undefined && this.#followsUnorderedFork(runId),
    });
  }
}

/** Explains the loss of a fact that a restore has taken from its disk, given what the disks have. */
function excuseFor(fact: Fact, logs: readonly StoredLog[]): Excuse {
  const holders = new Set<NodeId>();
  for (const { marked, joiningNode } of logs)
    if (joiningNode !== undefined && fact.holdsIn(marked)) holders.add(joiningNode);
  if (holders.size > 0) return { fact, exemption: 'joining-copy', holders };
  const isStored = logs.some(({ whole }) => fact.holdsIn(whole));
  return { fact, exemption: isStored ? 'unmarked-commit' : 'last-copy', holders };
}
