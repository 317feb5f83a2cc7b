/**
 * Checks the sizes of buffers and tables. The Raft core's buffers are checked after every step of a
 * leader (a stalled follower must not grow them), and the state's tables periodically.
 *
 * @invariant S26 Everything that grows with load, silence or time is bounded.
 */
import * as cell from '../../src/core/cell/spec/limits.ts';
import type { CellState } from '../../src/core/cell/state/state.ts';
import * as raft from '../../src/core/raft/limits.ts';
import type { RaftLoad } from '../../src/core/raft/types.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

/** The state's tables are measured once per this many entries. */
const TABLES_EVERY = 32;

/**
 * Upper bounds for the Raft core's buffers. The byte bounds have slack, because one Append or batch
 * of proposals may start below a limit and end above it.
 */
const loadMax: Readonly<Record<keyof RaftLoad, number>> = {
  uncommittedBytes: 2 * raft.UNCOMMITTED_BYTES_MAX,
  inflightAppends: raft.INFLIGHT_APPENDS_MAX,
  inflightBytes: raft.INFLIGHT_BYTES_MAX + 2 * raft.APPEND_BYTES_MAX,
  reads: raft.READS_PENDING_MAX,
  heldPreVotes: raft.HELD_PRE_VOTES_MAX,
  brokenLinks: raft.BROKEN_LINKS_MAX,
  // A leader keeps extra compacted entries for a follower that responds but is behind.
  tailEntries: raft.COMPACTED_TAIL_ENTRIES_MAX * raft.CATCH_UP_TAIL_FACTOR,
};

type Table =
  | 'sessions'
  | 'requests'
  | 'live runs'
  | 'live modules'
  | 'finished runs'
  | 'drained nodes'
  | 'node names'
  | 'unfinished submits'
  | 'unfinished bytes'
  | 'learned pipelines';

/**
 * Upper bounds for the sizes of the state's tables. Two have slack: the request key of a live run
 * is never evicted, and excess finished runs are deleted only after some seconds.
 */
const tableMax: Readonly<Record<Table, number>> = {
  sessions: cell.SESSIONS_MAX,
  requests: cell.REQUEST_KEYS_MAX,
  'live runs': cell.LIVE_RUNS_MAX,
  'live modules': cell.LIVE_MODULES_MAX,
  'finished runs': 2 * cell.FINISHED_RUNS_MAX,
  'drained nodes': cell.DRAINED_NODES_MAX,
  'node names': cell.NODE_NAMES_MAX,
  'unfinished submits': cell.UNFINISHED_SUBMITS_MAX,
  'unfinished bytes': cell.UNFINISHED_BYTES_MAX,
  'learned pipelines': cell.LEARNED_PIPELINES_MAX,
};

export class LimitChecker implements Checker {
  readonly #report: Report;
  /** The largest value seen of each kind, for the statistics. */
  readonly highest = new Map<string, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  stepped(node: NodeView): void {
    if (node.replica?.raft.role !== 'leader') return;
    const { load } = node.replica.raft;
    for (const kind in loadMax)
      this.#compare(node, kind, load[kind as keyof RaftLoad], loadMax[kind as keyof RaftLoad]);
  }

  applied({ node, entry }: Applied): void {
    const state = node.replica?.state;
    if (state === undefined || entry.index % TABLES_EVERY !== 0) return;
    const sizes = tablesOf(state);
    for (const kind in tableMax)
      this.#compare(node, kind, sizes[kind as Table], tableMax[kind as Table]);
  }

  #compare(node: NodeView, kind: string, value: number, max: number): void {
    if (value <= (this.highest.get(kind) ?? 0)) return;
    this.highest.set(kind, value);
    if (value > max)
      this.#report('S26', `${node.name} holds ${value} ${kind}, above the limit of ${max}`);
  }
}

function tablesOf(state: CellState): Readonly<Record<Table, number>> {
  return {
    sessions: state.sessions.size,
    requests: state.requests.size,
    'live runs': state.runs.size - state.finished.size,
    'live modules': state.liveModules,
    'finished runs': state.finished.size,
    'drained nodes': state.drained.size,
    'node names': state.nodeNames.size,
    'unfinished submits': state.unfinished.size,
    'unfinished bytes': state.unfinishedBytes,
    'learned pipelines': state.learned.size,
  };
}
