/** The `answer` command: approvals, rejections and events. The first answer to a wait counts. */
import type { Answer } from '../../../records/automation/wait.ts';
import { jsonText } from '../../lib/json-text.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CommandOf } from '../spec/commands.ts';
import { VALUES_PER_RUN_BYTES_MAX } from '../spec/limits.ts';
import { ok, refuse, type Applied, type Reply } from '../spec/reply.ts';
import { sentence, shownNote } from '../spec/sentences.ts';
import type { CellEvent, Outcome } from '../spec/types.ts';
import { ownFailure } from '../rules/executions/outcome.ts';
import { valuesBytes } from '../rules/summary.ts';
import { isRejected, moduleName } from '../state/accessors.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { endWait, endWithEvent, openWait, setWaitOutcome, success } from './advance.ts';
import { whyUnauthorised } from './approvers.ts';
import { isoTime } from '../waits/iso-time.ts';
import {
  isApproval,
  isOpen,
  mayDecide,
  mayOpen,
  timesOutAt,
  waitOf,
  waitsOf,
} from '../waits/status.ts';
import { plainValues } from '../../lib/values/output-values.ts';

/** The outputs that every answer has. An event cannot have values of these names. */
const OWN_OUTPUTS: readonly string[] = ['answer', 'by', 'at'];
const VALUE_NAME = /^[A-Za-z_][A-Za-z0-9_-]{0,99}$/;
const NAMES_SHOWN_MAX = 10;

export function answer(state: CellState, command: CommandOf<'answer'>): Applied {
  const events: CellEvent[] = [];
  return { reply: take(state, command, events), events };
}

function take(state: CellState, given: CommandOf<'answer'>, events: CellEvent[]): Reply {
  const run = state.runs.get(given.run);
  if (run === undefined) return refuse('RUN_NOT_FOUND', `run ${given.run} does not exist`);
  const problem = answerProblem(given);
  if (problem !== '') return refuse('REQUEST_INVALID', problem);
  const modules = addressedBy(run, given);
  if (modules.length === 0) return unknownTarget(run, given);
  const unauthorised = whyUnauthorised(state, modules[0]!, given);
  if (unauthorised !== '') return refuse('UNAUTHORISED', unauthorised);
  const first = modules.find(isAnswered);
  if (first !== undefined) return repeated(state, first, given);
  const live = modules.filter(({ phase }) => !isFinal(phase));
  if (live.length === 0) return ended(modules[0]!);
  if (!mayDecide(state, run))
    return refuse(
      'WAIT_NOT_OPEN',
      `run ${run.shortId} cannot be answered on this node now, because the cluster is partitioned or has just reconnected and the other side may take an answer too`,
    );
  const inTime = live.filter((module) => !isOpen(module) || state.now < timesOutAt(module));
  if (inTime.length === 0)
    return refuse('WAIT_NOT_OPEN', `${moduleName(live[0]!)} of run ${run.shortId} has timed out`);
  const outcome = outcomeOf(state, given);
  if (run.valuesBytes + inTime.length * valuesBytes(outcome) > VALUES_PER_RUN_BYTES_MAX)
    return refuse(
      'LIMIT_EXCEEDED',
      `the outputs of run ${run.shortId} would exceed ${VALUES_PER_RUN_BYTES_MAX} bytes`,
    );
  if (given.verb !== 'signal') return decide(state, inTime[0]!, given.by, outcome, events);
  for (const module of inTime) {
    if (isOpen(module)) endWithEvent(state, module, outcome, events);
    else if (!isFinal(module.phase) && !mutant(state.hooks, 'early-event-dropped'))
      setWaitOutcome(state, module, outcome);
  }
  return ok;
}

function decide(
  state: CellState,
  module: ModuleRecord,
  by: string,
  outcome: Outcome,
  events: CellEvent[],
): Reply {
  // The leader would open this wait in a moment. After a rebuild, the answer may be meant for the
  // earlier inputs, so it never opens the wait.
  if (module.run.remade === 0 && mayOpen(state, module)) openWait(state, module, events);
  if (!isOpen(module) && !mutant(state.hooks, 'early-approval-taken'))
    return refuse(
      'WAIT_NOT_OPEN',
      `${moduleName(module)} of run ${module.run.shortId} is not waiting for approval yet`,
    );
  endWait(state, module, outcome, sentence(outcome.ok ? 'approved' : 'rejected', { by }), events);
  return ok;
}

