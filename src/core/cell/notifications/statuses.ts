/**
 * The outbox of commit statuses. A forge shows only the latest status, so each commit and context has
 * one row, which a newer status replaces. The row outlasts its delivery, so that neither an older run
 * nor a merge can bring back an older status. The receiver's ID is that of the trigger.
 */
import {
  COMMIT_STATUSES_MAX,
  EARLIER_REQUESTS_MAX,
  gitLabRefOf,
  isPending,
  STATUS_CHECKS_MS,
  statusStates,
  type CommitStatus,
} from '../../../records/automation/commit-status.ts';
import type { Forge, RepositorySettings } from '../../../records/automation/repository.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { Hasher } from '../../lib/hash.ts';
import { resultOf } from '../occasions/results.ts';
import { triggerRow, triggerValueOf } from '../occasions/rows.ts';
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied } from '../spec/reply.ts';
import { clip } from '../state/mutate.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { copiesAt, storeCombined } from '../tables/combined.ts';
import { countDrop, countFailure, parseKey, recordProblem, type Problem } from './outbox.ts';
import { displayAddress } from './receivers.ts';
import { erase, read } from './rows.ts';

type RunStatus = NonNullable<CommitStatus['displaced']>;

/** A side of a partition that could not fetch a commit must not outrank the side that ran it. */
const ROLE_RANKS = { approval: 0, problem: 1, pipeline: 2 } as const;

export function statusAt(state: CellState, key: string): CommitStatus | undefined {
  return copiesAt(state, 'commitStatuses', key)[0];
}

/** Returns the key for the command `notified`. It no longer matches once the row has changed. */
export function deliveryKey(state: CellState, key: string): string {
  return `${key} ${state.tables.commitStatuses.rows.get(key)![0]!.versions[0].id}`;
}

/** Returns the settings of a trigger if it exists and sends statuses. */
export function statusSettings(
  state: CellState,
  name: string,
  id: string,
): (RepositorySettings & { readonly forge: Forge; readonly version: string }) | undefined {
  const version = triggerRow(state, name, id)?.versions[0];
  const settings = version && triggerValueOf(version).on.repository;
  if (settings?.forge === undefined || settings.tokenSecret === '') return undefined;
  return { ...settings, forge: settings.forge, version: version!.id };
}

/** Returns the key of the status that a run reports to, if there is one. */
function keyOf(state: CellState, { spec: { occasion, trigger } }: RunRecord): string | undefined {
  if (occasion?.build === undefined || trigger === undefined) return undefined;
  const { event, revision, hasOwnParams } = occasion.build;
  const settings = statusSettings(state, trigger.name, occasion.trigger);
  if (settings === undefined || revision.commit === '' || hasOwnParams === true) return undefined;
  const ref = settings.forge.kind === 'gitlab' ? gitLabRefOf(revision) : '';
  return `${occasion.trigger} ${new Hasher().text(revision.commit).text(event).text(ref).hex()}`;
}

function requestOf({ requestKey }: RunRecord): string {
  return new Hasher().text(requestKey).hex().slice(0, 16);
}

function owe(state: CellState, key: string, status: Omit<CommitStatus, 'rounds' | 'at'>): void {
  storeCombined(state, 'commitStatuses', key, { ...status, rounds: 0, at: state.now });
}

/** Makes a new run the one that decides the status of its commit. */
export function owePendingStatus(state: CellState, run: RunRecord): void {
  const key = keyOf(state, run);
  if (key === undefined) return;
  const { event, revision, role } = run.spec.occasion!.build!;
  const isApproval = role === 'approval';
  const before = statusAt(state, key);
  // A stranger can propose any commit, and must not take away its result.
  if (isApproval && before !== undefined && before.role !== 'approval') return;
  const displaced = before && displacedBy(revision.ref, before);
  owe(state, key, {
    trigger: run.spec.trigger!.name,
    event,
    revision,
    request: requestOf(run),
    earlier: before ? [...before.earlier, before.request].slice(-EARLIER_REQUESTS_MAX) : [],
    ...(displaced && { displaced }),
    role,
    submittedAt: run.submittedAt,
    runId: run.runId,
    shortId: run.shortId,
    state: isApproval ? 'waiting' : 'running',
    reason: '',
  });
  while (state.tables.commitStatuses.rows.size > COMMIT_STATUSES_MAX) evict(state);
}

function displacedBy(ref: string, before: CommitStatus): RunStatus | undefined {
  const { revision, request, role, runId, shortId, state, reason } = before;
  if (revision.ref === ref || (isPending(state) && before.displaced)) return before.displaced;
  return { revision, request, role, runId, shortId, state, reason };
}

