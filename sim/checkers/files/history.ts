/**
 * Checks the history of runs.
 *
 * @invariant S135 A segment of the history is recorded only when it is on two synced disks, or on
 *   one if the cell has a single voter.
 * @invariant S136 A run expires only after a recorded segment has its summary.
 */
import type { Cid, RunId } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { hasDurably, isMissing } from './copies.ts';
import { firstThatApplies } from '../exemptions.ts';

export class HistoryChecker implements Checker {
  /** The runs that the leader itself will retire, although their retention ends early. */
  readonly unforced = new Set<RunId>();
  readonly #report: Report;
  readonly #isForced: (runId: RunId) => boolean;
  readonly #nodes = new Set<NodeView>();
  readonly #stored = new Set<string>();
  /** The writes that have recorded segments. A second copy of one records nothing. */
  readonly #writes = new Set<string>();
  /** Set if a fault has destroyed a segment before its runs could be noted. */
  #isBlind = false;

  /** @param isForced Whether a script has removed the run behind the leader's back. */
  constructor(report: Report, isForced: (runId: RunId) => boolean) {
    this.#report = report;
    this.#isForced = isForced;
  }

  applied({ node, command, reply, events, first }: Applied): void {
    this.#nodes.add(node);
    const { replica } = node;
    if (!first || replica === undefined) return;
    if (command?.type === 'archive' && reply?.type === 'ok' && !this.#isRepeat(command.write)) {
      for (const { cid } of command.added)
        this.#recorded(cid, Math.min(2, replica.raft.config.voters.length));
    }
    if (command?.type !== 'retire') return;
    for (const event of events)
      if (event.type === 'runRetired' && !this.#stored.has(event.runId))
        this.#report(
          'S136',
          `run ${event.runId} expired before its summary was stored`,
          firstThatApplies({
            forced: !this.unforced.has(event.runId) && this.#isForced(event.runId),
            'lost-segment': this.#isBlind,
          }),
        );
  }

  /** Notes a write, and returns whether it was applied before. */
  #isRepeat(write: string | undefined): boolean {
    if (write === undefined) return false;
    const isKnown = this.#writes.has(write);
    this.#writes.add(write);
    return isKnown;
  }

  #recorded(cid: Cid, wanted: number): void {
    const holders = [...this.#nodes].filter(({ blobs }) => hasDurably(blobs, cid));
    const copies = holders.filter(({ blobs }) => !isMissing(blobs, cid)).length;
    if (copies < wanted)
      this.#report(
        'S135',
        `segment ${cid} was recorded with ${copies} of ${wanted} copies`,
        holders.length >= wanted ? 'damaged-copy' : undefined,
      );
    const intact = holders.find(({ blobs }) => !blobs.harmed.has(cid))?.blobs.whole.get(cid);
    this.#isBlind ||= intact === undefined;
    const text = new TextDecoder().decode(intact?.bytes);
    for (const [, runId] of text.matchAll(/^\{"runId":"([^"]+)"/gm)) this.#stored.add(runId!);
  }
}
