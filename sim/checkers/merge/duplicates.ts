/**
 * Checks the runs that different cells have created for one request (S21). Two of them can succeed
 * only in cells that do not have each other's result. S41, S49 and S62 rely on S106.
 *
 * @invariant S106 Within a cell, at most one duplicate runs modules. A run is held only for a live
 *   duplicate that is not held.
 * @invariant S107 No request is lost: a run is cancelled as a duplicate only after another run of
 *   its request has ended for a different reason.
 */
import {
  countOf,
  isRunFinal,
  type CellState,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import type { RunNumber } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { requestsOf, continues, gaveWay, newClaims } from '../observed.ts';
import type { Knowledge } from './knowledge.ts';

export class DuplicateChecker implements Checker {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  /** The runs of each request, by cell and request key. */
  readonly #numbers = new Map<string, Set<RunNumber>>();
  /** The requests of which a run has ended by itself. */
  readonly #ended = new Set<string>();

  constructor(report: Report, knowledge: Knowledge) {
    this.#report = report;
    this.#knowledge = knowledge;
  }

  applied(applied: Applied): void {
    const { node, cell, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const run of this.#knowledge.affected) {
      const key = `${cell} ${run.requestKey}`;
      this.#numbers.set(key, (this.#numbers.get(key) ?? new Set<RunNumber>()).add(run.number));
      if (!continues(run) && !gaveWay(run)) this.#ended.add(run.requestKey);
    }
    for (const run of this.#knowledge.affected) {
      const { runId, requestKey, number } = run;
      if (gaveWay(run) && !this.#ended.has(requestKey))
        this.#report('S107', `run ${runId} was cancelled for a duplicate that had not ended`);
      const all = this.#runsOf(state, run);
      if (all.length < 2) continue;
      if (
        requestsOf(applied).some(
          ({ reply }) => reply?.type === 'run' && !reply.duplicate && reply.run === number,
        )
      )
        this.#report('S21', `run ${runId} was created although request ${requestKey} had a run`);
      if (all.some(({ phase }) => phase === 'succeeded') && all.some(continues))
        this.#report('S21', `request ${requestKey} has both a succeeded and a live run`);
      const answer = state.runs.get(state.requests.get(requestKey)?.run ?? 0);
      if (answer !== undefined && standingOf(answer) < Math.max(...all.map(standingOf)))
        this.#report('S21', `request ${requestKey} resolves to its ${answer.phase} duplicate`);
    }
    for (const { run } of newClaims(state, applied)) {
      const running = this.#runsOf(state, run).filter((one) => countOf(one, 'claimed') > 0);
      if (running.length > 1)
        this.#report(
          'S106',
          `the duplicates ${running.map(({ runId }) => runId).join(' and ')} both run modules`,
        );
    }
    for (const number of state.held.keys()) this.#checkHold(state, state.runs.get(number)!);
  }

  #checkHold(state: CellState, run: RunRecord): void {
    const isFree = ({ number, phase }: RunRecord): boolean =>
      !isRunFinal(phase) && !state.held.has(number);
    if (!this.#runsOf(state, run).some(isFree))
      this.#report('S106', `run ${run.runId} is held although no duplicate continues in its place`);
    if (run.modules.some(({ session }) => session !== 0))
      this.#report('S106', `run ${run.runId} is held, but still runs a module`);
  }

  #runsOf({ cellId, runs }: CellState, { requestKey }: RunRecord): RunRecord[] {
    const numbers = this.#numbers.get(`${cellId} ${requestKey}`) ?? [];
    return [...numbers].flatMap((number) => runs.get(number) ?? []);
  }
}

function standingOf(run: RunRecord): number {
  return run.phase === 'succeeded' ? 2 : Number(continues(run));
}
