/**
 * Answers named queries from a cell's state as JSON, for this node or for one that forwarded the
 * query.
 */
import { paramSummary } from '../../core/cell/spec/param-text.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../core/cell/state/state.ts';
import { itemByLongerPath, moduleTitle } from '../../core/cell/state/item-names.ts';
import { legacyNamesIn } from '../../core/cell/state/names/legacy-names.ts';
import { findRun, isLatest, moduleName, runsNewestFirst } from '../../core/cell/state/accessors.ts';
import { sealedSecret } from '../../core/cell/secrets/lookup.ts';
import { Explainer, type ExplainInit } from '../../core/plan/explain/explain.ts';
import { pinnedImages } from '../../core/cell/images/pins.ts';
import { explainCache } from '../../core/plan/explain/cache.ts';
import { workLoss } from '../../core/plan/explain/loss.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';
import type { Json, RunPhase, RunSpec } from '../../core/cell/spec/types.ts';
import { commaList } from '../../core/text/list.ts';
import { SkeinError } from '../../errors.ts';
import { answerNeeds } from '../blobs/needs.ts';
import { answerRemovedRuns } from './events/removed-runs.ts';
import { blobHolders } from '../blobs/offline-holders.ts';
import { queueExplanation } from './views/queue-groups.ts';
import { dryRun } from './views/dry-run.ts';
import type { EvaluateCondition } from '../../ports/conditions.ts';
import { queueView } from './views/queue-view.ts';
import { activity, type Leaders } from './views/activity.ts';
import { startTimesOf, moduleExecutions } from './views/executions.ts';
import { moduleExplanation, runExplanation } from './views/explanations.ts';
import { placeClaims, type CarriedClaim } from '../../core/cell/rules/carried-claims.ts';
import { NAMES_LISTED_MAX } from '../limits.ts';
import type { Cid, Fence, NodeId } from '../../core/lib/ids.ts';
import type { Progress } from '../../ports/executor.ts';
import type { RunListOptions } from '../api.ts';
import { listReceivers } from '../notifications/views.ts';
import { runProgress } from '../progress/view.ts';
import { moduleLogs } from '../logs/view.ts';
import { listOfRuns } from './views/run-list.ts';
import { runResults } from './views/results.ts';
import { runTable } from './views/run-table.ts';
import { listAudit, listTokens } from './access-queries.ts';
import { listRows } from './tables.ts';
import { listRuns, moduleView, nodeWork, runSummary, runViewInSlices } from './views/views.ts';
import { acceptedWrites } from './write-ids.ts';
import { findTriggers, listTriggers } from '../triggers/views.ts';
import { fileAdmission, listSeenFiles, watchedTriggers } from '../triggers/watch-queries.ts';
import { recordedAnswer } from '../waits/views.ts';
import { listSecrets } from '../secrets/list-secrets.ts';
import { sealedWith } from '../secrets/sealed-rows.ts';
import { sleeperOf } from '../../core/cell/tables/sleepers.ts';
import { imageHistory } from '../images/history.ts';
import { readableModule, readableRun, withAllLogs, withValuesOfRuns } from '../packs/filled.ts';
import type { LoadedPacks } from '../../core/cell/state/packs/contents.ts';

export const RUNS_LISTED_MAX = 10_000;

/**
 * Returns what the responding node knows beyond the replicated state. It is called only for queries
 * that need it.
 */
export type QueryContext = () => Omit<ExplainInit, 'progress'> & {
  /** Returns the last progress report received for an execution. */
  readonly progress?: (fence: Fence) => Progress | undefined;
  /** Returns the age in milliseconds of a run that finished at `finishedAt` on the log's clock. */
  readonly ageOf?: (finishedAt: number) => number;
  /** The leadership history observed by the responding node. */
  readonly leaders?: Leaders;
  /** How many milliseconds the log's clock has recently jumped ahead of real time. */
  readonly leaptMs?: number;
  readonly evaluateCondition?: EvaluateCondition | undefined;
};

