/**
 * Reports which blobs the runs and triggers of a cell refer to. Nodes that do not store the log obtain this by
 * query.
 */
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import {
  blobRefs,
  cachedBlobRefs,
  submittedWith,
  logRefs,
} from '../../core/cell/state/files/blob-refs.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import { publishedLists, streamedRoots } from '../../core/cell/streams/spent.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Cid, LogIndex, RunNumber } from '../../core/lib/ids.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import { execCommandOf } from '../../core/cell/state/names/exec-names.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { SkeinError } from '../../errors.ts';
import { NEEDS_PER_QUERY_MAX } from './limits.ts';
import { longerOwner, readOwner, withoutRun, type Owner } from './owners.ts';
import type { HoldReason } from '../../records/disk-usage.ts';
import { triggerBlobs } from './roots.ts';
import { packsOfRun } from '../../core/cell/state/packs/refs.ts';
import { isSegment, wasSegment } from '../../features/history/core/segments.ts';
import { isKept } from '../../core/cell/retention/kept.ts';
import { retainsFiles, retainsLogs } from '../../core/cell/retention/series.ts';
import { retainsCachedFiles } from '../../core/cell/retention/cached-results.ts';
import { addSpent, mergeSpent, readSpent, type Spent } from './spent.ts';
import { awaitsRepair } from '../../core/cell/retention/failed-jobs.ts';

export interface Need {
  /** Whether an unfinished or kept run or a trigger refers to the blob, or it is a result pack. */
  readonly live: boolean;
  /** The latest finish time among the runs that refer to the blob; 0 if none has finished. */
  readonly finishedAt: number;
  /** Whether the blob is a file list, whose files are needed too. */
  readonly tree: boolean;
  /** Set if the blob's run was deleted and no other run refers to it, so it need not be kept. */
  readonly removed?: true;
  /** When the last of those runs was deleted. */
  readonly removedAt?: number;
  /** Set for a log that lasts as long as its run. It does not expire, and is evicted last. */
  readonly lasting?: true;
  /** Set if no run of this cell refers to the blob, but one of a diverged cell may. It is never sent. */
  readonly assumed?: true;
  /** Set if the file is delivered, or its run was abandoned. For a list, it describes the listed files. */
  readonly spent?: Spent;
  /** Set only in the answer to a `blobOwners` query. */
  readonly owner?: Owner;
}

export interface NeedsAnswer {
  /** The ID of the cell that answered. The response covers only that cell's runs. */
  readonly cell: string;
  /**
   * When the cell was created. The cell has no information about blobs from before then. All times
   * in this response are on the Raft log's clock (log time).
   */
  readonly founded: number;
  /**
   * The current time on the Raft log's clock. `now` and `leaptMs` are 0 if the response omits them.
   */
  readonly now: number;
  /**
   * How far log time has jumped forward in recent days without real time passing. See
   * `run-ages.ts`.
   */
  readonly leaptMs: number;
  /** When the latest diverged cell split off, if there is one. */
  readonly divergedAt?: number;
  readonly needs: readonly (readonly [Cid, Need])[];
}

/** The responding node's view of time. See `log-clock.ts` and `run-ages.ts`. */
export interface NeedsClock {
  /** The current log time. */
  readonly now: number;
  /** Returns how long a run that finished at this time has been retained, in milliseconds. */
  readonly ageOf: (finishedAt: number) => number;
  readonly leaptMs: number;
  /** Set if the state may be outdated. The answer is then that of a cell that splits off now. */
  readonly isCutOff?: boolean;
}

/**
 * Answers a `blobNeeds` query. For each queried blob that a run refers to, the response has a
 * `[position, live, finishedAt, tree]` tuple, followed by `removed` and `lasting` if either is set.
 * `finishedAt` is corrected for forward jumps of the log's clock, which would otherwise make files
 * expire before their run does. `removedAt` has the time of each deletion, and `spent` the
 * delivered files, by position.
 * @param withOwners Answers a `blobOwners` query, whose tuples have both flags and then the owner.
 */
