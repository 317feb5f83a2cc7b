/** Answers which blobs the runs of a cell refer to. Nodes without a log have to ask for that. */
import type { BlobRef } from '../../core/cell/spec/files.ts';
import { blobRefs } from '../../core/cell/state/blob-refs.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import type { Cid, LogIndex, RunNumber } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import { NEEDS_ASKED_MAX } from './limits.ts';

export interface Need {
  /** Whether a run that has not ended refers to the blob. */
  readonly live: boolean;
  /** When the last ended run that refers to it ended; 0 = there is none. */
  readonly finishedAt: number;
  /** Whether the blob is a list, whose files are needed with it. */
  readonly tree: boolean;
  /**
   * Somebody removed the run that left the blob, and no other run refers to it, so it need not be
   * kept.
   */
  readonly removed?: true;
}

export interface NeedsAnswer {
  /** The cell that answered. Another cell knows nothing of these runs. */
  readonly cell: string;
  /**
   * When that cell was founded, by the log's time, as all times in the answer. What older blobs are
   * for the cell cannot know.
   */
  readonly founded: number;
  /** The log's time; 0 when the answer does not say, as for `leaptMs`. */
  readonly now: number;
  /** By how much the log's time has leapt in the last days instead of passing (`run-ages.ts`). */
  readonly leaptMs: number;
  readonly needs: readonly (readonly [Cid, Need])[];
}

/** What the node that answers knows of time (`log-clock.ts`, `run-ages.ts`). */
export interface NeedsClock {
  /** By the log's time. */
  readonly now: number;
  /** For how long a run that ended at this time has been kept, ms. */
  readonly ageOf: (finishedAt: number) => number;
  readonly leaptMs: number;
}

/**
 * @returns a list `[position, live, finishedAt, tree]` for each of the named blobs that some run
 * refers to, with `true` at its end when somebody removed that run. Where the log's time has leapt,
 * a run seems to have ended earlier than it did. `finishedAt` makes up for that, so that files are
 * kept as long as their run.
 */
export function answerNeeds(
  state: CellState,
  argument: Json,
  clock: NeedsClock,
): Json | SkeinError {
  if (
    !Array.isArray(argument) ||
    argument.length > NEEDS_ASKED_MAX ||
    !argument.every((cid) => typeof cid === 'string')
  ) {
    return new SkeinError(
      'REQUEST_INVALID',
      `what is needed of blobs is asked with at most ${NEEDS_ASKED_MAX} names`,
    );
  }
  const index = indexOf(state);
  const needs: Json[] = [];
  for (const [position, cid] of argument.entries()) {
    const need = index.needOf(cid as Cid);
    if (need === undefined) continue;
    const { live, finishedAt, tree, removed } = need;
    const endedAt =
      finishedAt === 0 ? 0 : Math.max(finishedAt, clock.now - clock.ageOf(finishedAt));
    needs.push([position, live, endedAt, tree, ...(removed ? [true] : [])]);
  }
  const { now, leaptMs } = clock;
  return { cell: state.cellId, founded: state.createdAt, now, leaptMs, needs };
}

/**
 * Notes blobs of a run that somebody removed, so that they go soon. The state of the cell does not
 * have this, so after a restart they are kept as long as all others.
 */
export function noteRemoved(state: CellState, blobs: Iterable<BlobRef>): void {
  madeIndexOf(state).removed(blobs);
}

/** Most blobs of removed runs that are remembered. The oldest are forgotten first. */
const REMOVED_MAX = 200_000;

const indexes = new WeakMap<CellState, NeedsIndex>();

/** The index with all changes of the state. */
function indexOf(state: CellState): NeedsIndex {
  const index = madeIndexOf(state);
  index.update();
  return index;
}

function madeIndexOf(state: CellState): NeedsIndex {
  let index = indexes.get(state);
  if (index === undefined) indexes.set(state, (index = new NeedsIndex(state)));
  return index;
}

interface IndexedRun {
  readonly revision: LogIndex;
  /** The blobs that the run refers to. The value tells whether a blob is a list. */
  readonly refs: ReadonlyMap<Cid, boolean>;
}

