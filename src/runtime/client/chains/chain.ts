/**
 * Finds the chain of a run: the runs that are linked to it by reruns and resumes. The links come
 * from the table `runReruns`, which outlives the runs, and from the records of the runs, because the
 * table keeps only the latest rows, and the links of old runs may be missing from it.
 */
import { findRun, isLatest } from '../../../core/cell/state/accessors.ts';
import { isSkippedOffline } from '../../../core/cell/state/lists/node-lists.ts';
import { duplicatesOf, hasId, runsOfKey } from '../../../core/cell/state/requests/duplicates.ts';
import { factsOf } from '../../../core/cell/state/requests/facts.ts';
import { countOf, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { isFired } from '../../../core/cell/state/trigger-runs.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/** Decoding one row of the table costs this many `Slice` steps. */
const ROW_STEPS = 50;

/** A run of a chain. */
export interface Member {
  /** The run's record, or undefined if it has been removed. */
  readonly run: RunRecord | undefined;
  readonly shortId: string;
  /** When the run was submitted, in wall-clock ms. It is 0 for a removed first run. */
  submittedAt: number;
  /** That time in its row of the table. A merge converts only the record's to the target's clock. */
  linkedAt?: number;
  /**
   * It is `explicit` if its user asked for the whole run, or named modules. That is not recorded
   * for some stored runs.
   */
  kind: 'explicit' | 'other' | 'unknown';
  /** The runs that it reruns or resumes. */
  readonly parents: Set<Member>;
  /** The runs that rerun or resume it. */
  readonly children: Set<Member>;
  /** The parents and children that are known to have the same pipeline and parameters. */
  readonly samePipeline: Set<Member>;
  /** The runs that other sides of a partition created for the same request. */
  readonly duplicates: Set<Member>;
}

/** Returns the member for a run, from which the rest of its chain can be reached. */
export function* memberOf(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, Member> {
  const members = new Members(state);
  if (yield* isUnlinkedJob(state, run, slice)) return members.of(run);
  for (const key of state.tables.runReruns.rows.keys()) {
    for (const { runId, rerunId, rerunKey, kind, at } of factsOf(state, 'runReruns', key)) {
      const child = members.withId(rerunKey, rerunId);
      child.linkedAt = at;
      if (child.run === undefined) child.submittedAt = at;
      if (kind === 'explicit' || kind === 'backfill') child.kind = 'explicit';
      else if (kind !== undefined && child.kind === 'unknown') child.kind = 'other';
      link(members.withId(key, runId), child, kind === 'failed' || kind === 'explicit');
    }
    if (slice.spent(ROW_STEPS)) yield undefined;
  }
  for (const one of state.runs.values()) {
    const isRerun = one.rerunOf !== 0;
    const parent = isRerun ? state.runs.get(one.rerunOf) : resumedBy(state, one);
    if (parent !== undefined) link(members.of(parent), members.of(one), isRerun);
    else if (!isRerun || one.spec.resumes?.isRerun === true) members.linkToRemoved(one);
    if (parent !== undefined && isRerun && members.of(one).kind === 'unknown') {
      // `--failed` is refused for a run without failures.
      if (!hasFailures(parent)) members.of(one).kind = 'explicit';
      slice.spent(parent.modules.length);
    }
    if (state.runsByKey.get(one.requestKey)?.length !== 1)
      for (const other of duplicatesOf(state, one))
        members.of(one).duplicates.add(members.of(other));
    if (slice.spent(1)) yield undefined;
  }
  return members.of(run);
}

/**
 * Whether a job is the only run of its chain. Most failures of an outage are, and finding that out
 * costs far less than linking all runs for each of their repairs.
 */
function* isUnlinkedJob(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, boolean> {
  const { spec, requestKey, number, rerunOf } = run;
  const isFirst = isFired(run) && spec.trigger!.kind === 'manual' && rerunOf === 0 && !spec.resumes;
  if (!isFirst || state.runsByKey.get(requestKey)?.length !== 1) return false;
  if (state.tables.runReruns.rows.has(requestKey)) return false;
  for (const one of state.runs.values()) {
    if (one.rerunOf === number || resumedBy(state, one) === run) return false;
    if (slice.spent(1)) yield undefined;
  }
  return true;
}

/** `latest` no longer names the run that it named at submission. */
function resumedBy(state: CellState, { spec: { resumes } }: RunRecord): RunRecord | undefined {
  return resumes === undefined || isLatest(resumes.run) ? undefined : findRun(state, resumes.run);
}

export function hasFailures(run: RunRecord): boolean {
  return (
    run.phase !== 'succeeded' || countOf(run, 'failed') > 0 || run.modules.some(isSkippedOffline)
  );
}

/** Returns the other members of a chain, newest first. */
export function othersOf(member: Member): Member[] {
  const all = reachable(member, (one) => [...one.parents, ...one.children, ...one.duplicates]);
  all.delete(member);
  return [...all].sort(newestFirst);
}

export function newestFirst(a: Member, b: Member): number {
  return b.submittedAt - a.submittedAt || (b.run?.number ?? 0) - (a.run?.number ?? 0);
}

/** Returns a member and all that can be reached from it. */
export function reachable(from: Member, next: (member: Member) => Iterable<Member>): Set<Member> {
  const found = new Set([from]);
  for (const member of found) for (const one of next(member)) found.add(one);
  return found;
}

function link(parent: Member, child: Member, isSamePipeline: boolean): void {
  parent.children.add(child);
  child.parents.add(parent);
  if (!isSamePipeline) return;
  parent.samePipeline.add(child);
  child.samePipeline.add(parent);
}

/** Creates one member for each run. A removed run is identified by its request key, or else its ID. */
class Members {
  readonly #state: CellState;
  readonly #members = new Map<RunRecord | string, Member>();
  readonly #removedById = new Map<string, Member>();

  constructor(state: CellState) {
    this.#state = state;
  }

  of(run: RunRecord): Member {
    return getOrCreate(this.#members, run, () => newMember(run, run.shortId));
  }

  /** A duplicate stands for a run that is gone, but a later use of an expired key does not. */
  withId(requestKey: string, id: string): Member {
    const runs = runsOfKey(this.#state, requestKey);
    const run =
      runs.find((one) => one.runId === id || hasId(this.#state, one, id)) ??
      runs.find(({ earlierRuns }) => !earlierRuns.includes(id));
    if (run !== undefined) return this.of(run);
    const member = getOrCreate(this.#members, requestKey, () => removedMember(id));
    this.#removedById.set(id, member);
    return member;
  }

  /**
   * Links a run to the removed run whose results it was to take. Its row may have been evicted, and a
   * resume never had one if that run was removed between its check and its acceptance.
   */
  linkToRemoved(run: RunRecord): void {
    const id = run.spec.resumes?.run;
    if (id === undefined || isLatest(id) || this.of(run).parents.size > 0) return;
    const parent = getOrCreate(this.#removedById, id, () => removedMember(id));
    link(parent, this.of(run), false);
  }
}

function removedMember(id: string): Member {
  return newMember(undefined, id.split('-')[0]!);
}

function newMember(run: RunRecord | undefined, shortId: string): Member {
  return {
    run,
    shortId,
    submittedAt: run?.submittedAt ?? 0,
    kind: 'unknown',
    parents: new Set(),
    children: new Set(),
    samePipeline: new Set(),
    duplicates: new Set(),
  };
}