/** Answers a query. Queries that list all modules of a run yield between slices of work. */
export function* answerInSlices(
  state: CellState,
  context: QueryContext,
  query: string,
  argument: Json,
  slice: Slice,
  packs: LoadedPacks = new Map(),
): Generator<undefined, Json | SkeinError> {
  const run = typeof argument === 'string' ? findRun(state, argument) : undefined;
  if (query === 'run' && run !== undefined) {
    const whole = readableRun(run, packs);
    if (whole instanceof SkeinError) return whole;
    const explainer = new Explainer(state, context());
    const explain = ({ index }: ModuleRecord): string => explainer.summary(run.modules[index]!);
    return plain(yield* runViewInSlices(state, whole, explain, slice));
  }
  if (query === 'spec' && run !== undefined) return plain(yield* keptSpec(state, run, slice));
  if (query === 'table' && run !== undefined) return plain(yield* runTable(state, run, slice));
  if (query === 'results' && run !== undefined) {
    const spec = yield* keptSpec(state, run, slice);
    const whole = readableRun(run, packs, 'values');
    if (whole instanceof SkeinError) return whole;
    return plain(yield* runResults(whole, spec instanceof SkeinError ? undefined : spec, slice));
  }
  if (query === 'explainRun' && run !== undefined) {
    const known = context();
    return plain(
      yield* runExplanation(state, run, new Explainer(state, known), known.now ?? 0, slice),
    );
  }
  if (query === 'dryRun') {
    const bytes = bytesOfArgument(argument);
    const spec = yield* state.hooks.decodeSubmit(bytes, slice);
    if (spec === undefined) return new SkeinError('REQUEST_INVALID', 'the run cannot be decoded');
    return plain(
      yield* withValuesOfRuns(packs, (fill) =>
        dryRun(state, spec, context().evaluateCondition, slice, fill),
      ),
    );
  }
  if (query === 'answer') return plain(recordedAnswer(state, argument));
  if (query === 'explainModule')
    return yield* explainModule(state, context, argument, slice, packs);
  if (query === 'explainQueue')
    return plain(yield* queueExplanation(state, new Explainer(state, context()), slice));
  if (query === 'activity') {
    const { now = state.now, leaders = [] } = context();
    return plain(yield* activity(state, now, leaders, slice));
  }
  if (query === 'nodeLoss' && typeof argument === 'string')
    return plain(yield* workLoss(state, argument as NodeId, slice));
  if (query === 'blobHolders' && typeof argument === 'string')
    return yield* blobHolders(state, argument as Cid, slice);
  if (query === 'imageHistory') return imageHistory(state, argument);
  if (query === 'pinnedImages') return pinnedImages(state);
  return answerAtOnce(state, context, query, argument, packs);
}

/**
 * Explains why a module is in its current phase. If the module is still stopping after its run was
 * cancelled, the run's original specification is loaded, because only that contains the module's
 * grace period.
 */
function* explainModule(
  state: CellState,
  context: QueryContext,
  argument: Json,
  slice: Slice,
  packs: LoadedPacks,
): Generator<undefined, Json | SkeinError> {
  const module = withModule(state, argument, (found) => found);
  if (module instanceof SkeinError) return module;
  const cache = yield* withValuesOfRuns(packs, (fill) => explainCache(state, module, slice, fill));
  if (cache instanceof SkeinError) return cache;
  const answer = (by: Explainer): Json =>
    plain({ ...moduleExplanation(module, by), ...(cache && { cache }) });
  const known = context();
  const explainer = new Explainer(state, known);
  if (!explainer.isStopping(module)) return answer(explainer);
  const whole = yield* keptSpec(state, module.run, slice);
  const spec = whole instanceof SkeinError ? undefined : whole.modules[module.template];
  return answer(new Explainer(state, { ...known, keptSpec: () => spec }));
}

/** Reads the argument `{ bytes }`, a text with one character per byte. Anything else has no bytes. */
function bytesOfArgument(argument: Json): Uint8Array {
  const { bytes } = (argument ?? {}) as { readonly bytes?: Json };
  return Uint8Array.from(typeof bytes === 'string' ? bytes : '', (one) => one.charCodeAt(0));
}

/** Returns the specification that a run was submitted with, even if the run has finished. */
function* keptSpec(
  state: CellState,
  { summary, spec, source, shortId }: RunRecord,
  slice: Slice,
): Generator<undefined, RunSpec | SkeinError> {
  if (!summary) return spec;
  const whole = source === null ? undefined : yield* state.hooks.decodeSubmit(source, slice);
  return (
    whole ??
    new SkeinError('RUN_SPEC_GONE', `the specification of run ${shortId} is no longer retained`)
  );
}

export function answerQuery(
  state: CellState,
  context: QueryContext,
  query: string,
  argument: Json,
): Json | SkeinError {
  return runToCompletion((slice) => answerInSlices(state, context, query, argument, slice));
}

