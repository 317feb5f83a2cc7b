/** Finds the run or module that a query names. A user typed the names, so they may be prefixes. */
import type { Json } from '../../../core/cell/spec/types.ts';
import {
  isLatest,
  moduleName,
  runsNewestFirst,
  storedJobsWithPrefix,
} from '../../../core/cell/state/accessors.ts';
import { itemByLongerPath, moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { commaList } from '../../../core/text/list.ts';
import { SkeinError } from '../../../errors.ts';
import { NAMES_LISTED_MAX } from '../../limits.ts';
import { moduleByName } from '../../../core/cell/state/names/module-index.ts';
import { type Query, type QueryTools, fields, query, text, unchecked } from './query.ts';
import { findRunOrJob, viewOfJob } from '../../../core/cell/job-views/view.ts';
import { viewOfCancelledJob } from '../../../core/cell/job-views/cancelled-job.ts';

/** Declares a query whose argument is a run. */
export function runQuery<Result>(answer: Query<RunRecord, Result>['answer']) {
  return query(unchecked<string>, (state, id, tools) =>
    withRun(state, id, (run) => answer(state, run, tools)),
  );
}

export interface ModuleArgument {
  readonly run: string;
  readonly module: string;
  /** A node of 0.7.0 ignores it. */
  readonly skipsAdvice?: boolean;
}

/** Declares a query whose argument is a run and one of its modules. */
export function moduleQuery<Result>(
  answer: (
    state: CellState,
    module: ModuleRecord,
    tools: QueryTools,
    argument: ModuleArgument,
  ) => Result,
) {
  const check = fields<Omit<ModuleArgument, 'skipsAdvice'>>({ run: text, module: text });
  return query<ModuleArgument, Result | SkeinError>(check, (state, argument, tools) =>
    withRun(state, argument.run, (run) => {
      const module = findModule(run, argument.module);
      return module instanceof SkeinError ? module : answer(state, module, tools, argument);
    }),
  );
}

/** Resolves module names to indexes, which is how log commands refer to modules. */
export function modulePositions(
  state: CellState,
  names: { readonly run: string; readonly modules: readonly string[] },
): number[] | SkeinError {
  return withRun(state, names.run, (run) => {
    const found = names.modules.map((name) => findModule(run, name));
    return (
      found.find((module) => module instanceof SkeinError) ??
      found.map((module) => (module as ModuleRecord).index)
    );
  });
}

function withRun<Answer>(
  state: CellState,
  argument: Json,
  answer: (run: RunRecord) => Answer,
): Answer | SkeinError {
  const found =
    typeof argument === 'string'
      ? (findRunOrJob(state, argument) ?? viewOfCancelledJob(state, argument))
      : undefined;
  return found === undefined ? unknownRun(state, argument) : answer(found);
}

function unknownRun(state: CellState, argument: Json): SkeinError {
  if (typeof argument === 'string' && isLatest(argument))
    return new SkeinError('RUN_NOT_FOUND', 'there is no latest run, because there are no runs yet');
  // Search for ambiguous prefixes only if the argument is not a full ID, which contains a dash.
  // Unknown full IDs are common, because clients look up new runs on followers that have not
  // applied them yet.
  const begun =
    typeof argument === 'string' && argument !== '' && !argument.includes('-')
      ? runsWithPrefix(state, argument.toLowerCase())
      : [];
  const asked = JSON.stringify(argument).slice(0, 200);
  if (begun.length < 2) return new SkeinError('RUN_NOT_FOUND', `no run has the id ${asked}`);
  return new SkeinError(
    'RUN_NOT_FOUND',
    `${state.backlog.size > 0 ? 'at least ' : ''}${begun.length} runs have an id that begins with ${asked}: ${commaList(
      begun.map(({ shortId, spec }) => `${shortId} (${spec.name})`),
      NAMES_LISTED_MAX,
    )}`,
  );
}

function runsWithPrefix(state: CellState, prefix: string): RunRecord[] {
  const jobs = storedJobsWithPrefix(state, prefix, NAMES_LISTED_MAX);
  const runs = [...runsNewestFirst(state)].filter(({ shortId }) => shortId.startsWith(prefix));
  return [...runs, ...jobs.map((job) => viewOfJob(state, job))];
}

/** Finds a module by its name or display name, or by a unique prefix of one. */
function findModule(run: RunRecord, name: string): ModuleRecord | SkeinError {
  const { modules } = run;
  const exact =
    moduleByName(run, name) ??
    modules.find((module) => module.item !== -1 && moduleTitle(module) === name) ??
    itemByLongerPath(run, name);
  if (exact !== undefined) return exact;
  const hasPrefix = (each: string): boolean => name !== '' && each.startsWith(name);
  const begun = modules.filter(
    (module) => hasPrefix(moduleName(module)) || hasPrefix(moduleTitle(module)),
  );
  // Prefer a `foreach` module to its items: `enc` matches `encode`, although `encode[0]` has the
  // same prefix.
  const own = begun.filter(({ item }) => item === -1);
  const found = own.length > 0 ? own : begun;
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const why =
    found.length === 0 ? 'no module called' : `${found.length} modules whose names begin with`;
  const known = (found.length === 0 ? modules : found).map(moduleTitle);
  return new SkeinError(
    'MODULE_NOT_FOUND',
    `run ${run.shortId} has ${why} ${JSON.stringify(name).slice(0, 200)}; it has ${commaList(known, NAMES_LISTED_MAX)}`,
  );
}
