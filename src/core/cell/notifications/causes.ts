/** Decides which notifications an event causes, and adds them to the outbox. */
import type { EventName, Occurrence } from '../../../records/automation/notifications.ts';
import { tables } from '../../../records/tables.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CommandOf } from '../spec/commands.ts';
import { supports } from '../spec/level.ts';
import { ok, type Applied } from '../spec/reply.ts';
import { moduleName } from '../state/accessors.ts';
import { titleInLog } from '../state/item-names.ts';
import { isRunFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { triggerIdOf } from '../state/trigger-runs.ts';
import { describe, failureDetails } from './occurrences.ts';
import { owe } from './outbox.ts';
import { hasReceivers, listedId, receiversOf, type Receiver, type Subject } from './receivers.ts';
import { erase, read, write } from './rows.ts';

/**
 * How long further failures of a trigger go unreported after one was reported. It is shorter than a
 * day, so that a nightly run reports every failure.
 */
const REPEATED_FAILURE_QUIET_MS = 12 * 3_600_000;

/**
 * Names an event of a run. The request key is included because partitioned cells may give one run
 * ID to different runs.
 */
export function occasionOf({ runId, requestKey }: RunRecord, what: string): string {
  return JSON.stringify([runId, requestKey, what]);
}

/** Records the notifications for a run that has just ended. A cancelled run causes none. */
export function notifyRunEnded(state: CellState, run: RunRecord): void {
  if (state.tables.undelivered.rows.size > 0) forgetUnlisted(state, run);
  if (!hasReceivers(state, run) || !supports(state.level, 'notifications')) return;
  if (run.phase === 'cancelled' && !mutant(state.hooks, 'cancel-notified')) return;
  const details = run.phase === 'failed' ? failureDetails(state, run) : {};
  for (const receiver of receiversOf(state, run)) {
    const [event, failures] =
      run.phase === 'succeeded'
        ? endStreak(state, run, receiver)
        : extendStreak(state, streakKey(streakOf(run), receiver), isAutomatic(run), run.hasFailed);
    if (event === undefined || !receiver.on.includes(event)) continue;
    // The occasion is the phase, because one cell's success may be another cell's recovery.
    const occurrence = describe(event, state.now, { ...details, failures }, run);
    owe(state, receiver, occasionOf(run, run.phase), occurrence);
  }
}

/**
 * Records that a trigger could not start its run, which counts as a failure of the trigger.
 * @param subject The run that is stored with the trigger.
 */
export function notifyUnstarted(
  state: CellState,
  { name: trigger, row: triggerId, kind, occasion: id }: CommandOf<'fire'>,
  subject: Subject,
  reason: string,
): void {
  const pipeline = subject.spec.name;
  const unstarted = { trigger, triggerId, pipeline, occasion: `${kind} ${id}` };
  const occasion = JSON.stringify([triggerId, unstarted.occasion, 'unstarted']);
  for (const receiver of receiversOf(state, subject)) {
    const key = streakKey({ pipeline, trigger, branch: '' }, receiver);
    const [event, failures] = extendStreak(state, key, kind !== 'manual');
    if (event === undefined || !receiver.on.includes(event)) continue;
    owe(state, receiver, occasion, describe(event, state.now, { reason, failures, unstarted }));
  }
}

/** The event to report, if any, and the number of consecutive failures. */
type Verdict = readonly [event: EventName | undefined, failures: number];

/** What consecutive failures have in common. A text that does not apply is ''. */
interface Streak {
  readonly pipeline: string;
  readonly trigger: string;
  readonly branch: string;
}

function streakOf({ spec }: RunRecord): Streak {
  return { pipeline: spec.name, trigger: spec.trigger?.name ?? '', branch: spec.git?.branch ?? '' };
}

/** Failures are counted for each receiver, so that a new one hears of a trigger that is failing. */
function streakKey({ pipeline, trigger, branch }: Streak, { receiver }: Receiver): string {
  return new Hasher().text(JSON.stringify([pipeline, trigger, branch, receiver])).hex();
}

/** @param isCounted Whether the run had failed before, in this cell or in one that has merged. */
function extendStreak(
  state: CellState,
  key: string,
  mayBeQuiet: boolean,
  isCounted = false,
): Verdict {
  const before = read(state, 'streaks', key);
  const failures = before === undefined ? 1 : before.failures + Number(!isCounted);
  const isQuiet =
    before !== undefined &&
    mayBeQuiet &&
    Math.abs(state.now - before.reportedAt) < REPEATED_FAILURE_QUIET_MS;
  write(state, 'streaks', key, { failures, reportedAt: isQuiet ? before.reportedAt : state.now });
  const { rows } = state.tables.streaks;
  if (rows.size > tables.streaks.keysMax) erase(state, 'streaks', rows.keys().next().value!);
  return [isQuiet ? undefined : 'failure', failures];
}

/** Whether a trigger started the run by itself. A person who starts a run wants its result. */
function isAutomatic(run: RunRecord): boolean {
  return triggerIdOf(run) !== '' && run.spec.trigger!.kind !== 'manual';
}

function endStreak(state: CellState, run: RunRecord, receiver: Receiver): Verdict {
  const streak = streakOf(run);
  // A run that could not start has no branch, so a success on any branch ends those failures.
  const branches = streak.trigger === '' ? [streak.branch] : [streak.branch, ''];
  let failures = 0;
  for (const branch of branches) {
    const key = streakKey({ ...streak, branch }, receiver);
    failures += read(state, 'streaks', key)?.failures ?? 0;
    erase(state, 'streaks', key);
  }
  return failures > 0 && receiver.on.includes('recovery') ? ['recovery', failures] : ['success', 0];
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
  const details = { module: titleInLog(state, module), reason: question };
  const occasion = occasionOf(run, `approval ${moduleName(module)} ${round}`);
  publish(state, run, 'approval', occasion, describe('approval', state.now, details, run));
}

/**
 * Records that a newer run has replaced `run`, which was waiting for its concurrency group.
 * @param waiting The module of the group's holder that waits for an approval.
 */
export function notifyReplaced(state: CellState, run: RunRecord, waiting: ModuleRecord): void {
  if (!hasReceivers(state, run)) return;
  const details = { module: titleInLog(state, waiting), holder: waiting.run.runId };
  const occurrence = describe('replaced', state.now, details, run);
  publish(state, run, 'approval', occasionOf(run, 'replaced'), occurrence);
}

/** Applies the command `alert`. Applying it again has no effect. */
export function alert(state: CellState, command: CommandOf<'alert'>): Applied {
  const { event, occasion, module, node, reason } = command;
  const run = state.runs.get(command.run);
  const occurrence = describe(event, state.now, { module, node, reason }, run);
  if (event !== 'unplaceable') publish(state, undefined, event, `${event} ${occasion}`, occurrence);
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
  if (!supports(state.level, 'notifications')) return;
  for (const receiver of receiversOf(state, run))
    if (receiver.on.includes(topic)) owe(state, receiver, occasion, occurrence);
}