/**
 * Finds the runs that refer to a blob. Each node asks about all its blobs, a thousand at a time,
 * and the leader would have no time to lead if it looked through all modules of all runs for each
 * question. Only runs that have changed are looked at again.
 */
class NeedsIndex {
  readonly #state: CellState;
  readonly #runs = new Map<RunNumber, IndexedRun>();
  readonly #byCid = new Map<Cid, Set<RunNumber>>();
  /** Blobs of runs that somebody removed. The value tells whether a blob is a list. */
  readonly #removed = new Map<Cid, boolean>();

  constructor(state: CellState) {
    this.#state = state;
  }

  update(): void {
    const { runs } = this.#state;
    for (const run of runs.values()) {
      if (this.#runs.get(run.number)?.revision === run.revision) continue;
      this.#forget(run.number);
      this.#add(run);
    }
    if (this.#runs.size > runs.size)
      for (const number of this.#runs.keys()) if (!runs.has(number)) this.#forget(number);
  }

  removed(blobs: Iterable<BlobRef>): void {
    for (const { cid, tree } of blobs)
      this.#removed.set(cid, tree || this.#removed.get(cid) === true);
    for (const cid of this.#removed.keys()) {
      if (this.#removed.size <= REMOVED_MAX) break;
      this.#removed.delete(cid);
    }
  }

  needOf(cid: Cid): Need | undefined {
    const tree = this.#removed.get(cid);
    let need: Need | undefined =
      tree === undefined ? undefined : { live: false, finishedAt: 0, tree, removed: true };
    for (const number of this.#byCid.get(cid) ?? []) {
      const live = !this.#state.finished.has(number);
      need = joined(need, {
        live,
        finishedAt: this.#state.runs.get(number)!.finishedAt,
        tree: this.#runs.get(number)!.refs.get(cid)!,
      });
    }
    return need;
  }

  #add(run: RunRecord): void {
    const refs = new Map<Cid, boolean>();
    for (const { cid, tree } of blobRefs(run)) {
      refs.set(cid, tree || refs.get(cid) === true);
      const runs = this.#byCid.get(cid);
      if (runs === undefined) this.#byCid.set(cid, new Set([run.number]));
      else runs.add(run.number);
    }
    this.#runs.set(run.number, { revision: run.revision, refs });
  }

  #forget(number: RunNumber): void {
    for (const cid of this.#runs.get(number)?.refs.keys() ?? []) {
      const runs = this.#byCid.get(cid)!;
      runs.delete(number);
      if (runs.size === 0) this.#byCid.delete(cid);
    }
    this.#runs.delete(number);
  }
}

export function joined(a: Need | undefined, b: Need): Need {
  return a === undefined
    ? b
    : {
        live: a.live || b.live,
        finishedAt: Math.max(a.finishedAt, b.finishedAt),
        tree: a.tree || b.tree,
        ...(a.removed === true && b.removed === true ? { removed: true } : {}),
      };
}

/** @throws SkeinError FRAME_INVALID when the answer does not fit these names. */
export function readNeeds(cids: readonly Cid[], answer: Json): NeedsAnswer {
  const wrong = new SkeinError('FRAME_INVALID', 'the answer about needed blobs cannot be read');
  const { cell, founded, now, leaptMs, needs } = (answer ?? {}) as Readonly<
    Record<string, Json | undefined>
  >;
  if (
    typeof cell !== 'string' ||
    cell === '' ||
    typeof founded !== 'number' ||
    !Array.isArray(needs)
  )
    throw wrong;
  const read = needs.map((item): [Cid, Need] => {
    const [position, live, finishedAt, tree, removed] = Array.isArray(item)
      ? (item as readonly Json[])
      : [];
    const cid = typeof position === 'number' ? cids[position] : undefined;
    if (
      cid === undefined ||
      typeof live !== 'boolean' ||
      typeof finishedAt !== 'number' ||
      typeof tree !== 'boolean'
    )
      throw wrong;
    return [cid, { live, finishedAt, tree, ...(removed === true ? { removed } : {}) }];
  });
  return { cell, founded, now: numberOr0(now), leaptMs: numberOr0(leaptMs), needs: read };
}

function numberOr0(value: Json | undefined): number {
  return typeof value === 'number' ? value : 0;
}
