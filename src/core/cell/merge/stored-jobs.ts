/** The merge chunks of stored jobs, and their import. See src/core/cell/backlog/DESIGN.md. */
import { EncodedReader, damaged, type EncodedValue } from '../../lib/encoded-value.ts';
import { type CellId, type LogIndex, type RunNumber } from '../../lib/ids.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import type { Slice } from '../../lib/slice.ts';
import { readOrigins, senderPlain, type Sender } from './chunks.ts';
import { shiftedTime } from './clock-offset.ts';
import { freeOrigins, isGoneForGood, knownAs, withFreeId, withOrigins } from './origins.ts';
import { occasionKey } from '../spec/occasion-key.ts';
import { cancelRun } from '../rules/endings/stop-run.ts';
import { moduleEvent } from '../rules/endings/close-module.ts';
import { mergeHistory, takeAttempts } from './executions.ts';
import { raiseFences } from './fences.ts';
import { supports } from '../spec/level.ts';
import { ok, refuse } from '../spec/reply.ts';
import { shortIdOf } from '../spec/run-id.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent, Reply } from '../spec/types.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';
import {
  originOf,
  originsOf,
  ownOriginOf,
  publicIdOf,
  reclaimAlias,
  setOrigins,
} from '../state/lineage/lineage.ts';
import { findTombstone, hasRemovedDuplicate } from '../state/lineage/tombstones.ts';
import { duplicatesOf, isWanted, runsOfKey } from '../state/requests/duplicates.ts';
import { isFinal, type CellState, type RunRecord } from '../state/state.ts';
import { backlogLoad } from '../rules/backlog/accept.ts';
import { requestKeyOf } from '../state/backlog/backlog.ts';
import { runOfJob } from '../backlog/job-run.ts';
import { Lane, type StoredJob, type Template } from '../state/backlog/lane.ts';
import { isStillDelayed, promoteRequest, replaceStored } from '../rules/backlog/promote.ts';
import {
  encodeJob,
  encodeKeys,
  encodeTemplate,
  newJob,
  readJob,
  readKeys,
  readTemplate,
  type JobFields,
} from '../backlog/sections.ts';
import { allSeen, doubtedCells } from '../state/backlog/seen.ts';
import type { KeptKey } from '../state/backlog/kept-keys.ts';
import { dropJob } from '../rules/backlog/drop.ts';
import { lastNumber } from '../state/lineage/run-numbers.ts';

/** The origins in one chunk of `remainingChunks`. */
const ORIGINS_PER_CHUNK = 16_384;
const KEYS_PER_CHUNK = 2048;
/** This many hexadecimal digits fit in a safe integer. */
const TEMPLATE_ID_DIGITS = 13;
/** Dropping this many jobs takes a few ms. The source repeats its chunk until all are gone. */
const DROPS_PER_ENTRY = 2048;
/** Two full backlogs would not fit in a snapshot, so a merge waits at this multiple of the limits. */
const MERGED_LOAD_MAX = 1.5;

/** @param withTemplate Set once the target has said that it lacks the job's lane. */
export function jobChunk(
  state: CellState,
  sender: Sender,
  job: StoredJob,
  withTemplate: boolean,
): EncodedValue {
  const { template } = job.lane;
  const homes = homesOfJob(state, job).map(({ cell, number }) => [cell, number]);
  const lane = [
    templateIdOf(template),
    template.trigger,
    withTemplate ? encodeTemplate(template) : null,
  ];
  return ['job', senderPlain(sender), homes, ...lane, encodeJob(job)];
}

const templateIds = new WeakMap<Template, number>();

/** The ID of a lane would not do, because a source that is restored from an image uses it again. */
function templateIdOf(template: Template): number {
  return getOrCreate(templateIds, template, () => {
    const digest = new Hasher().text(JSON.stringify(encodeTemplate(template))).hex();
    return Number.parseInt(digest.slice(0, TEMPLATE_ID_DIGITS), 16);
  });
}

