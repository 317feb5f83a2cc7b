/** Answers a query of the history from the runs that are still in the state. */
import { historyKeysOf, isDeleted } from '../core/deletions.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { HISTORY_PAGE_MAX } from '../../../records/limits.ts';
import type {
  HistoryFilter,
  HistoryPage,
  HistoryPlace,
  HistoryQuery,
  HistoryRun,
} from '../../../runtime/api/history.ts';
import { gitOf } from '../../../runtime/client/views/views.ts';
import { cellOf, conditionsOf } from './columns.ts';
import { byPlace } from './format.ts';
import { pushOf, summaryHeadOf, summaryOf } from './summary.ts';
import { commandField } from '../../../core/cell/state/names/exec-names.ts';
import { stateOfRun } from '../../../runtime/client/views/run-state.ts';

const TEXT_FIELDS = 'name pipeline trigger phase branch tag commit run find'.split(' ');

export function isHistoryQuery(value: unknown): value is HistoryQuery {
  const query = (value ?? {}) as Readonly<Record<string, unknown>>;
  const { limit, since = 0, until = 0 } = query;
  const after = (query['after'] ?? { submittedAt: 0, keys: [''] }) as Partial<HistoryPlace>;
  return (
    typeof limit === 'number' &&
    limit >= 1 &&
    limit <= HISTORY_PAGE_MAX &&
    query['after'] !== null &&
    [since, until, after.submittedAt].every((time) => typeof time === 'number') &&
    typeof after.keys?.[0] === 'string' &&
    TEXT_FIELDS.every((name) => query[name] === undefined || typeof query[name] === 'string')
  );
}

/** Returns the earliest and the latest submission that a page can have. */
export function periodOf({ since = 0, until = Infinity, after }: HistoryQuery): [number, number] {
  return [since, Math.min(until, after?.submittedAt ?? Infinity)];
}

export function isAfterCursor({ after }: HistoryQuery, place: HistoryPlace): boolean {
  return after === undefined || byPlace(after, place) < 0;
}

export function runFilterOf(state: CellState, filter: HistoryFilter): (run: RunRecord) => boolean {
  const conditions = conditionsOf(filter);
  return (run) => {
    const { runId, phase, spec } = run;
    const { name, trigger } = spec;
    const git = gitOf(run).git ?? pushOf(run);
    const listed = { runId, phase, name, ...(git && { git }), ...(trigger && { trigger }) };
    const head = () => summaryHeadOf(state, run);
    return conditions.every((tests) =>
      tests.some((test) => test.fits(cellOf(test.column, listed, head))),
    );
  };
}

/** @param jobs The temporary runs of stored jobs. Some may have become runs since. */
export function retainedPage(
  state: CellState,
  query: HistoryQuery,
  jobs: readonly RunRecord[] = [],
): HistoryPage {
  const fits = runFilterOf(state, query);
  const [from, to] = periodOf(query);
  const all = [...state.runs.values(), ...jobs.filter(({ number }) => !state.runs.has(number))];
  const found: (HistoryPlace & { readonly run: RunRecord })[] = [];
  for (const run of all.sort((a, b) => b.submittedAt - a.submittedAt)) {
    const submittedAt = Math.floor(run.submittedAt);
    // The keys order the runs of one millisecond, so all of those are needed.
    if (submittedAt < (found[query.limit]?.submittedAt ?? from)) break;
    if (submittedAt > to || !fits(run)) continue;
    const place = { submittedAt, keys: historyKeysOf(state, run), run };
    if (isAfterCursor(query, place) && !isDeleted(state, place.keys)) found.push(place);
  }
  const runs = found
    .sort(byPlace)
    .slice(0, query.limit)
    .map(({ run, keys }) => ({
      ...summaryOf(state, run),
      ...commandField(run.spec),
      ...stateField(state, run),
      keys,
      hasDetails: true,
    }));
  return { runs, next: found.length > runs.length ? runs.at(-1)! : null, gaps: [] };
}

function stateField(state: CellState, run: RunRecord): Pick<HistoryRun, 'state'> {
  const shown = stateOfRun(state, run, state.now);
  return shown === run.phase ? {} : { state: shown };
}
