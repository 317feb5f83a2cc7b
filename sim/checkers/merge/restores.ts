/**
 * Checks a cluster in which a disk was restored from an older image. If the restored node then
 * commits other entries than it had before, one cell has two logs. Most checkers assume that it has
 * one, and that no committed entry is lost, so from then on only those in `KEPT_AFTER_A_FORK` count.
 *
 * @invariant S221 No acknowledged run is lost, and none loses its success, while some disk still
 *   has it. The scenarios also require that what was deleted, cancelled or revoked stays so, and
 *   that a finished effect does not run again once the nodes have met.
 * @invariant S222 A run that was acknowledged before any restore keeps its ID.
 */
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, Invariant, Report } from '../checker.ts';

/** The invariants of Raft, which assumes that no disk forgets. Violating one means a fork. */
const SHOWS_A_FORK = /^S(?:[1-9]|1[01])$/;
const KEPT_AFTER_A_FORK: ReadonlySet<string> = new Set([
  'crash',
  'script',
  'S15',
  'S221',
  'S222',
  'L2',
  'L6',
  'L12',
]);

/** The states that a log on some disk leads to. */
export interface StoredLog {
  readonly whole: CellState;
  /** The state after the entries that the disk knows to be committed. */
  readonly marked: CellState;
}

export class RestoreChecker implements Checker {
  /** Whether one cell has had two logs. */
  hasForked = false;
  readonly #report: Report;
  /** The run that clients were given for each request key. */
  readonly #promised: ReadonlyMap<string, RunId>;
  /** The runs from before the first restore that some disk still has; undefined until then. */
  #promisedBefore: Map<string, RunId> | undefined;
  /** The requests that a restore has removed from the last disk. */
  readonly #lost = new Set<string>();
  /** The requests that a restore has left only on disks that do not know them to be committed. */
  readonly #unmarked = new Set<string>();
  /** The requests that had succeeded on some disk after the latest restore. */
  #succeeded = new Set<string>();
  /** The requests whose runs a user or the retention has removed. */
  readonly #removed = new Set<string>();

  constructor(report: Report, promised: ReadonlyMap<string, RunId>) {
    this.#report = report;
    this.#promised = promised;
  }

  /**
   * @param logs What the disks of all nodes have now that one of them has been restored.
   * @param hadLastCopy Whether committed entries may be lost, which counts as a fork too.
   */
  restored(logs: readonly StoredLog[], hadLastCopy: boolean): void {
    this.hasForked ||= hadLastCopy;
    this.#promisedBefore ??= new Map(this.#promised);
    const keysOf = (runs: readonly RunRecord[]): Set<string> =>
      new Set(runs.map(({ requestKey }) => requestKey));
    const stored = keysOf(logs.flatMap(({ whole }) => [...whole.runs.values()]));
    const markedRuns = logs.flatMap(({ marked }) => [...marked.runs.values()]);
    const marked = keysOf(markedRuns);
    for (const key of this.#promised.keys())
      if (!stored.has(key)) this.#lost.add(key);
      else if (!marked.has(key)) this.#unmarked.add(key);
    // Another cell may have accepted the same request under another ID.
    for (const [key, runId] of this.#promisedBefore)
      if (logs.every(({ whole }) => findRun(whole, runId)?.requestKey !== key))
        this.#promisedBefore.delete(key);
    this.#succeeded = keysOf(markedRuns.filter(({ phase }) => phase === 'succeeded'));
  }

  /** Whether a violation is the result of a fork, or shows that there now is one. */
  excuses(invariant: Invariant): boolean {
    if (this.#promisedBefore !== undefined && SHOWS_A_FORK.test(invariant)) this.hasForked = true;
    return this.hasForked && !KEPT_AFTER_A_FORK.has(invariant);
  }

  /** A takeover may carry out a removal that was never committed, which no event shows. */
  removalRequested(requestKey: string): void {
    this.#removed.add(requestKey);
  }

  applied({ node, events }: Applied): void {
    for (const event of events) {
      if (event.type !== 'runRetired') continue;
      for (const [key, { run, runId }] of node.replica?.state.requests ?? [])
        if (runId === event.runId || run === event.run) this.#removed.add(key);
    }
  }

  /** @param state The state of the only cell that is left. */
  finish(state: CellState): void {
    const byKey = Map.groupBy(state.runs.values(), ({ requestKey }) => requestKey);
    for (const [key, runId] of this.#promised) {
      if (this.#lost.has(key) || this.#removed.has(key)) continue;
      const runs = byKey.get(key) ?? [];
      const what = `run ${runId}, which was acknowledged for request ${key},`;
      const exemption = this.#unmarked.has(key) ? 'unmarked-commit' : undefined;
      if (runs.length === 0) this.#report('S221', `${what} is missing`, exemption);
      else if (this.#succeeded.has(key) && runs.every(({ phase }) => phase !== 'succeeded'))
        this.#report('S221', `${what} had succeeded and is now ${runs[0]!.phase}`);
      else if (
        this.#promisedBefore?.get(key) === runId &&
        findRun(state, runId)?.requestKey !== key
      )
        this.#report('S222', `${what} has lost its ID`, exemption);
    }
  }

  get hasRestored(): boolean {
    return this.#promisedBefore !== undefined;
  }
}