/** Returns why an answer is malformed, or ''. */
function answerProblem({ verb, values, by }: Answer): string {
  for (const [name, value] of Object.entries(values)) {
    const shown = JSON.stringify(name.slice(0, 100));
    if (!VALUE_NAME.test(name) || name === '__proto__' || (verb !== 'signal' && name !== 'comment'))
      return `${shown} is not a valid name for a value; use letters, digits, _ and -`;
    if (OWN_OUTPUTS.includes(name.toLowerCase()))
      return `a value cannot be named ${shown}, because every answer has the outputs ${OWN_OUTPUTS.join(', ')}`;
    if (value.includes('\0') || !value.isWellFormed())
      return `${shown} contains a NUL character or an unpaired surrogate`;
  }
  return by.isWellFormed() ? '' : 'the name of the actor contains an unpaired surrogate';
}

/** Returns the approval with this name, or all modules that wait for this event. */
export function addressedBy(
  run: RunRecord,
  { verb, name }: Pick<Answer, 'verb' | 'name'>,
): ModuleRecord[] {
  return waitsOf(run).filter((module) => nameFor(module, verb) === name);
}

function nameFor(module: ModuleRecord, verb: Answer['verb']): string | undefined {
  const { kind, event } = waitOf(module)!;
  if (verb === 'signal') return kind === 'event' ? event : undefined;
  return isApproval(module) ? moduleName(module) : undefined;
}

function unknownTarget(run: RunRecord, { verb, name }: Answer): Reply {
  const known = [...new Set(waitsOf(run).flatMap((module) => nameFor(module, verb) ?? []))];
  const what = verb === 'signal' ? 'event' : 'approval';
  const more = known.length > NAMES_SHOWN_MAX ? ', …' : '';
  const others =
    known.length === 0
      ? ''
      : `; its ${what}s: ${known.slice(0, NAMES_SHOWN_MAX).join(', ')}${more}`;
  return refuse(
    'WAIT_NOT_FOUND',
    `run ${run.shortId} has no ${what} named ${JSON.stringify(name)}${others}`,
  );
}

/** Whether a module was approved or rejected, or has received its event. */
export function isAnswered(module: ModuleRecord): boolean {
  return module.outcome?.ok === true || isRejected(module);
}

/** Accepts a repetition of the first answer, from anyone, and refuses any other answer. */
function repeated(state: CellState, module: ModuleRecord, given: Answer): Reply {
  const { answer: word, by, at, ...values } = plainValues(module.outcome!.values);
  const isSame =
    given.verb === 'signal'
      ? jsonText(values) === jsonText(given.values)
      : isRejected(module) === (given.verb === 'reject');
  if (isSame || mutant(state.hooks, 'second-answer-accepted')) return ok;
  const subject = `${given.name} of run ${module.run.shortId}`;
  // A finished run may have dropped its output values.
  if (typeof word !== 'string')
    return refuse('WAIT_ANSWERED', `${subject} was already answered: ${shownNote(module.note)}`);
  const how = `by ${by as string} at ${at as string}`;
  return refuse(
    'WAIT_ANSWERED',
    given.verb === 'signal'
      ? `event ${subject} was already sent with other values ${how}`
      : `${subject} was already ${word} ${how}`,
  );
}

function ended(module: ModuleRecord): Reply {
  const why = module.note === '' ? '' : ` (${shownNote(module.note)})`;
  return refuse(
    'WAIT_NOT_OPEN',
    `${moduleName(module)} of run ${module.run.shortId} is no longer waiting: ${module.phase}${why}`,
  );
}

function outcomeOf({ now }: CellState, { verb, values, by }: Answer): Outcome {
  const at = isoTime(now);
  if (verb === 'signal') return success({ ...values, answer: 'received', by, at });
  const comment = values['comment'] ?? '';
  if (verb === 'approve') return success({ answer: 'approved', by, at, comment });
  const message =
    comment === '' ? sentence('rejected', { by }) : sentence('rejectedFor', { by, comment });
  return {
    ...ownFailure('MODULE_REJECTED', message),
    values: { answer: 'rejected', by, at, comment },
  };
}
