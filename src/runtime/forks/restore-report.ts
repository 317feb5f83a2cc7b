/** Tells users that a node came back from an older state, and what the merge has kept. */
import type { Fork } from '../../core/cell/merge/fork.ts';
import { isAwaited } from '../../core/cell/rules/partitions/diverged-cells.ts';
import { parseRunId, runIdOf } from '../../core/cell/spec/run-id.ts';
import { findRun } from '../../core/cell/state/accessors.ts';
import { fenceAt, originsOf, TRIGGER_ORIGIN_MIN } from '../../core/cell/state/lineage/lineage.ts';
import { answeredRun } from '../../core/cell/state/requests/requests.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { LogIndex, NodeId, RunId } from '../../core/lib/ids.ts';
import { formatCount } from '../../core/text/count.ts';
import { formatList } from '../../core/text/list.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import { CONDITION_TEXT_LENGTH_MAX } from '../limits.ts';
import { BranchEffects, type BranchFences } from './repeated-effects.ts';
import { RestoreCondition } from './restore-condition.ts';
import { lastNumberIn } from '../../core/cell/state/lineage/run-numbers.ts';

/** A condition names at most this many changed IDs, and as many effects. The log has them all. */
const ITEMS_SHOWN_MAX = 3;

/** The fork that this node has left. */
interface LeftFork {
  readonly fork: Fork;
  readonly witness: NodeId;
  /** The first entry of the last common term. Any later one may be the branch's own. */
  readonly termStart: LogIndex;
  readonly fences: BranchFences;
  /** Undefined until the successor has replayed the whole log. */
  had?: BranchRuns;
}

interface BranchRuns {
  readonly requestKeys: ReadonlySet<string>;
  readonly effects: BranchEffects;
  /** The runs that the branch may have accepted alone, with the IDs that they were given. */
  readonly recent: readonly { readonly requestKey: string; readonly runId: RunId }[];
}

export class RestoreReport {
  readonly #context: NodeContext;
  readonly #condition: RestoreCondition;
  /** Set until the merge has finished. */
  #left: LeftFork | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#condition = new RestoreCondition(context);
  }

  /** Reports that this node has the later branch, which it is about to leave. */
  foundHere(fork: Fork, termStart: LogIndex, witness: NodeId, state: CellState): void {
    const fences = {
      fork: fenceAt(state, fork.common + 1, 0),
      lastCommonTerm: fenceAt(state, termStart + 1, 0),
    };
    this.#left = { fork, witness, termStart, fences };
    const name = this.#context.nameOf(witness);
    this.#condition.show(`${this.#cause(fork)}; a merge with ${name} keeps the runs of both`);
  }

  /** Notes the runs of the branch. Call this with the first state of each successor. */
  tookOver(state: CellState): void {
    if (this.#left === undefined || this.#left.had !== undefined) return;
    const { fork, termStart, fences } = this.#left;
    const { cell } = fork;
    const lastCommon = lastNumberIn(state, cell, termStart);
    const recent = [...state.runs.values()].flatMap(({ number, requestKey }) => {
      const home = originsOf(state, number).find((origin) => origin.cell === cell);
      const isLater =
        home !== undefined && home.number > lastCommon && home.number < TRIGGER_ORIGIN_MIN;
      return isLater ? { requestKey, runId: runIdOf(cell, home.number) } : [];
    });
    const effects = new BranchEffects(this.#context.self, state, fences);
    this.#left.had = { recent, effects, requestKeys: new Set(state.requests.keys()) };
  }

  foundOnPeer(fork: Pick<Fork, 'later' | 'restored'>): void {
    const text = `${this.#cause(fork)}; this node keeps its newer state, and a merge keeps the runs of both`;
    this.#context.note('error', 'older-state', text, { restored: fork.restored || fork.later });
  }

  /** Reports a leader that lacks committed entries, and that cannot report this itself. */
  contradictedBy(leader: NodeId): void {
    this.#condition.show(
      `the leader ${this.#context.nameOf(leader)} lacks changes that this node has, so a node came back from an older state; a merge keeps the runs of both`,
    );
  }

  /** Reports such a leader while the cell has another, which this node does not want to disturb. */
  secondLeader(leader: NodeId): void {
    const name = this.#context.nameOf(leader);
    this.#condition.show(
      `${name} came back from an older state, and leads on its own; a merge keeps the runs of both`,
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
    if (left?.had === undefined || replica === undefined) return;
    const isJoined = host.isMember && replica.appliedIndex >= replica.raft.configIndex;
    if (!isJoined || isAwaited(replica.state, left.witness)) return;
    this.#left = undefined;
    this.#merged(left.fork, left.had, replica.state);
  }

  #merged(fork: Fork, { requestKeys, recent, effects }: BranchRuns, state: CellState): void {
    const regained = [...state.runs.values()].filter((run) => !requestKeys.has(run.requestKey));
    // A run that the other branch has too keeps its ID. Any other has at most an alias of it.
    const accepted = recent.filter(({ requestKey, runId }) => {
      const run = findRun(state, runId);
      const isShared = run?.runId === runId && run.requestKey === requestKey;
      return !isShared && answeredRun(state, requestKey) !== undefined;
    });
    const newIds = accepted.flatMap(({ requestKey, runId }) => {
      const run = answeredRun(state, requestKey);
      if (run === undefined || findRun(state, runId)?.requestKey === requestKey) return [];
      const text = `${parseRunId(runId).short} is now ${run.shortId}`;
      return { before: runId, after: run.runId, text };
    });
    const kept = formatList([
      regained.length === 0
        ? 'the newer changes'
        : `${formatCount(regained.length, 'newer run')} that it lacked`,
      ...(accepted.length === 0
        ? []
        : [`${formatCount(accepted.length, 'run')} that it had accepted since`]),
    ]);
    const repeatedEffects = effects.repeatedIn(state);
    const repeats = repeatedEffects.map(({ run, module }) => `${module} of run ${run}`);
    const report = (max: number): string => {
      const warning =
        repeats.length === 0 ? '' : `; effects ran on both sides: ${formatList(repeats, { max })}`;
      const text = `${this.#cause(fork)}${warning}; the merge kept ${kept}`;
      if (newIds.length === 0) return text;
      const changes = formatList(
        newIds.map((one) => one.text),
        { max },
      );
      return `${text}; of those, ${changes}, because earlier runs keep their IDs`;
    };
    this.#context.note('warn', 'older-state-merged', report(Infinity), {
      newIds: Object.fromEntries(newIds.map(({ before, after }) => [before, after])),
      repeatedEffects,
    });
    let max = ITEMS_SHOWN_MAX;
    while (max > 1 && report(max).length > CONDITION_TEXT_LENGTH_MAX) max -= 1;
    this.#condition.show(report(max));
  }

  #cause({ restored, later }: Pick<Fork, 'later' | 'restored'>): string {
    const { self, nameOf } = this.#context;
    const node = restored || later;
    const name = node === self ? 'this node' : nameOf(node);
    return `${restored === '' ? `${name} or one of its voters` : name} came back from an older state`;
  }
}
