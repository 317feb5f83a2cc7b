/** Applies the report of a publisher's round. */
import { mutant } from '../../../lib/mutants.ts';
import { own } from '../../../lib/own.ts';
import { isUnchecked } from '../../state/files/delivery.ts';
import { hasUncheckedOutputs } from '../../streams/window.ts';
import { moduleEvent } from '../endings/close-module.ts';
import { invalidateOne, invalidateProblem } from '../invalidate.ts';
import { forgetResult } from '../reuse/cache.ts';
import type { CellEvent } from '../../spec/events.ts';
import { sentence } from '../../spec/sentences.ts';
import { moduleName } from '../../state/accessors.ts';
import { producersOf } from '../../state/foreach.ts';
import { editModule, editRun, setExecutions, setNote, setPhase } from '../../state/mutate.ts';
import { isRunFinal, type CellState, type ModuleRecord } from '../../state/state.ts';
import { restPhase } from '../../state/waves.ts';
import { SHARE_FULL_WAIT_MS } from '../../streams/limits.ts';
import { markDelivered } from '../../streams/marks.ts';
import { outputsOfPublisher } from '../../streams/receivers.ts';
import type { ReportedOutput, RoundReport } from '../../streams/round-report.ts';
import { streamEvent } from './commands.ts';

/**
 * Marks what a round has published, and runs the items again whose spent files the share lacks. The
 * caller must have dropped the claim.
 * @returns Whether the module's work is complete, so that the caller records its success.
 */
export function endRound(
  state: CellState,
  publisher: ModuleRecord,
  report: RoundReport,
  events: CellEvent[],
): boolean {
  const { run } = publisher;
  editRun(state, run).streams = true;
  for (const [item, output] of itemsNamed(publisher, report.published))
    markDelivered(state, item, [output]);
  if (mutant(state.hooks, 'unpublished-results-spent'))
    for (const { producer, output } of outputsOfPublisher(publisher))
      for (const item of producersOf(run, producer))
        if (item.phase === 'succeeded') markDelivered(state, item, [output]);
  events.push(streamEvent(state, run));
  const isComplete = report.isLast && report.missing.length === 0 && !report.isShareFull;
  const isChecked = !hasUncheckedOutputs(state, run, outputsOfPublisher(publisher));
  if (isComplete && isChecked && restPhase(publisher) === 'ready') return true;
  awaitNextRound(state, publisher, report, events);
  const missing = itemsNamed(publisher, report.missing).filter(([item, output]) =>
    isUnchecked(item.outcome!, output),
  );
  for (const item of new Set(missing.map(([one]) => one))) republish(state, item, events);
  return false;
}

/** A round uses no attempt, and earlier losses and requeues do not count against the next round. */
function awaitNextRound(
  state: CellState,
  publisher: ModuleRecord,
  { isShareFull }: RoundReport,
  events: CellEvent[],
): void {
  Object.assign(editModule(state, publisher), {
    countedFence: publisher.fence,
    losses: 0,
    inputsMissed: 0,
    notBefore: isShareFull ? state.now + SHARE_FULL_WAIT_MS : 0,
  });
  const { executions } = publisher;
  const others = executions.filter(({ code }) => code !== 'NODE_EXHAUSTED');
  if (others.length < executions.length) setExecutions(state, publisher, others);
  setPhase(
    state,
    publisher,
    restPhase(publisher),
    sentence(isShareFull ? 'shareFull' : 'roundEnded'),
  );
  events.push(moduleEvent(state, publisher));
}

function itemsNamed(
  publisher: ModuleRecord,
  reported: readonly ReportedOutput[],
): (readonly [item: ModuleRecord, output: string])[] {
  const streamed = outputsOfPublisher(publisher);
  return reported.flatMap(([index, output, cid]) => {
    const item = publisher.run.modules[index];
    if (item?.phase !== 'succeeded' || own(item.outcome?.files, output)?.cid !== cid) return [];
    const isOwn = streamed.some((one) => one.producer === item.template && one.output === output);
    return isOwn ? [[item, output] as const] : [];
  });
}

/** Treats spent files that are not on the share like files that all their holders have lost. */
function republish(state: CellState, item: ModuleRecord, events: CellEvent[]): void {
  if (item.phase !== 'succeeded' || isRunFinal(item.run.phase)) return;
  const { delivery: _delivery, ...outcome } = item.outcome!;
  Object.assign(editModule(state, item), { outcome, holders: [] });
  forgetResult(state, item);
  const loss = sentence('notOnShare', { module: moduleName(item) });
  if (invalidateProblem(state, item) === '') return invalidateOne(state, item, events, loss);
  // Another item has failed, and a list that has failed does not reopen.
  setNote(state, item, sentence('warning', { warning: sentence('leftUnpublished', { loss }) }));
}