function placedClaims(state: CellState, argument: Json): Json | SkeinError {
  const { node, claims } = (argument ?? {}) as { readonly node?: Json; readonly claims?: Json };
  const isClaim = (one: unknown): one is CarriedClaim =>
    typeof (one as CarriedClaim | null)?.runId === 'string';
  if (typeof node !== 'string' || !Array.isArray(claims))
    return new SkeinError(
      'REQUEST_INVALID',
      'a placeClaims query requires a node and a list of claims',
    );
  return plain(placeClaims(state, node as NodeId, (claims as unknown[]).filter(isClaim)));
}

function answerAtOnce(
  state: CellState,
  context: QueryContext,
  query: string,
  argument: Json,
  packs: LoadedPacks,
): Json | SkeinError {
  switch (query) {
    case 'runs':
      return runsListed(state, argument);
    case 'run':
    case 'spec':
    case 'table':
    case 'results':
    case 'explainRun':
      return unknownRun(state, argument);
    case 'modulePositions':
      return modulePositions(state, argument);
    case 'module':
      return withModule(state, argument, (module, run) => {
        const whole = readableModule(module, packs);
        if (whole instanceof SkeinError) return whole;
        const explainer = new Explainer(state, context());
        return plain(moduleView(state, run, whole, () => explainer.summary(module)));
      });
    case 'executions':
      return withModule(state, argument, (module) => {
        const { now = state.now, outlook } = context();
        return plain(moduleExecutions(state, module, startTimesOf(now, outlook)));
      });
    case 'progress':
      return withRun(state, argument, (run) => {
        const { now = state.now, progress = () => undefined, outlook } = context();
        return plain(runProgress(state, run, now, progress, startTimesOf(now, outlook)));
      });
    case 'moduleLogs':
      return withModule(state, argument, (module) => {
        const whole = withAllLogs(module, packs);
        return whole instanceof SkeinError ? whole : plain(moduleLogs(state, whole));
      });
    case 'nodeWork':
      return typeof argument === 'string'
        ? plain(nodeWork(state, argument))
        : new SkeinError('REQUEST_INVALID', 'a nodeWork query requires a node ID');
    case 'rows': {
      const rows = listRows(state, argument);
      return rows instanceof SkeinError ? rows : plain(rows);
    }
    case 'wakeAddress':
      return plain(sleeperOf(state, argument as NodeId)?.wakeable?.address ?? null);
    case 'receivers': {
      const receivers = listReceivers(state);
      return receivers instanceof SkeinError ? receivers : plain(receivers);
    }
    case 'tokens':
    case 'audit': {
      const items = (query === 'tokens' ? listTokens : listAudit)(state, argument);
      return items instanceof SkeinError ? items : plain(items);
    }
    case 'secrets': {
      const secrets = listSecrets(state, argument);
      return secrets instanceof SkeinError ? secrets : plain(secrets);
    }
    case 'sealedWith':
      return plain(sealedWith(state, argument));
    case 'secret':
      return plain(sealedSecret(state, typeof argument === 'string' ? argument : ''));
    case 'triggers':
    case 'trigger': {
      const items = query === 'trigger' ? findTriggers(state, argument) : listTriggers(state);
      return items instanceof SkeinError ? items : plain(items);
    }
    case 'watchedTriggers':
      return plain(watchedTriggers(state, argument));
    case 'fileAdmission':
      return plain(fileAdmission(state, argument));
    case 'seenFiles':
      return listSeenFiles(state, argument);
    case 'acceptedWrites':
      return typeof argument === 'string'
        ? acceptedWrites(state, argument)
        : new SkeinError('REQUEST_INVALID', 'an acceptedWrites query requires a write ID prefix');
    case 'queue':
      return plain(queueView(state, context().now ?? 0));
    case 'blobNeeds': {
      const known = context();
      const { now = state.now, ageOf = (finishedAt) => now - finishedAt, leaptMs = 0 } = known;
      return answerNeeds(state, argument, { now, ageOf, leaptMs });
    }
    case 'resolve':
      return withRun(state, argument, (run) =>
        plain({
          number: run.number,
          requestKey: run.requestKey,
          final: isRunFinal(run.phase),
          summary: runSummary(state, run),
        }),
      );
    case 'removedRuns':
      return answerRemovedRuns(state, argument);
    case 'placeClaims':
      return placedClaims(state, argument);
    case 'counts':
      return { live: state.runs.size - state.finished.size, finished: state.finished.size };
    default:
      return new SkeinError('REQUEST_INVALID', `unknown query ${query}`);
  }
}