export function answerNeeds(
  state: CellState,
  argument: Json,
  clock: NeedsClock,
  withOwners = false,
): Json | SkeinError {
  if (
    !Array.isArray(argument) ||
    argument.length > NEEDS_PER_QUERY_MAX ||
    !argument.every((cid) => typeof cid === 'string')
  ) {
    return new SkeinError(
      'REQUEST_INVALID',
      `a blobNeeds query must be a list of at most ${NEEDS_PER_QUERY_MAX} CIDs`,
    );
  }
  const index = indexOf(state);
  const { now, leaptMs, isCutOff = false } = clock;
  const founded = isCutOff ? now : state.createdAt;
  const divergedAt = isCutOff ? now : lastDivergence(state);
  const needs: Json[] = [];
  const removedAt: Record<number, number> = {};
  const spent: Record<number, Spent> = {};
  for (const [position, cid] of argument.entries()) {
    const need = index.needOf(cid as Cid);
    if (need === undefined) continue;
    const { live, finishedAt, tree, lasting = false } = need;
    const isRetained =
      lasting || index.isRetained(cid as Cid, clock) || index.hasRunFrom(cid as Cid, divergedAt);
    // A node keeps the files of a run that has yet to end, so a retained blob ends in the future.
    const endedAt = isRetained
      ? clock.now + DIVERGED_AHEAD_MS
      : finishedAt === 0
        ? 0
        : Math.max(finishedAt, clock.now - clock.ageOf(finishedAt));
    const removed = need.removed === true && !isRetained;
    if (removed && need.removedAt !== undefined) removedAt[position] = need.removedAt;
    if (need.spent !== undefined) spent[position] = need.spent;
    const flags = lasting ? [false, true] : removed ? [true] : [];
    const rest = withOwners ? [removed, lasting, index.ownerOf(cid as Cid, divergedAt)] : flags;
    needs.push([position, live, endedAt, tree, ...rest]);
  }
  return {
    cell: state.cellId,
    founded,
    now,
    leaptMs,
    needs,
    removedAt,
    ...(divergedAt > -Infinity && { divergedAt }),
    ...(Object.keys(spent).length > 0 && { spent }),
  };
}

/** A run that may be unfinished elsewhere is reported to end this far in the future. */
export const DIVERGED_AHEAD_MS = 60_000;

/**
 * Returns when the latest diverged cell split off. An earlier run may still be unfinished there and
 * count on this side's files, so their retention has not begun. They can still be evicted for space.
 */
function lastDivergence({ lineage, hooks }: CellState): number {
  if (mutant(hooks, 'diverged-files-expire')) return -Infinity;
  return Math.max(...Array.from(lineage.divergedCells.values(), ({ since }) => since));
}

/**
 * Marks the blobs of a deleted run for early removal. The mark is not part of the replicated state,
 * so a restart restores it only if the deletion is replayed from the log.
 */
export function noteRemoved(state: CellState, run: RemovedRun): void {
  madeIndexOf(state).removed(run);
}

interface RemovedRun {
  readonly runId: string;
  readonly submittedAt: number;
  readonly blobs: Iterable<BlobRef>;
}

interface RemovedBlob {
  readonly tree: boolean;
  readonly runId: string;
  /** The earliest submission among the deleted runs that produced the blob. */
  readonly submittedAt: number;
  readonly removedAt: number;
}

/** The maximum number of blobs of deleted runs to remember. The oldest are dropped first. */
const REMOVED_MAX = 200_000;

const indexes = new WeakMap<CellState, NeedsIndex>();

/** Returns the index, brought up to date with the state. */
function indexOf(state: CellState): NeedsIndex {
  const index = madeIndexOf(state);
  index.update();
  return index;
}

function madeIndexOf(state: CellState): NeedsIndex {
  return getOrCreate(indexes, state, () => new NeedsIndex(state));
}

interface IndexedRun {
  readonly revision: LogIndex;
  /** The blobs that the run refers to. The value is true for a file list. */
  readonly refs: ReadonlyMap<Cid, boolean>;
  /** The result packs among them, which are part of the run's record and never expire before it. */
  readonly packs: readonly Cid[];
  readonly logs: ReadonlySet<Cid>;
  /** The artifacts of the run's cached results. */
  readonly cached: ReadonlySet<Cid>;
  /** The lists of those that are delivered, with the blobs that have their permissions and times. */
  readonly published: ReadonlySet<Cid>;
  /** The delivered files, and the lists whose files are delivered or can be sent again. */
  readonly spent: ReadonlyMap<Cid, Spent>;
}

/**
 * Maps each blob to the runs that refer to it. Every node queries all its blobs, a thousand at a
 * time, and scanning every module of every run for each query would stall the leader. Only changed
 * runs are reindexed.
 */
class NeedsIndex {
  readonly #state: CellState;
  readonly #runs = new Map<RunNumber, IndexedRun>();
  readonly #byCid = new Map<Cid, Set<RunNumber>>();
  /** Blobs of deleted runs. */
  readonly #removed = new Map<Cid, RemovedBlob>();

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

