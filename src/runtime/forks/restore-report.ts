/** Tells users that a node came back from an older state, and what the merge has kept. */
import type { Fork } from '../../core/cell/merge/fork.ts';
import { isAwaited } from '../../core/cell/rules/partitions/diverged-cells.ts';
import { parseRunId } from '../../core/cell/spec/run-id.ts';
import { findRun } from '../../core/cell/state/accessors.ts';
import { originOf, TRIGGER_ORIGIN_MIN } from '../../core/cell/state/lineage/lineage.ts';
import { answeredRun } from '../../core/cell/state/requests/requests.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { CellId, NodeId, RunId } from '../../core/lib/ids.ts';
import { formatCount } from '../../core/text/count.ts';
import { formatList } from '../../core/text/list.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import { OLDER_STATE_SHOWN_MS } from '../limits.ts';
import type { Replica } from '../member/replica.ts';

/** A condition names this many changed IDs. The log has them all. */
const NEW_IDS_SHOWN_MAX = 3;

type RunName = Pick<RunRecord, 'requestKey' | 'runId' | 'shortId'>;

/** What this node had when it left the fork. */
interface LeftBranch {
  readonly cell: CellId;
  readonly witness: NodeId;
  /** The start of the report, which says who came back. */
  readonly cause: string;
  readonly requestKeys: ReadonlySet<string>;
  /** The runs that this branch has accepted since the fork. */
  readonly accepted: readonly RunName[];
}

export class RestoreReport {
  readonly #context: NodeContext;
  /** Set until the merge has finished. */
  #left: LeftBranch | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Reports that this node has the later branch, which it is about to leave. */
  foundHere(fork: Fork, witness: NodeId, { cell, state }: Replica): void {
    const cause = this.#cause(fork);
    const accepted = [...state.runs.values()]
      .filter(({ number }) => {
        const home = originOf(state, number);
        return (
          home.cell === fork.cell && home.number > fork.common && home.number < TRIGGER_ORIGIN_MIN
        );
      })
      .map(({ requestKey, runId, shortId }) => ({ requestKey, runId, shortId }));
    this.#left = { cell, witness, cause, accepted, requestKeys: new Set(state.requests.keys()) };
    this.#show(`${cause}; a merge with ${this.#context.nameOf(witness)} keeps the runs of both`);
  }

  foundOnPeer(fork: Pick<Fork, 'later' | 'restored'>): void {
    const text = `${this.#cause(fork)}; this node keeps its newer state, and a merge keeps the runs of both`;
    this.#context.note('error', 'older-state', text, { node: fork.restored || fork.later });
  }

  /** Reports a leader that lacks committed entries, and that cannot report this itself. */
  contradictedBy(leader: NodeId): void {
    this.#show(
      `the leader ${this.#context.nameOf(leader)} lacks changes that this node has, so a node came back from an older state; a merge keeps the runs of both`,
    );
  }

  /** Reports such a leader while the cell has another, which this node does not want to disturb. */
  secondLeader(leader: NodeId): void {
    const name = this.#context.nameOf(leader);
    this.#show(
      `${name} came back from an older state, and leads on its own; upgrade Skein there, and a merge keeps the runs of both`,
    );
  }

  /** Reports a run from a node that did not notice that it was restored. */
  displaced(before: RunId, { runId, shortId }: RunRecord): void {
    this.#context.note(
      'warn',
      'run-id-changed',
      `run ${parseRunId(before).short} of a node that came back from an older state is now ${shortId}, because an earlier run has that ID`,
      { newIds: { [before]: runId } },
    );
  }

  tick(host: CellHost): void {
    const { replica } = host;
    const left = this.#left;
    if (left === undefined || replica === undefined || replica.cell === left.cell) return;
    const isJoined = host.isMember && replica.appliedIndex >= replica.raft.configIndex;
    if (!isJoined || isAwaited(replica.state, left.witness)) return;
    this.#left = undefined;
    this.#merged(left, replica.state);
  }

  #merged({ cause, requestKeys, accepted }: LeftBranch, state: CellState): void {
    const regained = [...state.runs.values()].filter((run) => !requestKeys.has(run.requestKey));
    const newIds = accepted.flatMap(({ requestKey, runId, shortId }) => {
      const run = answeredRun(state, requestKey);
      if (run === undefined || findRun(state, runId)?.requestKey === requestKey) return [];
      return { before: runId, after: run.runId, text: `${shortId} is now ${run.shortId}` };
    });
    const kept = `${cause}; the merge kept ${formatCount(regained.length, 'newer run')} that it lacked, and ${formatCount(accepted.length, 'run')} that it had accepted since`;
    const withIds = (max: number): string => {
      if (newIds.length === 0) return kept;
      const changes = formatList(
        newIds.map(({ text }) => text),
        { max },
      );
      return `${kept}; ${newIds.length === 1 ? 'one ID' : 'some IDs'} belonged to earlier runs, so ${changes}`;
    };
    this.#context.note('warn', 'older-state-merged', withIds(Infinity), {
      newIds: Object.fromEntries(newIds.map(({ before, after }) => [before, after])),
    });
    this.#show(withIds(NEW_IDS_SHOWN_MAX));
  }

  #cause({ restored, later }: Pick<Fork, 'later' | 'restored'>): string {
    const { nameOf } = this.#context;
    if (restored !== '') return `${nameOf(restored)} came back from an older state`;
    return `${nameOf(later)} or one of its voters came back from an older state`;
  }

  #show(text: string): void {
    this.#context.troubles.report('older-state', text, OLDER_STATE_SHOWN_MS);
  }
}