/**
 * Lists the jobs that this cell still has, as records or as runs, for each range of origins that it
 * has seen. No entry may be applied until the generator finishes.
 */
export function* remainingChunks(
  state: CellState,
  sender: Sender,
  slice: Slice,
): Generator<undefined, EncodedValue[]> {
  const seen = allSeen(state);
  const remaining = new Map(Array.from(seen.keys(), (cell) => [cell, [] as RunNumber[]]));
  const add = (homes: readonly Origin[]): void => {
    for (const home of homes)
      if (home.number <= (seen.get(home.cell) ?? 0)) remaining.get(home.cell)!.push(home.number);
  };
  for (const job of state.backlog.jobs.from()) {
    add(homesOfJob(state, job));
    if (slice.spent(1)) yield undefined;
  }
  for (const { number, wasStored } of state.runs.values())
    if (wasStored) add(originsOf(state, number));
  const chunks: EncodedValue[] = [];
  for (const [cell, unsorted] of remaining) {
    const numbers = Float64Array.from(unsorted).sort();
    for (let from = 0; from === 0 || from < numbers.length; from += ORIGINS_PER_CHUNK) {
      const some = Array.from(numbers.subarray(from, from + ORIGINS_PER_CHUNK));
      const upTo = from + ORIGINS_PER_CHUNK < numbers.length ? some.at(-1)! : seen.get(cell)!;
      chunks.push(['remaining', senderPlain(sender), cell, numbers[from - 1] ?? 0, upTo, some]);
      if (slice.spent(some.length)) yield undefined;
    }
  }
  return chunks;
}

/** Encodes the keys that were kept after entry `after`. No entry may be applied until it finishes. */
export function* keyChunks(
  { backlog }: CellState,
  sender: Sender,
  after: LogIndex,
  slice: Slice,
): Generator<undefined, (() => EncodedValue)[]> {
  const batches: KeptKey[][] = [];
  for (const { items } of backlog.keptKeys.pages) {
    const keys = items.filter(({ addedAt }) => addedAt > after);
    if ((batches.at(-1)?.length ?? Infinity) < KEYS_PER_CHUNK) batches.at(-1)!.push(...keys);
    else if (keys.length > 0) batches.push(keys);
    if (slice.spent(items.length / 10)) yield undefined;
  }
  return batches.map((keys) => () => ['keys', senderPlain(sender), ...encodeKeys(keys)]);
}

export function takeKeys(state: CellState, sender: Sender, reader: EncodedReader): Reply {
  for (const key of readKeys(reader)) {
    const until = shiftedTime(key.until, state.now - sender.now);
    state.backlog.keep({ ...key, until, addedAt: state.appliedIndex });
  }
  return ok;
}

/** Drops the jobs in a range of origins that the source has seen and no longer has. */
export function takeRemaining(state: CellState, reader: EncodedReader, events: CellEvent[]): Reply {
  const [cell, after, upTo] = [reader.text() as CellId, reader.count(), reader.count()];
  const remaining = new Set(reader.list());
  if (doubtedCells(state).includes(cell) || mutant(state.hooks, 'gone-job-kept')) return ok;
  const isGone = (home: Origin): boolean =>
    home.cell === cell && home.number > after && home.number <= upTo && !remaining.has(home.number);
  const gone: StoredJob[] = [];
  for (const job of jobsFrom(state, cell, after, upTo)) {
    if (isGone(homesOfJob(state, job)[0]!)) gone.push(job);
    if (gone.length === DROPS_PER_ENTRY) break;
  }
  for (const job of gone) dropJob(state, job, 'removed', events);
  if (gone.length === DROPS_PER_ENTRY) return refuse('RUN_NOT_FOUND', 'there may be more to drop');
  for (const run of state.runs.values())
    if (run.wasStored && isGone(originOf(state, run.number))) cancelGoneRun(state, run, events);
  return ok;
}

