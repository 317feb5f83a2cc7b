/**
 * The outbox of commit statuses. A forge shows only the latest status, so each commit and context has
 * one row, which a newer status replaces. The row outlasts its delivery, so that neither an older run
 * nor a merge can bring back an older status. The receiver's ID is that of the trigger.
 * The decisions are in the files `status-*.ts`. This file gathers their facts and applies them.
 */
import type { QueuedBuild } from '../../../records/automation/build-queue.ts';
import {
  COMMIT_STATUSES_MAX,
  EARLIER_REQUESTS_MAX,
  gitLabRefOf,
  isPending,
  OTHER_REFS_MAX,
  STATUS_CHECKS_MS,
  statusStates,
  type CommitStatus,
  type StatusState,
} from '../../../records/automation/commit-status.ts';
import type { Build } from '../../../records/automation/repository.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { isFired, isOnHold } from '../../../core/cell/state/trigger-runs.ts';
import { resultOf } from '../../triggers/core/occasions/results.ts';
import { triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { trustedName } from '../../../core/cell/secrets/trust.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { runsOfKey } from '../../../core/cell/state/requests/duplicates.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';
import { countDrop, countFailure, parseKey, recordProblem, type Problem } from './outbox.ts';
import { displayAddress } from './receivers.ts';
import { erase, read } from './rows.ts';
import { decideMerge, type Lead } from './status-after-merge.ts';
import { decideNewRun } from './status-of-new-run.ts';
import { decideResult } from './status-of-result.ts';
import { byPrecedence, precedenceOf } from './status-precedence.ts';
import { decideDeliveryProblem } from './status-problem.ts';
import { decideAttempt } from './status-retry.ts';

export type RunStatus = CommitStatus['others'][number];
type Context = Pick<CommitStatus, 'trigger' | 'event' | 'target'>;

/** The roles of runs and a filter's pass, in the order of how far their commit got. */
const STAGES = ['approval', 'problem', 'filtered', 'pipeline'] as const;

/** The value of `rounds` while a status is owed. */
const NO_ROUNDS = 0;
/** The value of `rounds` after the delivery and all checks, when nothing is due any more. */
const ALL_ROUNDS = 1 + STATUS_CHECKS_MS.length;

const REQUEST_DIGEST_LENGTH = 16;

export function statusAt(state: CellState, key: string): CommitStatus | undefined {
  return copiesAt(state, 'commitStatuses', key)[0];
}

/** Returns the key for the command `notified`. It no longer matches once the row has changed. */
export function deliveryKey(state: CellState, key: string): string {
  return `${key} ${state.tables.commitStatuses.rows.get(key)![0]!.versions[0].id}`;
}

/** Returns where a trigger sends its statuses, if it exists and sends any. */
function statusTarget(
  state: CellState,
  name: string,
  id: string,
): CommitStatus['target'] | undefined {
  const row = triggerRow(state, name, id);
  const settings = row && triggerValueOf(row.versions[0]).on.repository;
  if (settings?.forge === undefined || settings.tokenSecret === '') return undefined;
  const { forge, tokenSecret, webUrl = '' } = settings;
  return { forge, tokenSecret, webUrl, isTrusted: trustedName(state, name, row!) !== undefined };
}

function statusKey(
  trigger: string,
  { event, revision }: Pick<Build, 'event' | 'revision'>,
  isGitLab: boolean,
): string {
  const ref = isGitLab ? gitLabRefOf(revision) : '';
  return `${trigger} ${new Hasher().text(revision.commit).text(event).text(ref).hex()}`;
}

export function requestDigest({ requestKey }: Pick<RunRecord, 'requestKey'>): string {
  return new Hasher().text(requestKey).hex().slice(0, REQUEST_DIGEST_LENGTH);
}

/** Returns the latest run of each ref, starting with the one that is shown. */
function runsIn(status: CommitStatus): RunStatus[] {
  const { revision, request, role, runId, shortId, state, reason, submittedAt, earlier } = status;
  return [
    { revision, request, role, runId, shortId, state, reason, submittedAt, earlier },
    ...status.others,
  ];
}

function isOwed({ rounds }: CommitStatus): boolean {
  return rounds === NO_ROUNDS;
}

/** @param sent The row as it was. If the new one shows the same, it is not owed again. */
function storeStatus(
  state: CellState,
  key: string,
  { trigger, event, target }: Context,
  runs: readonly RunStatus[],
  sent?: CommitStatus,
): void {
  const isFollowed = statusTarget(state, trigger, parseKey(key).receiver) !== undefined;
  const isRanked = !mutant(state.hooks, 'newest-ref-sets-status');
  const ranked = runs
    .map((run) =>
      isFollowed || run.state !== 'approved' ? run : skipped(run, sentence('repositoryUnfollowed')),
    )
    .sort((a, b) => (isRanked && byPrecedence(a, b)) || b.submittedAt - a.submittedAt);
  const shown = ranked[0]!;
  const hasNewWait = shown.state === 'running' && sent?.reason !== shown.reason;
  const isSame = sent?.runId === shown.runId && sent.state === shown.state && !hasNewWait;
  const { rounds, at } = isSame ? sent : { rounds: NO_ROUNDS, at: state.now };
  const others = ranked.slice(1, 1 + OTHER_REFS_MAX);
  storeCombined(state, 'commitStatuses', key, {
    trigger,
    event,
    target,
    ...shown,
    others,
    rounds,
    at,
  });
}

function skipped(approval: RunStatus, reason: string): RunStatus {
  return { ...approval, state: 'skipped', reason: clip(reason, NOTIFICATION_TEXT_LENGTH_MAX) };
}

function pendingOf(run: RunRecord): RunStatus {
  const { submittedAt, runId, shortId, spec } = run;
  const { revision, role } = spec.occasion!.build!;
  const state = role === 'approval' ? 'waiting' : 'running';
  return {
    revision,
    request: requestDigest(run),
    role,
    runId,
    shortId,
    state,
    reason: '',
    submittedAt,
    earlier: [],
  };
}

/**
 * Makes a new run the one that speaks for its ref.
 * @param wasHeld Whether a restore has held it until now. A duplicate or a newer run goes first.
 */
export function owePendingStatus(state: CellState, run: RunRecord, wasHeld = false): void {
  const { occasion, trigger } = run.spec;
  if (occasion?.build === undefined || trigger === undefined) return;
  const { build } = occasion;
  const slot = slotOf(state, { name: trigger.name, trigger: occasion.trigger, build });
  if (slot === undefined) return;
  const { before } = slot;
  const hasOtherBase =
    before !== undefined && before.revision.pullRequest?.base !== build.revision.pullRequest?.base;
  // A rerun repeats the checks for a base that the pull request has left.
  if (hasOtherBase && !isFired(run)) return;
  const outcome = decideNewRun({
    role: build.role,
    previousRole: before?.role ?? 'none',
    isPreviousVoid: hasOtherBase || before?.runId === '',
    wasHeld,
    isOlder: before !== undefined && run.submittedAt < before.submittedAt,
    hasReported: () => requestsOf(before!).includes(requestDigest(run)),
  });
  if (outcome !== 'keepPrevious') slot.put(pendingOf(run));
}

export interface BuildOfTrigger {
  readonly name: string;
  /** The ID of the trigger. */
  readonly trigger: string;
  readonly build: Pick<Build, 'event' | 'revision' | 'hasOwnParams'>;
}

/** The place of one ref in the status of a commit. */
interface Slot {
  /** What the commit shows, which may come from another ref. */
  readonly shown: RunStatus | undefined;
  readonly before: RunStatus | undefined;
  put(status: Omit<RunStatus, 'earlier'>): void;
}

/** Returns where a build's status goes, or undefined if it gets none. */
export function slotOf(
  state: CellState,
  { name, trigger, build }: BuildOfTrigger,
): Slot | undefined {
  const { event, revision, hasOwnParams } = build;
  const target = statusTarget(state, name, trigger);
  if (target === undefined || revision.commit === '' || hasOwnParams === true) return undefined;
  const key = statusKey(trigger, build, target.forge.kind === 'gitlab');
  const row = statusAt(state, key);
  const runs = row ? runsIn(row) : [];
  const before = runs.find((one) => one.revision.ref === revision.ref);
  const put: Slot['put'] = (status) => {
    const earlier = before ? requestsOf(before).slice(-EARLIER_REQUESTS_MAX) : [];
    const others = runs.filter((one) => one !== before);
    const context = { trigger: name, event, target };
    storeStatus(state, key, context, [{ ...status, earlier }, ...others], row);
    dropStatusesOfRemoved(state, name, key);
    while (state.tables.commitStatuses.rows.size > COMMIT_STATUSES_MAX) evict(state);
  };
  return { shown: runs[0], before, put };
}

/** Returns the status that a run or its duplicate has set, unless a newer run has replaced it. */
export function statusOfRun(state: CellState, run: RunRecord): RunStatus | undefined {
  const { trigger = '', build } = run.spec.occasion ?? {};
  if (build === undefined) return undefined;
  const request = requestDigest(run);
  return possibleKeys(trigger, build)
    .flatMap((key) => statusAt(state, key) ?? [])
    .flatMap(runsIn)
    .find((one) => one.request === request);
}

/** Returns the keys for all kinds of forge, because the trigger may be gone or edited. */
function possibleKeys(trigger: string, build: Pick<Build, 'event' | 'revision'>): string[] {
  return [statusKey(trigger, build, false), statusKey(trigger, build, true)];
}

/** Returns the requests whose runs have set the status for one ref, oldest first. */
export function requestsOf({ earlier, request }: RunStatus): string[] {
  return [...earlier, request];
}

/** A removed trigger of this name would overwrite the status of `key` on the forge. */
function dropStatusesOfRemoved(state: CellState, name: string, key: string): void {
  const { rows } = state.tables.commitStatuses;
  const { id } = parseKey(key);
  for (const other of rows.keys())
    if (
      other.endsWith(id) &&
      statusAt(state, other)!.trigger === name &&
      triggerRow(state, name, parseKey(other).receiver) === undefined
    )
      rows.delete(other);
}

/** Changes the runs of a commit. */
export function updateRuns(
  state: CellState,
  trigger: string,
  build: Pick<Build, 'event' | 'revision'>,
  change: (runs: RunStatus[]) => RunStatus[],
): void {
  for (const key of possibleKeys(trigger, build)) {
    const row = statusAt(state, key);
    if (row !== undefined) storeStatus(state, key, row, change(runsIn(row)), row);
  }
}

/** Records the result of a run and its duplicates. Calling it again matters only if that has changed. */
export function oweFinalStatus(state: CellState, run: RunRecord): void {
  const { trigger = '', build } = run.spec.occasion ?? {};
  if (build === undefined || build.hasOwnParams === true) return;
  updateRuns(state, trigger, build, (runs) => [
    ...runs.map((one) => withResult(state, one, run)),
    ...(runs.length > OTHER_REFS_MAX ? runsLeftOut(state, trigger, build, runs) : []),
  ]);
}

/**
 * Returns the latest run of each ref that a full row has no space for. A release of many packages
 * can put dozens of tags on one commit.
 */
function runsLeftOut(
  state: CellState,
  trigger: string,
  { event, revision }: Build,
  kept: readonly RunStatus[],
): RunStatus[] {
  const latest = new Map<string, RunRecord>();
  for (const run of state.runs.values()) {
    const { trigger: owner, build } = run.spec.occasion ?? {};
    if (owner !== trigger || build?.event !== event) continue;
    const { commit, ref } = build.revision;
    if (commit !== revision.commit || build.role === 'approval') continue;
    if (build.hasOwnParams === true || isOnHold(state, run)) continue;
    if (run.submittedAt >= (latest.get(ref)?.submittedAt ?? 0)) latest.set(ref, run);
  }
  for (const one of kept) latest.delete(one.revision.ref);
  return Array.from(latest.values(), (run) => withResult(state, pendingOf(run), run));
}

/** Ends the pending status of an approved commit that gets no run. */
export function oweSkippedStatus(
  state: CellState,
  trigger: string,
  entry: QueuedBuild,
  reason: string,
): void {
  // The entry's occasion has the digest of the approval's request key.
  updateRuns(state, trigger, entry, (runs) =>
    runs.map((one) => (entry.occasion.includes(one.request) ? skipped(one, reason) : one)),
  );
}

/** Withdraws the status that a ref has given to a commit, if it no longer says anything about it. */
export function withdrawStatus(
  state: CellState,
  trigger: string,
  build: Pick<Build, 'event' | 'revision'>,
  reason: string,
  isOutdated: (status: Pick<RunStatus, 'revision' | 'role'>) => boolean,
): void {
  const { revision } = build;
  // As a successor with a request of its own, it wins a merge with the status that it withdraws.
  const withdrawn = (status: RunStatus): RunStatus => ({
    ...skipped(status, reason),
    revision,
    request: requestDigest({ requestKey: `${status.request} withdrawn` }),
    runId: '',
    shortId: '',
    earlier: requestsOf(status).slice(-EARLIER_REQUESTS_MAX),
  });
  updateRuns(state, trigger, build, (runs) =>
    runs.map((one) =>
      one.revision.ref === revision.ref && isOutdated(one) ? withdrawn(one) : one,
    ),
  );
}

/**
 * The sides of a partition may have run one scheduled time on different commits, or one commit for
 * different bases. Those runs are duplicates, but neither has tested what the other has.
 */
function speaksFor({ spec }: RunRecord, { revision }: RunStatus): boolean {
  const built = spec.occasion?.build?.revision;
  return (
    built?.commit === revision.commit && built.pullRequest?.base === revision.pullRequest?.base
  );
}

function withResult(state: CellState, status: RunStatus, run: RunRecord): RunStatus {
  if (status.request !== requestDigest(run) || status.state === 'skipped') return status;
  const duplicates = [run, ...runsOfKey(state, run.requestKey)];
  const runs = duplicates.filter((one) => speaksFor(one, status));
  if (runs.length === 0) return status;
  const hasGivenWay =
    runs.length < duplicates.length && runs.every(({ phase }) => isRunFinal(phase));
  const result = resultOf(runs) ?? (hasGivenWay ? 'replaced' : undefined);
  const unfinished =
    result === undefined ? runs.find(({ phase }) => !isRunFinal(phase)) : undefined;
  const outcome = decideResult({
    current: status.state,
    isApproval: status.role === 'approval',
    result: result ?? (unfinished === undefined ? 'none' : 'unfinished'),
  });
  const show = (next: StatusState): RunStatus => {
    const { runId, shortId, spec, reason } = runs.find(({ phase }) => phase === result) ?? runs[0]!;
    const why = next === 'failed' ? spec.occasion?.build?.problem.split('\n')[0] || reason : '';
    return {
      ...status,
      runId,
      shortId,
      state: next,
      reason: clip(why, NOTIFICATION_TEXT_LENGTH_MAX),
    };
  };
  switch (outcome) {
    case 'showResult':
      return show(result!);
    case 'showApproved':
      return show('approved');
    case 'waitAgain':
      return { ...pendingOf(unfinished!), earlier: status.earlier };
    case 'keep':
      return status;
  }
}

function oldestKey(
  state: CellState,
  test: (status: CommitStatus, key: string) => boolean,
): string | undefined {
  for (const key of state.tables.commitStatuses.rows.keys())
    if (test(statusAt(state, key)!, key)) return key;
  return undefined;
}

function evict(state: CellState): void {
  const spare =
    oldestKey(state, (one) => !isOwed(one) && !runsIn(one).some((run) => isPending(run.state))) ??
    oldestKey(state, (one) => one.role === 'approval');
  const key = spare ?? oldestKey(state, () => true)!;
  if (spare === undefined) recordProblem(state, problemOf(state, key), countDrop);
  state.tables.commitStatuses.rows.delete(key);
}

function problemOf(state: CellState, key: string): Problem {
  const { receiver } = parseKey(key);
  const { trigger, target } = statusAt(state, key)!;
  const display = displayAddress(target.forge.api);
  return { receiver, name: '', pipeline: '', display, trigger };
}

/** Applies the command `notified`. It returns undefined if that is not about a status. */
export function statusNotified(
  state: CellState,
  command: CommandOf<'notified'>,
): Applied | undefined {
  const { receiver, id } = parseKey(command.key);
  const key = `${receiver} ${id}`;
  const status = statusAt(state, key);
  if (status === undefined) return undefined;
  const applied = { reply: ok, events: [] };
  const outcome = decideAttempt({
    isCurrent: command.key === deliveryKey(state, key),
    isCheck: !isOwed(status),
    result: command.result,
  });
  const setRounds = (rounds: number): void =>
    storeCombined(state, 'commitStatuses', key, { ...status, rounds, at: state.now });
  switch (outcome) {
    case 'completeRound':
      setRounds(status.rounds + 1);
      break;
    case 'giveUp':
      setRounds(ALL_ROUNDS);
      break;
    case 'retry':
      break;
    case 'ignore':
      return applied;
  }
  updateDeliveryProblem(state, command, key, status);
  return applied;
}

/** @param sent The row as it was before the attempt was recorded. */
function updateDeliveryProblem(
  state: CellState,
  command: CommandOf<'notified'>,
  key: string,
  sent: CommitStatus,
): void {
  const { receiver } = parseKey(command.key);
  const outcome = decideDeliveryProblem({
    sendsStatuses: statusTarget(state, sent.trigger, receiver) !== undefined,
    isDelivered: command.result === 'delivered',
    isCheck: !isOwed(sent),
    recorded: () => {
      const problem = read(state, 'undelivered', receiver);
      if (problem === undefined) return 'none';
      return problem.isFinal ? 'final' : 'temporary';
    },
    owesMore: () =>
      oldestKey(state, (one, at) => isOwed(one) && at.startsWith(receiver)) !== undefined,
  });
  switch (outcome) {
    case 'record':
      return recordProblem(state, problemOf(state, key), countFailure(command));
    case 'clear':
      return erase(state, 'undelivered', receiver);
    case 'keep':
      return;
  }
}

/** Combines the copies that a merge has left, and follows the edits and removals of triggers. */
export function settleStatuses(state: CellState): void {
  const { commitStatuses, undelivered } = state.tables;
  let byRequest: Map<string, RunRecord> | undefined;
  // A cancel may have won over this failure, and a merge does not send an unchanged run again.
  const verified = (status: RunStatus): RunStatus => {
    if (status.state !== 'failed') return status;
    byRequest ??= new Map(Array.from(state.runs.values(), (run) => [requestDigest(run), run]));
    const run = byRequest.get(status.request);
    return run !== undefined && isRunFinal(run.phase) ? withResult(state, status, run) : status;
  };
  for (const key of commitStatuses.rows.keys()) {
    const copies = copiesAt(state, 'commitStatuses', key);
    const row = copies[0]!;
    const current = statusTarget(state, row.trigger, parseKey(key).receiver);
    const target = current ?? row.target;
    const isOrphan = current === undefined && row.role === 'approval';
    if (copies.length === 1 && !isOrphan && JSON.stringify(target) === JSON.stringify(row.target))
      continue;
    const refs = Map.groupBy(copies.flatMap(runsIn), ({ revision }) => revision.ref);
    const runs = Array.from(refs.values(), (ofRef) => verified(ofRef.reduce(keptByMerge)));
    // Either cell may have written to the forge last, so a combined status is owed again.
    storeStatus(state, key, { ...row, target }, runs, copies.length > 1 ? undefined : row);
  }
  for (const id of undelivered.rows.keys()) {
    const { trigger } = read(state, 'undelivered', id)!;
    if (trigger !== undefined && statusTarget(state, trigger, id) === undefined)
      erase(state, 'undelivered', id);
  }
}

/** Returns the one of two statuses for the same ref that a merge keeps. */
function keptByMerge(a: RunStatus, b: RunStatus): RunStatus {
  const winner = decideMerge({
    isSameRequest: a.request === b.request,
    byState: leadOf(statusStates.indexOf(a.state), statusStates.indexOf(b.state)),
    bySuccession: leadOf(a.earlier.includes(b.request), b.earlier.includes(a.request)),
    byRole: leadOf(progressRank(a, b), progressRank(b, a)),
    byClock: leadOf(a.submittedAt, b.submittedAt),
  });
  return winner === 'first' ? a : b;
}

/** A status without a run ranks lowest, unless it is a filter's pass for the same base as `other`. */
function progressRank(status: RunStatus, other: RunStatus): number {
  if (status.runId !== '') return STAGES.indexOf(status.role);
  const hasSameBase = status.revision.pullRequest?.base === other.revision.pullRequest?.base;
  return hasSameBase && precedenceOf(status) === 'filtered' ? STAGES.indexOf('filtered') : -1;
}

/** Returns which value is greater. True is greater than false. */
function leadOf<Value extends number | boolean>(first: Value, second: Value): Lead {
  if (first === second) return 'tie';
  return first > second ? 'first' : 'second';
}

/** Returns the log time from which a status must be sent or checked, or Infinity. */
export function statusDueAt({ rounds, at }: CommitStatus): number {
  if (rounds === NO_ROUNDS) return 0;
  return at + (STATUS_CHECKS_MS[rounds - 1] ?? Infinity);
}