/** Records the result of a run and its duplicates. Calling it again matters only if that has changed. */
export function oweFinalStatus(state: CellState, run: RunRecord): void {
  const key = keyOf(state, run);
  const before = key === undefined ? undefined : statusAt(state, key);
  if (key === undefined || before === undefined) return;
  const { displaced, ...shown } = before;
  const hidden = displaced && withResult(state, displaced, run);
  if (hidden) storeCombined(state, 'commitStatuses', key, { ...before, displaced: hidden });
  const ended = withResult(state, before, run);
  if (ended === undefined) return;
  // A new branch starts at a commit of another, and its first run is often replaced.
  const isVoid = ended.state === 'cancelled' || ended.state === 'replaced';
  owe(state, key, isVoid && displaced ? { ...shown, ...displaced } : ended);
}

/** Returns undefined unless the status belongs to this run, and its result is new. */
function withResult<T extends RunStatus>(
  state: CellState,
  status: T,
  run: RunRecord,
): T | undefined {
  if (status.request !== requestOf(run)) return undefined;
  const runs = [run, ...runsOfKey(state, run.requestKey)];
  const result = resultOf(runs);
  const next = result === 'succeeded' && status.role === 'approval' ? 'approved' : result;
  if (next === undefined || next === status.state) return undefined;
  const { runId, shortId, spec, reason } = runs.find(({ phase }) => phase === result) ?? run;
  const why = next === 'failed' ? spec.occasion?.build?.problem.split('\n')[0] || reason : '';
  return {
    ...status,
    runId,
    shortId,
    state: next,
    reason: clip(why, NOTIFICATION_TEXT_LENGTH_MAX),
  };
}

function oldest(
  state: CellState,
  test: (status: CommitStatus, key: string) => boolean,
): string | undefined {
  for (const key of state.tables.commitStatuses.rows.keys())
    if (test(statusAt(state, key)!, key)) return key;
  return undefined;
}

function evict(state: CellState): void {
  const spare =
    oldest(state, (one) => one.rounds > 0 && !['waiting', 'running'].includes(one.state)) ??
    oldest(state, (one) => one.role === 'approval');
  const key = spare ?? oldest(state, () => true)!;
  if (spare === undefined) recordProblem(state, problemOf(state, key), countDrop);
  state.tables.commitStatuses.rows.delete(key);
}

function problemOf(state: CellState, key: string): Problem {
  const { receiver } = parseKey(key);
  const { trigger } = statusAt(state, key)!;
  const display = displayAddress(statusSettings(state, trigger, receiver)?.forge.api ?? '');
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
  if (command.key !== deliveryKey(state, key)) return applied;
  const isDelivered = command.result === 'delivered';
  const rounds = (isDelivered ? status.rounds : STATUS_CHECKS_MS.length) + 1;
  if (command.result !== 'retrying')
    storeCombined(state, 'commitStatuses', key, { ...status, rounds, at: state.now });
  if (!isDelivered) recordProblem(state, problemOf(state, key), countFailure(command));
  const problem = read(state, 'undelivered', receiver);
  // The check of an old status says nothing about a newer one that was refused.
  if (!isDelivered || problem === undefined || (problem.isFinal && status.rounds > 0))
    return applied;
  if (oldest(state, (one, at) => one.rounds === 0 && at.startsWith(receiver)) === undefined)
    erase(state, 'undelivered', receiver);
  return applied;
}

/** Combines the copies that a merge has left, and forgets the triggers that send no statuses. */
export function settleStatuses(state: CellState): void {
  const { commitStatuses, undelivered } = state.tables;
  for (const key of commitStatuses.rows.keys()) {
    const copies = copiesAt(state, 'commitStatuses', key);
    if (statusSettings(state, copies[0]!.trigger, parseKey(key).receiver) === undefined)
      commitStatuses.rows.delete(key);
    // Either cell may have written to the forge last, so the winner is owed again.
    else if (copies.length > 1) owe(state, key, copies.reduce(newer));
  }
  for (const id of undelivered.rows.keys()) {
    const { trigger } = read(state, 'undelivered', id)!;
    if (trigger !== undefined && statusSettings(state, trigger, id) === undefined)
      erase(state, 'undelivered', id);
  }
}

/** Clocks decide only between runs that did not know of each other. */
function newer(a: CommitStatus, b: CommitStatus): CommitStatus {
  const lead =
    a.request === b.request
      ? statusStates.indexOf(a.state) - statusStates.indexOf(b.state)
      : Number(a.earlier.includes(b.request)) - Number(b.earlier.includes(a.request)) ||
        ROLE_RANKS[a.role] - ROLE_RANKS[b.role] ||
        a.submittedAt - b.submittedAt;
  return lead >= 0 ? a : b;
}

/** Returns the log time from which a status must be sent or checked, or Infinity. */
export function statusDueAt({ rounds, state, at }: CommitStatus): number {
  if (rounds === 0) return 0;
  return isPending(state) ? Infinity : at + (STATUS_CHECKS_MS[rounds - 1] ?? Infinity);
}