/** Cancels the run of a job that one of the cells has seen and no longer has. */
export function cancelGoneRun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (!isWanted(run)) return;
  // A tombstone says how the job ended, and the rules for runs act on that.
  if (findTombstone(state, run.requestKey, originsOf(state, run.number)) === undefined)
    cancelRun(state, run, sentence('removedElsewhere'), events, false);
}

/** Like `originsOf`, but it needs no search, and the job need not be stored any more. */
function homesOfJob(state: CellState, { extras, number }: StoredJob): readonly Origin[] {
  return extras?.homes ?? [ownOriginOf(state, number)];
}

/**
 * Yields at least the stored jobs whose first origin is in a range of one cell. They come by number,
 * because a member that has read a snapshot has `byOrigin` in another order.
 */
function* jobsFrom(
  { backlog, cellId, lineage }: CellState,
  cell: CellId,
  after: RunNumber,
  upTo: RunNumber,
): Generator<StoredJob> {
  if (backlog.byOrigin.has(cell)) return yield* backlog.jobs.from();
  if (cell !== cellId && lineage.former.every(({ id }) => id !== cell)) return;
  for (const job of backlog.jobs.from(({ number }) => number <= after)) {
    if (job.number > upTo) return;
    if (job.extras?.homes === undefined) yield job;
  }
}

/** Imports one stored job of the cell `source`, unless this cell has it or has had it. */
export function takeJob(
  state: CellState,
  source: CellId,
  sender: Sender,
  reader: EncodedReader,
  events: CellEvent[],
): Reply {
  const { backlog } = state;
  const sent = readOrigins(reader);
  const [id, trigger, template] = [reader.count(), reader.text(), reader.listOrNull()];
  const fields = readJob(new EncodedReader(reader.list(), 'stored job'));
  const requestKey = occasionKey(trigger, 'manual', fields.occasion);
  if (isGoneForGood(state, sender, sent)) return ok;
  const homes = withFreeId(state, sent, { requestKey, submittedAt: fields.at });
  const known = knownAs(state, homes, requestKey);
  if (supports(state.level, 'reclaimedAliases')) reclaimAlias(state, homes[0], known);
  if (known !== undefined) addAliases(state, known, homes);
  const isNews = known === undefined || isFurther(state, known, fields);
  if (!isNews || findTombstone(state, requestKey, homes)?.isConclusive) return ok;
  if (mutant(state.hooks, 'stored-job-not-merged')) return ok;
  if (backlogLoad(backlog) >= MERGED_LOAD_MAX)
    return refuse('LIMIT_EXCEEDED', 'too many jobs are waiting on both sides together');
  const number = lastNumber(state);
  const from = { cell: source, id };
  let lane = backlog.importedLane(from);
  if (lane === undefined) {
    if (template === null) return refuse('RUN_NOT_FOUND', 'the job must be sent with its template');
    const read = readTemplate(template);
    if (read.trigger !== trigger) throw damaged('a job has the template of another trigger');
    lane = new Lane(number, read, true, from);
  }
  const shifted = shiftedJob(state, sender, lane, fields);
  if (known !== undefined) return takePostponement(state, newJob(known, lane, shifted), events);
  const extras = { ...shifted.extras, homes: freeOrigins(state, homes) };
  const job = newJob(number, lane, { ...shifted, extras });
  addImported(state, job);
  state.established = true;
  events.push({ type: 'jobStored', run: number, runId: publicIdOf(state, number), at: job.at });
  if (needsRun(state, job)) promoteRequest(state, requestKey, events);
  else debounce(state, job, events);
  return ok;
}

/** Converts the log times of an imported job to this cell's clock. */
function shiftedJob(state: CellState, sender: Sender, lane: Lane, job: JobFields): JobFields {
  const here = (time: number): number => shiftedTime(time, state.now - sender.now);
  const [at, kept] = [here(job.at), job.extras?.postponement];
  if (kept === undefined) return { ...job, at, dueAt: lane.template.isTimed ? job.dueAt : at };
  const postponement = {
    ...kept,
    storedAt: state.appliedIndex,
    runStartedAt: here(kept.runStartedAt),
    notBefore: here(kept.notBefore),
    claimedAt: here(kept.claimedAt),
    endedAt: here(kept.endedAt),
  };
  return { ...job, at, dueAt: here(job.dueAt), extras: { ...job.extras, postponement } };
}