function runsListed(state: CellState, argument: Json): Json | SkeinError {
  if (argument === null || typeof argument !== 'object')
    return new SkeinError(
      'REQUEST_INVALID',
      'a runs query requires an object with a limit and a phase',
    );
  const { limit, phase, list } = argument as {
    limit?: number;
    phase?: RunPhase | '';
    list?: RunListOptions;
  };
  if (list !== undefined) {
    const reader = {
      nameOf: ({ spec }: RunRecord) => spec.name,
      isJob: ({ spec }: RunRecord) => spec.job !== undefined,
      paramsOf: ({ spec }: RunRecord) => paramSummary(spec),
      triggerKindOf: ({ spec }: RunRecord) => spec.trigger?.kind,
      summaryOf: (run: RunRecord) => runSummary(state, run),
    };
    const found = listOfRuns(runsNewestFirst(state), reader, list);
    return found instanceof SkeinError ? found : plain(found);
  }
  const bound =
    typeof limit === 'number' && limit > 0 ? Math.min(limit, RUNS_LISTED_MAX) : RUNS_LISTED_MAX;
  return plain(
    listRuns(state, { limit: bound, ...(phase === undefined || phase === '' ? {} : { phase }) }),
  );
}

/** Resolves module names to indexes, which is how log commands refer to modules. */
function modulePositions(state: CellState, argument: Json): Json | SkeinError {
  const { run: id, modules: names } = (argument ?? {}) as { run?: Json; modules?: Json };
  return withRun(state, id ?? null, (run) => {
    const found = (Array.isArray(names) ? names : []).map((name) => findModule(run, name));
    return (
      found.find((module) => module instanceof SkeinError) ??
      plain(found.map((module) => (module as ModuleRecord).index))
    );
  });
}

/**
 * Finds a module and passes it to `answer`.
 * @param argument `{ run, module }` as a user typed them, so either may be a prefix.
 */
function withModule<Answer>(
  state: CellState,
  argument: Json,
  answer: (module: ModuleRecord, run: RunRecord) => Answer,
): Answer | SkeinError {
  const { run: id, module: name } = (argument ?? {}) as { run?: Json; module?: Json };
  return withRun(state, id ?? null, (run) => {
    const module = findModule(run, name ?? null);
    return module instanceof SkeinError ? module : answer(module, run);
  });
}

function withRun<Answer>(
  state: CellState,
  argument: Json,
  answer: (run: RunRecord) => Answer,
): Answer | SkeinError {
  const found = typeof argument === 'string' ? findRun(state, argument) : undefined;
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
      ? [...runsNewestFirst(state)].filter(({ shortId }) =>
          shortId.startsWith(argument.toLowerCase()),
        )
      : [];
  const asked = JSON.stringify(argument).slice(0, 200);
  if (begun.length < 2) return new SkeinError('RUN_NOT_FOUND', `no run has the id ${asked}`);
  return new SkeinError(
    'RUN_NOT_FOUND',
    `${begun.length} runs have an id that begins with ${asked}: ${commaList(
      begun.map(({ shortId, spec }) => `${shortId} (${spec.name})`),
      NAMES_LISTED_MAX,
    )}`,
  );
}

/** Finds a module by its name, display name or legacy name, or by a unique prefix of one. */
function findModule(run: RunRecord, name: Json): ModuleRecord | SkeinError {
  const { modules } = run;
  const legacyNames = legacyNamesIn(run);
  const exact =
    modules.find((module) => moduleName(module) === name) ??
    modules.find((module) => module.item !== -1 && moduleTitle(module) === name) ??
    (typeof name === 'string'
      ? (modules.find((module) => legacyNames(module).includes(name)) ??
        itemByLongerPath(run, name))
      : undefined);
  if (exact !== undefined) return exact;
  const hasPrefix = (each: string): boolean =>
    typeof name === 'string' && name !== '' && each.startsWith(name);
  const current = modules.filter(
    (module) => hasPrefix(moduleName(module)) || hasPrefix(moduleTitle(module)),
  );
  const begun =
    current.length > 0 ? current : modules.filter((module) => legacyNames(module).some(hasPrefix));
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

/** Casts a view to `Json`. Views contain only JSON values. */
function plain(value: unknown): Json {
  return value as Json;
}
