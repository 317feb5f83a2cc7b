/** Decides which notifications an event causes, and adds them to the outbox. */
import type { EventName, Occurrence } from '../../../records/automation/notifications.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { isForkBuild } from '../../../core/cell/secrets/builds.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { titleInLog } from '../../../core/cell/state/names/item-names.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { isApprovalRun, isFired } from '../../../core/cell/state/trigger-runs.ts';
import { pipelineOfProblem } from '../../triggers/core/occasions/pipeline-name.ts';
import { occasionText, subjectOf } from '../../../core/cell/occasions/subject.ts';
import { describe, failureDetails, type Details } from './occurrences.ts';
import { owe } from './outbox.ts';
import { hasReceivers, listedId, receiversOf, type Receiver } from './receivers.ts';
import { erase, read } from './rows.ts';
import { endStreaks, extendStreak, streakOf } from './streaks.ts';
import { notifyLostRun } from './unstarted.ts';
import { isUnpreparedDelivery } from '../../triggers/core/occasions/stand-ins.ts';

/**
 * Names an event of a run. The request key is included because partitioned cells may give one run
 * ID to different runs.
 */
export function occasionOf({ runId, requestKey }: RunRecord, what: string): string {
  return JSON.stringify([runId, requestKey, what]);
}

/**
 * Records the notifications for a run that has just ended. A cancelled run causes none, unless its
 * trigger has replaced it and its work is lost.
 */
export function notifyRunEnded(state: CellState, run: RunRecord): void {
  if (isApprovalRun(run)) return;
  // The delivery itself is reported, to the receivers of its pipeline too (`unstarted.ts`).
  if (isUnpreparedDelivery(run.spec)) return;
  if (state.tables.undelivered.rows.size > 0 && listsReceivers(run)) forgetUnlisted(state, run);
  if (!hasReceivers(state, run)) return;
  if (run.phase === 'cancelled' && run.cancelCode === 'replaced') notifyLostRun(state, run);
  if (run.phase === 'cancelled' && !mutant(state.hooks, 'cancel-notified')) return;
  const details = run.phase === 'failed' ? failureDetails(state, run) : {};
  const standsFor = pipelineOfProblem(state, run);
  for (const receiver of receiversOf(state, { spec: run.spec, standsFor })) {
    const [event, counts] = verdictOf(state, run, receiver, standsFor ?? run.spec.name);
    if (counts === undefined || !receiver.on.includes(event)) continue;
    // The occasion is the phase, because one cell's success may be another cell's recovery.
    const occurrence = describe(event, state.now, { ...details, ...counts }, run);
    owe(state, receiver, occasionOf(run, run.phase), occurrence);
  }
}

/** The event of a finished run, and its counts. They are undefined if the event is not reported. */
type Verdict = readonly [event: EventName, counts: Details | undefined];

/** @param pipeline The pipeline whose next success is the recovery from a failure. */
function verdictOf(
  state: CellState,
  run: RunRecord,
  receiver: Receiver,
  pipeline: string,
): Verdict {
  if (run.phase === 'succeeded') {
    const failures = endStreaks(state, run, receiver);
    const isRecovery = failures !== undefined && receiver.on.includes('recovery');
    return isRecovery ? ['recovery', { failures }] : ['success', {}];
  }
  const { kind = 'manual', time = 0 } = run.spec.trigger ?? {};
  const isAutomatic = isFired(run) && kind !== 'manual';
  const subject = subjectOf(run.spec);
  const id = run.spec.occasion?.id ?? '';
  const failure = {
    time,
    commit: subject.commit,
    occasion: `${kind} ${id}`,
    label: `${occasionText({ kind, id, time }, subject)}: run ${run.shortId} failed`,
    isAutomatic,
    isNew: kind === 'files',
    isCounted: run.hasFailed,
  };
  return ['failure', extendStreak(state, { ...streakOf(run), pipeline }, receiver, failure)];
}

/** Whether a run has its pipeline's `notify`. A fork's has lost it, and a problem run never had it. */
function listsReceivers({ spec }: RunRecord): boolean {
  const isProblem = spec.occasion?.build?.role === 'problem';
  return !isProblem && !isForkBuild(spec);
}

/** Deletes the delivery problems of receivers that the run's pipeline no longer lists. */
function forgetUnlisted(state: CellState, { spec }: RunRecord): void {
  const listed = (spec.notify ?? []).map((receiver) => listedId(spec.name, receiver));
  for (const key of state.tables.undelivered.rows.keys()) {
    const { name, pipeline } = read(state, 'undelivered', key)!;
    if (name === '' && pipeline === spec.name && !listed.includes(key))
      erase(state, 'undelivered', key);
  }
}

/**
 * Records that a module has begun to wait for an approval. Calling it again has no effect.
 * @param question The text that the approver is shown, or ''.
 * @param round Must differ if the module asks again, and be the same in every cell.
 */
export function notifyApproval(
  state: CellState,
  module: ModuleRecord,
  question: string,
  round = '',
): void {
  const { run } = module;
  if (!hasReceivers(state, run)) return;
  const details = { module: titleInLog(module), reason: question };
  const occasion = occasionOf(run, `approval ${moduleName(module)} ${round}`);
  publish(state, run, 'approval', occasion, describe('approval', state.now, details, run));
}

/**
 * Records that a newer run has replaced `run`, which was waiting for its concurrency group.
 * @param waiting The module of the group's holder that waits for an approval.
 */
export function notifyReplaced(state: CellState, run: RunRecord, waiting: ModuleRecord): void {
  if (!hasReceivers(state, run)) return;
  const details = { module: titleInLog(waiting), holder: waiting.run.runId };
  const occurrence = describe('replaced', state.now, details, run);
  publish(state, run, 'approval', occasionOf(run, 'replaced'), occurrence);
}

/** Applies the command `alert`. Applying it again has no effect. */
export function alert(state: CellState, command: CommandOf<'alert'>): Applied {
  const { event, occasion, module, node, reason } = command;
  const run = state.runs.get(command.run);
  const occurrence = describe(event, state.now, { module, node, reason }, run);
  const topic = event === 'state-differs' ? 'stalled' : event;
  if (event !== 'unplaceable') publish(state, undefined, topic, `${event} ${occasion}`, occurrence);
  else if (run !== undefined && !isRunFinal(run.phase))
    publish(state, run, event, occasionOf(run, event), occurrence);
  return { reply: ok, events: [] };
}

function publish(
  state: CellState,
  run: RunRecord | undefined,
  topic: EventName,
  occasion: string,
  occurrence: Occurrence,
): void {
  for (const receiver of receiversOf(state, run))
    if (receiver.on.includes(topic)) owe(state, receiver, occasion, occurrence);
}