function addImported(state: CellState, job: StoredJob): void {
  const { backlog } = state;
  if (!backlog.lanes.has(job.lane.id)) backlog.addLane(job.lane);
  backlog.add(job, state.appliedIndex);
  if (job.lane.template.isPostponed) raiseFences(state, runOfJob(state, job));
}

/** Whether the source has postponed an unfinished job of this cell, in an execution unknown here. */
function isFurther(state: CellState, number: RunNumber, { extras }: JobFields): boolean {
  if (extras?.postponement === undefined || mutant(state.hooks, 'postponement-not-merged'))
    return false;
  const [job, run] = [state.backlog.get(number), state.runs.get(number)];
  if (job === undefined) return run !== undefined && isWanted(run);
  return job.extras?.postponement?.fence !== extras.postponement.fence;
}

/** Gives this cell's run or record of a job the later time and the higher attempt of the two sides. */
function takePostponement(state: CellState, theirs: StoredJob, events: CellEvent[]): Reply {
  const { backlog, runs, appliedIndex } = state;
  const own = backlog.get(theirs.number);
  if (own === undefined) {
    const [task, other] = [runs.get(theirs.number)!.modules[0]!, runOfJob(state, theirs)];
    if (isFinal(task.phase)) return ok;
    raiseFences(state, other);
    takeAttempts(state, task, other.modules[0]!, false, events);
    mergeHistory(state, task, other.modules[0]!);
    if (task.phase === 'ready') events.push(moduleEvent(state, task));
    return ok;
  }
  const isOwnLater = own.lane.template.isPostponed === true && own.dueAt > theirs.dueAt;
  const later = isOwnLater ? own : theirs;
  const failures = Math.max(...[own, theirs].map((one) => one.extras?.postponement?.failures ?? 0));
  const postponement = { ...later.extras!.postponement!, failures, storedAt: appliedIndex };
  backlog.delete(own, appliedIndex);
  const extras = { ...own.extras, postponement };
  addImported(state, newJob(own.number, later.lane, { ...later, at: own.at, extras }));
  return ok;
}

/** Gives a job the IDs that it has in the source, whether it is a record or a run here. */
function addAliases(state: CellState, number: RunNumber, homes: readonly Origin[]): void {
  const job = state.backlog.get(number);
  const all = withOrigins(state, number, freeOrigins(state, homes, number));
  if (all.length === originsOf(state, number).length) return;
  if (job !== undefined) state.backlog.setHomes(job, all);
  else if (state.runs.has(number)) setOrigins(state, number, all);
}

/** Whether a job has a duplicate whose outcome could be forgotten before the job's turn. */
function needsRun(state: CellState, job: StoredJob): boolean {
  const key = requestKeyOf(job);
  // The order of debounced jobs depends on the first acceptance among their duplicates.
  if (job.extras?.debounce !== undefined && state.backlog.withKey(key).length > 1) return true;
  if (runsOfKey(state, key).length === 0 && findTombstone(state, key) === undefined) return false;
  const run = runOfJob(state, job);
  return duplicatesOf(state, run).length > 0 || hasRemovedDuplicate(state, run);
}

/** Lets the newest stored job with an imported job's `debounce` key replace the others. */
function debounce(state: CellState, job: StoredJob, events: CellEvent[]): void {
  const digest = job.extras?.debounce;
  if (digest === undefined) return;
  const jobs = state.backlog.withDigest('debounce', digest).sort((a, b) => a.at - b.at);
  const newest = jobs.pop()!;
  const { cell, number } = originOf(state, newest.number);
  const reason = sentence('debounced', { run: shortIdOf(cell, number) });
  for (const older of jobs)
    if (isStillDelayed(state, older, newest.time)) replaceStored(state, older, reason, events);
}
