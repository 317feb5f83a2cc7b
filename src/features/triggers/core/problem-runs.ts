/** The failed runs that stand for a commit or a delivery whose own run could not be made. */
import { firedRun } from '../../../core/cell/occasions/fired-run.ts';
import { unknownWork, subjectOf } from '../../../core/cell/occasions/subject.ts';
import { ownFailure } from '../../../core/cell/rules/executions/outcome.ts';
import { endModule } from '../../../core/cell/rules/finish.ts';
import { failRun } from '../../../core/cell/rules/endings/stop-run.ts';
import { submit } from '../../../core/cell/rules/submit.ts';
import { ERROR_MESSAGE_LENGTH_MAX, REASON_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import type { Applied } from '../../../core/cell/spec/reply.ts';
import { clip, setOutcome } from '../../../core/cell/state/mutate.ts';
import { newRun } from '../../../core/cell/state/run-record.ts';
import { isRunFinal, type CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { type CellId } from '../../../core/lib/ids.ts';
import type { Occasion } from '../../../records/automation/trigger.ts';
import { ownRunOf } from './jobs.ts';
import { standInRun, UNPREPARED_PREFIX } from './occasions/stand-ins.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

/**
 * Makes the failed run of a delivery whose sender may have been told that it is pending. It has an
 * occasion of its own, so that a redelivery still starts the real run.
 * @param fetch The open entry of the delivery in the history.
 */
export function failDelivery(
  state: CellState,
  { name, row }: { readonly name: string; readonly row: Row },
  fetch: Occasion,
  { code, problem }: { readonly code: string; readonly problem: string },
): Applied {
  const occasion = UNPREPARED_PREFIX + new Hasher().text(fetch.id).number(fetch.time).hex();
  const spec = firedRun(standInRun(ownRunOf(row)?.name ?? name), {
    name,
    trigger: row.id,
    version: row.versions[0],
    kind: 'webhook',
    occasion,
    time: fetch.time,
    work: { subject: fetch.subject ?? subjectOf({}), work: unknownWork(fetch.id) },
    queued: false,
  });
  const requestKey = occasionKey(row.id, 'webhook', occasion);
  const number = lastNumber(state);
  const home = { cell: state.cellId as CellId, number };
  const run = newRun(home, number, spec, requestKey, state.now, state.appliedIndex);
  const applied = submit(state, { type: 'submit', now: state.now, requestKey, spec }, run);
  return failProblemRun(state, applied, code, problem);
}

/** Fails a problem run in the entry that has created it, so that no node ever gets its module. */
export function failProblemRun(
  state: CellState,
  applied: Applied,
  code: string,
  problem: string,
): Applied {
  const { reply, events } = applied;
  const run = reply.type === 'run' ? state.runs.get(reply.run) : undefined;
  if (run === undefined || isRunFinal(run.phase)) return applied;
  const summary = clip(problem.split('\n')[0]!, REASON_LENGTH_MAX);
  const module = run.modules[0]!;
  setOutcome(state, module, ownFailure(code, clip(problem, ERROR_MESSAGE_LENGTH_MAX)), 0);
  endModule(state, module, 'failed', summary, events);
  failRun(state, run, `${code}: ${summary}`, events, false);
  return applied;
}