  removed({ runId, submittedAt, blobs }: RemovedRun): void {
    for (const { cid, tree } of blobs) {
      const before = this.#removed.get(cid);
      this.#removed.set(cid, {
        tree: tree || before?.tree === true,
        runId,
        submittedAt: Math.min(submittedAt, before?.submittedAt ?? Infinity),
        removedAt: this.#state.now,
      });
    }
    trimOldest(this.#removed, REMOVED_MAX);
  }

  /** Whether a run that was submitted no later than `time` has the blob, even a deleted one. */
  hasRunFrom(cid: Cid, time: number): boolean {
    if ((this.#removed.get(cid)?.submittedAt ?? Infinity) <= time) return true;
    for (const number of this.#byCid.get(cid) ?? [])
      if (this.#state.runs.get(number)!.submittedAt <= time) return true;
    return false;
  }

  /** Whether a run or its cached result keeps the blob from expiring. It can still be evicted. */
  isRetained(cid: Cid, { ageOf }: NeedsClock): boolean {
    const state = this.#state;
    for (const number of this.#byCid.get(cid) ?? []) {
      const isCached = this.#runs.get(number)!.cached.has(cid);
      const run = state.runs.get(number)!;
      if (isCached && retainsCachedFiles(state, run)) return true;
      if (state.finished.has(number) && retainsFiles(state, run, ageOf(run.finishedAt)))
        return true;
    }
    return false;
  }

  needOf(cid: Cid): Need | undefined {
    let need = this.#removalOf(cid);
    for (const number of this.#byCid.get(cid) ?? []) {
      const run = this.#state.runs.get(number)!;
      const { refs, packs, logs, published, spent: all } = this.#runs.get(number)!;
      const tree = refs.get(cid)!;
      const delivered = all.get(cid);
      const isLive =
        !this.#state.finished.has(number) ||
        packs.includes(cid) ||
        isKept(this.#state, run) ||
        isNeededForRepair(this.#state, run, cid);
      // The list of a cached result is all that says what the share should have.
      const isLasting = (logs.has(cid) && retainsLogs(this.#state, run)) || published.has(cid);
      const isRecord = isLasting || logs.has(cid);
      const spent = delivered ?? (isLive || isRecord ? undefined : this.#abandonmentOf(run));
      need = mergeNeeds(need, {
        live: isLive && (tree || spent === undefined),
        finishedAt: run.finishedAt,
        tree,
        ...(isLasting && { lasting: true }),
        ...(spent && { spent }),
      });
    }
    if (isSegment(this.#state, cid) || this.#state.backlog.inputFiles.has(cid))
      need = mergeNeeds(need, { live: true, finishedAt: 0, tree: false });
    const ofTrigger = triggerBlobs(this.#state).get(cid);
    if (ofTrigger === undefined) return need;
    return mergeNeeds(need, { live: true, finishedAt: 0, tree: ofTrigger.tree });
  }

  /** Lets the next run take the space of a run that has stopped before anyone received its results. */
  #abandonmentOf({ phase, streams, spec, submittedAt, finishedAt }: RunRecord): Spent | undefined {
    // `skein exec` cancels its run before it collects the last results.
    if (spec.delivers === true) return undefined;
    // The client of any other failed run may still be downloading.
    const isAbandoned = phase === 'cancelled' || (phase === 'failed' && streams);
    if (!isAbandoned || submittedAt <= lastDivergence(this.#state)) return undefined;
    return { at: finishedAt, held: [], isRetained: true, isAbandoned: true };
  }

  #removalOf(cid: Cid): Need | undefined {
    const unneeded = { live: false, finishedAt: 0, removed: true } as const;
    if (wasSegment(this.#state, cid)) return { ...unneeded, tree: false };
    const mark = this.#removed.get(cid);
    return mark && { ...unneeded, tree: mark.tree, removedAt: mark.removedAt };
  }

  /** Returns the owner of a blob for which `needOf` has a result. */
  ownerOf(cid: Cid, divergedAt: number): Owner {
    if (isSegment(this.#state, cid)) return withoutRun('history');
    if (triggerBlobs(this.#state).has(cid) || this.#state.backlog.inputFiles.has(cid))
      return withoutRun('trigger');
    const { runId = '', submittedAt = Infinity } = this.#removed.get(cid) ?? {};
    let owner = { ...withoutRun(submittedAt <= divergedAt ? 'partition' : 'deleted-run'), runId };
    for (const number of this.#byCid.get(cid) ?? []) {
      const run = this.#state.runs.get(number)!;
      owner = longerOwner(owner, {
        reason: this.#reasonOf(run, cid, divergedAt),
        runId: run.runId,
        name: runTitle({ name: run.spec.name, command: execCommandOf(run.spec) }),
        finishedAt: run.finishedAt,
      })!;
    }
    return owner;
  }

  #reasonOf(run: RunRecord, cid: Cid, divergedAt: number): HoldReason {
    const state = this.#state;
    const { packs, logs, cached } = this.#runs.get(run.number)!;
    if (isKept(state, run)) return 'kept-run';
    if (!state.finished.has(run.number)) return 'unfinished-run';
    if (isNeededForRepair(state, run, cid)) return 'run-record';
    if (packs.includes(cid) || (logs.has(cid) && retainsLogs(state, run))) return 'run-record';
    if (run.submittedAt <= divergedAt) return 'partition';
    return cached.has(cid) && retainsCachedFiles(state, run) ? 'cached-result' : 'retained-run';
  }

  #add(run: RunRecord): void {
    const refs = new Map<Cid, boolean>();
    const streamed = streamedRoots(this.#state, run);
    for (const { cid, tree } of [...blobRefs(run), ...streamed.needed])
      refs.set(cid, tree || refs.get(cid) === true);
    const spent = addSpent(refs, streamed);
    for (const cid of refs.keys()) getOrCreate(this.#byCid, cid, () => new Set()).add(run.number);
    this.#runs.set(run.number, {
      revision: run.revision,
      refs,
      spent,
      packs: [...packsOfRun(run).keys()],
      cached: new Set(Array.from(cachedBlobRefs(run), ({ cid }) => cid)),
      published: new Set(publishedLists(run).map(({ cid }) => cid)),
      logs: new Set(run.modules.flatMap((module) => Array.from(logRefs(module), ({ cid }) => cid))),
    });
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

/** Whether a blob is the code or an input of a failed job, which cannot be repaired without it. */
function isNeededForRepair(state: CellState, run: RunRecord, cid: Cid): boolean {
  return awaitsRepair(state, run) && submittedWith(run.spec).some((blob) => blob.cid === cid);
}

export function mergeNeeds(a: Need | undefined, b: Need): Need {
  const spent = a && mergeSpent(a, b);
  const owner = longerOwner(a?.owner, b.owner);
  const removedAt = Math.max(a?.removedAt ?? Infinity, b.removedAt ?? Infinity);
  return a === undefined
    ? b
    : {
        live: a.live || b.live,
        finishedAt: Math.max(a.finishedAt, b.finishedAt),
        tree: a.tree || b.tree,
        ...(a.removed === true && b.removed === true ? { removed: true } : {}),
        ...(removedAt < Infinity && { removedAt }),
        ...((a.lasting ?? b.lasting) && { lasting: true }),
        ...(owner && { owner }),
        ...(spent && { spent }),
      };
}

/**
 * Parses the response to a `blobNeeds` query.
 * @throws SkeinError FRAME_INVALID if the response is malformed or does not match `cids`.
 */
export function readNeeds(cids: readonly Cid[], answer: Json): NeedsAnswer {
  const wrong = new SkeinError('FRAME_INVALID', 'the response to a blobNeeds query is malformed');
  const { cell, founded, now, leaptMs, needs, removedAt, divergedAt, spent } = (answer ??
    {}) as Readonly<Record<string, Json | undefined>>;
  if (
    typeof cell !== 'string' ||
    cell === '' ||
    typeof founded !== 'number' ||
    !Array.isArray(needs)
  )
    throw wrong;
  const removalTimes = (removedAt ?? {}) as Readonly<Record<number, Json | undefined>>;
  const spentFiles = (spent ?? {}) as Readonly<Record<number, Json | undefined>>;
  const read = needs.map((item): [Cid, Need] => {
    const [position, live, finishedAt, tree, removed, lasting, named] = Array.isArray(item)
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
    const flags = { ...(removed === true && { removed }), ...(lasting === true && { lasting }) };
    const owner = readOwner(named);
    const time = removalTimes[position as number];
    const removal = typeof time === 'number' && { removedAt: time };
    const delivered = readSpent(spentFiles[position as number]);
    const rest = { ...removal, ...(owner && { owner }), ...(delivered && { spent: delivered }) };
    return [cid, { live, finishedAt, tree, ...flags, ...rest }];
  });
  return {
    cell,
    founded,
    now: numberOr0(now),
    leaptMs: numberOr0(leaptMs),
    needs: read,
    ...(typeof divergedAt === 'number' && { divergedAt }),
  };
}

function numberOr0(value: Json | undefined): number {
  return typeof value === 'number' ? value : 0;
}
