/** The log command `trigger`, which adds, edits, pauses, resumes or removes a trigger. */
import { FILE_TRIGGERS_MAX } from '../../../records/automation/files.ts';
import { TRIGGERS_MAX } from '../../../records/automation/trigger-limits.ts';
import type { TriggerValue } from '../../../records/automation/trigger.ts';
import { tables } from '../../../records/tables.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { settleStatuses } from '../../notifications/core/statuses.ts';
import { putRow, writeOf } from '../../../core/cell/rules/table-rows.ts';
import { describeLimit, isWithheld, secretLimitedTo } from '../../../core/cell/secrets/limits.ts';
import { specSecretsProblem } from '../../../core/cell/secrets/lookup.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, refuse, type Applied, type Reply } from '../../../core/cell/spec/reply.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { deleteRows, type Row, type RowWrite } from '../../../core/cell/tables/table.ts';
import { decodeValue, encodeValue } from '../../../core/cell/tables/values.ts';
import { closeAlerts } from './alerts.ts';
import { cancelApprovals } from './approvals.ts';
import { secretsOfSettings } from './outline.ts';
import { repositoryStateOf, settleRepositories } from '../../repositories/core/build-queue.ts';
import { repositoryOf } from '../../repositories/core/known-refs.ts';
import { isStandIn } from './occasions/stand-ins.ts';
import { dismiss } from './marks.ts';
import { advance, settleProgress } from './progress.ts';
import { isTriggerPaused, triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { updateJob } from '../../../core/cell/job-code/update.ts';
import { updateStoredJobs } from './waiting.ts';
import { liveRunsWith } from '../../../core/cell/state/accessors.ts';
import { nextWaiting, servesMoreJobs, waitingProblem } from './waiting.ts';
import { fileTriggers } from './watchers.ts';
import { endPauses, withdrawFrom } from './withdrawals.ts';
import { releaseDeliveries } from './kept-deliveries.ts';
import { unfinishedRunsOf } from '../../../core/cell/state/trigger-runs.ts';

type Write = CommandOf<'trigger'>;

export function writeTrigger(state: CellState, command: Write): Applied {
  const followed = (): string[] =>
    (state.tables.triggers.rows.get(command.name) ?? []).filter(repositoryOf).map(({ id }) => id);
  const before = followed();
  const reply = perform(state, command);
  if (reply === ok) {
    state.sharedRevision = state.appliedIndex;
    state.established = true;
    settleStatuses(state);
  }
  const ended = before.filter((id) => !followed().includes(id));
  const events = ended.flatMap((id) => cancelApprovals(state, id, 'repositoryUnfollowed'));
  if (command.action === 'resume' || command.action === 'remove')
    releaseDeliveries(state, unfinishedRunsOf(state, command.row), events);
  return { reply, events };
}

function perform(state: CellState, command: Write): Reply {
  const { action, name, row: id, value, wall } = command;
  const secret = command.isAdmin === true ? undefined : secretLimitedTo(state, name);
  // The reply is stored with its write ID, so 0.7.0 and this version must word it alike.
  if (secret !== undefined)
    return refuse(
      'UNAUTHORISED',
      `only an admin may change trigger ${name}, because the secret ${secret} is limited to it; a node older than 0.3.0 cannot make this change, even for an admin`,
    );
  if (action === 'put') return put(state, command);
  if (triggerRow(state, name, id) === undefined)
    return action === 'remove' ? ok : refuse('REQUEST_INVALID', `trigger ${name} was removed`);
  const { triggers, triggerPauses } = state.tables;
  switch (action) {
    case 'pause': {
      if (decodeValue('triggerPauses', value) === undefined)
        return refuse('REQUEST_INVALID', 'the pause is not valid');
      const pause = { table: '', key: id, row: '', value, write: writeOf(state, command) };
      const reply = putRow(triggerPauses, tables.triggerPauses, pause, state.now);
      const row = triggerPauses.rows.get(id)?.[0];
      if (row !== undefined) withdrawFrom(state, id, wall, 'pause', row.id);
      if (row !== undefined) closeAlerts(state, id, wall);
      return reply;
    }
    case 'resume':
      if (isTriggerPaused(state, id)) {
        advance(state, id, wall, wall);
        dismiss(state, id, wall);
      }
      deleteRows(triggerPauses, id);
      endPauses(state, id, wall);
      return ok;
    case 'remove':
      // The jobs outlive their trigger, and could not get its code later.
      for (const run of liveRunsWith(state, `trigger ${id}`)) updateJob(state, run);
      updateStoredJobs(state, id);
      deleteRows(triggers, name, id);
      withdrawFrom(state, id, wall, 'removal', String(wall));
      if (mutant(state.hooks, 'removed-trigger-returns')) triggers.tombstones.clear();
      settleProgress(state);
      return ok;
  }
}

function put(state: CellState, command: Write): Reply {
  const { name, row: id, value: text, wall, expectedVersion } = command;
  const value = decodeValue('triggers', text);
  const spec = value && decodeStoredRun(value.spec);
  if (value === undefined || spec === undefined || name === '' || !name.isWellFormed())
    return refuse('REQUEST_INVALID', 'the trigger is not valid');
  const problem = specProblem(spec);
  if (problem !== undefined) return refuse(problem.code, problem.message);
  if (spec.git?.event !== undefined)
    return refuse(
      'REQUEST_INVALID',
      'a trigger cannot be made from the run of a followed repository; register the file with `skein trigger add FILE`',
    );
  const unusable = triggerSecretsProblem(state, name, value, spec);
  if (unusable !== undefined) return refuse('SECRET_UNAVAILABLE', unusable);
  const table = state.tables.triggers;
  const named = () => (table.rows.get(name) ?? []).filter((row) => id === '' || row.id === id);
  const [before, another] = named();
  const old = before && triggerValueOf(before.versions[0]);
  const isUnchanged =
    old !== undefined &&
    another === undefined &&
    isSameTrigger(old, value) &&
    !servesMoreJobs(value, spec, old);
  // A stale write is accepted if its value is already stored, because the client may have sent it
  // again with a new write ID.
  if (!isExpected(named(), expectedVersion) && !mutant(state.hooks, 'stale-edit-accepted'))
    return isUnchanged ? ok : refuse('TRIGGER_CHANGED', staleMessage(command, old));
  if (!table.rows.has(name) && table.rows.size >= TRIGGERS_MAX)
    return refuse(
      'LIMIT_EXCEEDED',
      `the cluster has reached its limit of ${TRIGGERS_MAX} triggers`,
    );
  if (another !== undefined) {
    const ids = named().map((row) => row.id);
    return refuse(
      'REQUEST_INVALID',
      `several triggers are named ${name} since a merge; remove all but one of ${ids.join(', ')}`,
    );
  }
  // Adding the same trigger again is not a write, so it cannot conflict with a real edit.
  // An admin who adds it again vouches for it, though.
  const isAdopted = value.byAdmin === true && old?.byAdmin !== true;
  if (isUnchanged && !isAdopted && before!.versions.length === 1) return ok;
  if (value.on.files && !old?.on.files && fileTriggers(state).length >= FILE_TRIGGERS_MAX)
    return refuse('LIMIT_EXCEEDED', `a cluster can have ${FILE_TRIGGERS_MAX} file triggers`);
  const misfit = repositoryProblem(state, value, spec, before);
  if (misfit !== undefined) return refuse('REQUEST_INVALID', `trigger ${name} ${misfit}`);
  const unfit = value.waiting && waitingProblem(state, spec, before);
  if (unfit !== undefined) return refuse('REQUEST_INVALID', unfit);
  const given = { key: name, row: id, value: text, write: writeOf(state, command) };
  const row = withWaiting(given, value, nextWaiting(value, spec, before));
  const reply = putRow(table, tables.triggers, row, state.now);
  const [after] = named();
  if (reply !== ok || after === undefined) return reply;
  if (old?.on.repository !== undefined) settleRepositories(state);
  // A new schedule starts now. An unchanged one keeps the times that are still due.
  const isNew = JSON.stringify(old?.on.schedule) !== JSON.stringify(value.on.schedule);
  if (isNew && !(old && mutant(state.hooks, 'edit-fires-the-past')))
    advance(state, after.id, wall, wall);
  if (isNew && old !== undefined) withdrawFrom(state, after.id, wall, 'edit');
  // A new `expect` counts from now, because earlier successes may not have been recorded.
  if (value.on.expectMs !== undefined && old?.on.expectMs === undefined)
    dismiss(state, after.id, wall);
  return ok;
}

/** A resent write may inherit another version on each side of a partition, and a merge must see both. */
function withWaiting(
  row: RowWrite,
  value: TriggerValue,
  waiting: TriggerValue['waiting'],
): RowWrite {
  const { waiting: asked, ...rest } = value;
  if ((asked ?? waiting) === undefined) return row;
  return {
    ...row,
    value: encodeValue('triggers', { ...rest, ...(waiting && { waiting }) }),
    write: `${row.write} ${waiting?.edit ?? ''} ${waiting?.replaced?.id ?? ''}`,
  };
}

function repositoryProblem(
  state: CellState,
  { on }: TriggerValue,
  spec: RunSpec,
  before: Row | undefined,
): string | undefined {
  if (on.repository !== undefined)
    return (on.webhook ?? on.files ?? on.jobs) !== undefined || !isStandIn(spec)
      ? 'follows a repository, so it cannot have a stored pipeline, `webhook`, `files` or `jobs`'
      : undefined;
  // A stand-in must never be stored without `repository`.
  if (isStandIn(spec))
    return 'has no pipeline of its own; change it with `skein trigger add --repo`';
  return before && repositoryOf(before) && repositoryStateOf(state, before).queue.length > 0
    ? 'has commits that wait to be built; wait for them, or remove the trigger first'
    : undefined;
}

function triggerSecretsProblem(
  state: CellState,
  name: string,
  { byAdmin, on, sourceSecret }: TriggerValue,
  spec: RunSpec,
): string | undefined {
  const trusted = byAdmin === true ? name : undefined;
  for (const secret of [...secretsOfSettings(on), sourceSecret])
    if (secret !== undefined && isWithheld(state, secret, trusted))
      return describeLimit(state, secret);
  return specSecretsProblem(state, spec, trusted);
}

function isExpected(rows: readonly Row[], version: string | undefined): boolean {
  if (version === undefined) return true;
  return version === '' ? rows.length === 0 : rows.some((row) => row.versions[0].id === version);
}

function staleMessage({ name, expectedVersion }: Write, current: TriggerValue | undefined): string {
  if (expectedVersion === '') return `trigger ${name} already exists`;
  if (current === undefined) return `trigger ${name} was removed in the meantime`;
  return `trigger ${name} was changed${current.by && ` by ${current.by}`} in the meantime`;
}

/** Whether two values differ at most in who wrote them, from which file, and in `waiting`. */
function isSameTrigger(a: TriggerValue, b: TriggerValue): boolean {
  const [one, other] = [a, b].map(({ waiting: _waiting, project: _project, ...value }) =>
    encodeValue('triggers', { ...value, by: '', path: '', byAdmin: false }),
  );
  return one === other;
}
