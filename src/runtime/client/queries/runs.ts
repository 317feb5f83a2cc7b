/** The queries about runs and their modules. */
import type { RunPhase, RunSpec } from '../../../core/cell/spec/types.ts';
import {
  type CellState,
  type ModuleRecord,
  type RunRecord,
  isRunFinal,
} from '../../../core/cell/state/state.ts';
import { clusterSlots } from '../../../core/cell/streams/window.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { wholeBytes } from '../../../core/lib/patched-bytes.ts';
import { explainCache } from '../../../core/plan/explain/cache.ts';
import { Explainer } from '../../../core/plan/explain/explain.ts';
import { SkeinError } from '../../../errors.ts';
import type { ModuleExplanation, RunListOptions } from '../../api.ts';
import { moduleLogs } from '../../logs/view.ts';
import { packsNeeded, readableModule, withAllLogs, withValuesOfRuns } from '../../packs/filled.ts';
import { runProgress } from '../../progress/view.ts';
import { deliveryView } from '../views/delivery.ts';
import { dryRun } from '../views/dry-run.ts';
import { moduleExecutions, startTimesOf } from '../views/executions.ts';
import { moduleExplanation, runExplanation } from '../views/explanations.ts';
import { adviceField } from '../views/usage.ts';
import { lazyRunResults } from '../views/results.ts';
import { listWithJobs, newestWithJobs } from '../views/listed-jobs.ts';
import { runTable } from '../views/run-table.ts';
import { lazyRunView, listRuns, moduleView, runSummary } from '../views/views.ts';
import { modulePositions, moduleQuery, runQuery } from './find.ts';
import { type QueryTools, fields, listOf, nothing, query, text, unchecked } from './query.ts';
import { keptRuns } from '../../../core/cell/retention/kept.ts';
import { recentOverrides } from '../../../core/cell/retention/overrides.ts';
import { clusterRetention } from '../../../core/cell/retention/settings.ts';
import { blobRefs } from '../../../core/cell/state/files/blob-refs.ts';
import { hasOpaque } from '../../../core/lib/values/output-values.ts';
import { prepareShownValues } from '../../../core/lib/values/shown-values.ts';
import { filledModule } from '../../../core/cell/state/packs/contents.ts';
import type { Solves } from '../../pins/predicted-packages.ts';
import { pastClaim } from '../views/past-claim.ts';
import { findWaitingRun, isCancelled } from '../../../core/cell/rules/backlog/cancel-runs.ts';
import {
  selectionOfList,
  selectionOfPage,
  selectRuns,
  type SelectionRequest,
} from '../views/run-selection.ts';
import type { DueTimes } from '../../../core/cell/state/backlog/lane.ts';

const RUNS_LISTED_MAX = 10_000;

type RunFilter = {
  readonly limit?: number;
  readonly phase?: RunPhase | '';
  readonly list?: RunListOptions;
};

const isSolves = fields<Solves>({
  node: text,
  pins: listOf(fields({ name: text, arch: text, id: text, lock: text })),
  failures: listOf(fields({ name: text, reason: text })),
});

const dryRunArgument = fields<{ bytes: string; solves?: Solves }>({
  bytes: text,
  solves: (value): value is Solves | undefined => value === undefined || isSolves(value),
});

export const runQueries = {
  runs: query(fields<RunFilter>({}), runsListed),
  selectRuns: query(
    fields<SelectionRequest>({ selection: text, requestKey: text, action: unchecked }),
    (state, request, { context, slice }) =>
      selectRuns(state, request, listTime(state, context).now, slice),
  ),
  /** Says which of the runs with these whole IDs are cancelled, and which have not started since. */
  cancelProgress: query(
    fields<{ runs: readonly string[]; since: number }>({ runs: listOf(text), since: unchecked }),
    (state, { runs, since }) => ({
      cancelled: runs.filter((id) => isCancelled(state, id)).length,
      waiting: runs.filter((id) => findWaitingRun(state, id, since) !== undefined),
    }),
  ),
  resolve: runQuery((state, run) => ({
    number: run.number,
    requestKey: run.requestKey,
    final: isRunFinal(run.phase),
    summary: runSummary(state, run),
  })),
  run: runQuery((state, run, { context, slice, packs }) => {
    const needed = packsNeeded(run, packs);
    if (needed !== undefined) return needed;
    const explainer = new Explainer(state, context());
    const explain = ({ index }: ModuleRecord): string => explainer.summary(run.modules[index]!);
    return lazyRunView(state, run, explain, slice, packs);
  }),
  spec: runQuery((state, run, { slice }) => keptSpec(state, run, slice)),
  table: runQuery((state, run, { slice }) => runTable(state, run, slice)),
  results: runQuery(function* (state, run, { slice, packs }) {
    const kept = yield* keptSpec(state, run, slice);
    const spec = kept instanceof SkeinError ? undefined : kept;
    return packsNeeded(run, packs, 'values') ?? (yield* lazyRunResults(run, spec, slice, packs));
  }),
  progress: runQuery((state, run, { context }) => {
    const { now = state.now, progress = () => undefined, outlook } = context();
    return runProgress(state, run, now, progress, startTimesOf(now, outlook));
  }),
  explainRun: runQuery((state, run, { context, slice }) => {
    const known = context();
    return runExplanation(state, run, new Explainer(state, known), known.now ?? 0, slice);
  }),
  /** `bytes` is the encoded run, as a text with one character per byte. */
  dryRun: query(dryRunArgument, function* (state, { bytes, solves }, { context, slice, packs }) {
    const encoded = Uint8Array.from(bytes, (one) => one.charCodeAt(0));
    const spec = yield* state.hooks.decodeSubmit(encoded, slice);
    if (spec === undefined) return new SkeinError('REQUEST_INVALID', 'the run cannot be decoded');
    const { evaluateCondition, packageRequest } = context();
    return yield* withValuesOfRuns(packs, (fill) =>
      dryRun(state, spec, evaluateCondition, slice, fill, { evaluate: packageRequest, solves }),
    );
  }),
  keptRuns: query(nothing, (state) =>
    keptRuns(state)
      .sort((a, b) => b.submittedAt - a.submittedAt)
      .map((run) => runSummary(state, run)),
  ),
  retention: query(nothing, (state) => ({
    ...clusterRetention(state),
    overrides: recentOverrides(state),
  })),
  delivery: runQuery(deliveryView),
  streamingSlots: query(nothing, (state) => clusterSlots(state)),
  hasRequestKey: query(fields({ key: text }), (state, { key }) => state.requests.has(key)),
  runBlobs: runQuery((_, run) => [...new Set(Array.from(blobRefs(run), ({ cid }) => cid))]),
  modulePositions: query(fields({ run: text, modules: listOf(text) }), modulePositions),
  module: moduleQuery(function* (state, module, { context, packs, slice }, { skipsAdvice }) {
    const whole = readableModule(module, packs);
    if (whole instanceof SkeinError) return whole;
    const advice = skipsAdvice === true ? {} : adviceField(module);
    const values = whole.outcome?.values ?? {};
    // The state may change while large values are written, so the view is built from a copy.
    const shown = hasOpaque(values) ? filledModule(whole, packs) : whole;
    if (shown !== whole) yield* prepareShownValues(values, slice);
    const explain = (): string =>
      module.phase === shown.phase ? new Explainer(state, context()).summary(module) : '';
    const view = moduleView(state, module.run, shown, explain);
    return { ...view, ...advice };
  }),
  executions: moduleQuery((state, module, { context }) => {
    const { now = state.now, outlook } = context();
    return moduleExecutions(state, module, startTimesOf(now, outlook));
  }),
  moduleLogs: moduleQuery((state, module, { packs }) => {
    const whole = withAllLogs(module, packs);
    return whole instanceof SkeinError ? whole : moduleLogs(state, whole);
  }),
  pastClaim: moduleQuery(pastClaim),
  explainModule: moduleQuery(explainModule),
};

/**
 * Explains why a module is in its current phase. If the module is still stopping after its run was
 * cancelled, the run's original specification is loaded, because only that contains the module's
 * grace period.
 */
function* explainModule(
  state: CellState,
  module: ModuleRecord,
  { context, slice, packs }: QueryTools,
): Generator<undefined, ModuleExplanation | SkeinError> {
  const cache = yield* withValuesOfRuns(packs, (fill) => explainCache(state, module, slice, fill));
  if (cache instanceof SkeinError) return cache;
  const answer = (by: Explainer): ModuleExplanation => ({
    ...moduleExplanation(module, by),
    ...(cache && { cache }),
  });
  const known = context();
  const explainer = new Explainer(state, known);
  if (!explainer.isStopping(module)) return answer(explainer);
  const whole = yield* keptSpec(state, module.run, slice);
  const spec = whole instanceof SkeinError ? undefined : whole.modules[module.template];
  return answer(new Explainer(state, { ...known, keptSpec: () => spec }));
}

/** Returns the specification that a run was submitted with, even if the run has finished. */
function* keptSpec(
  state: CellState,
  { summary, spec, source, shortId }: RunRecord,
  slice: Slice,
): Generator<undefined, RunSpec | SkeinError> {
  if (!summary) return spec;
  const whole =
    source === null ? undefined : yield* state.hooks.decodeSubmit(wholeBytes(source), slice);
  return (
    whole ??
    new SkeinError('RUN_SPEC_GONE', `the specification of run ${shortId} is no longer retained`)
  );
}

function listTime(state: CellState, context: QueryTools['context']): DueTimes {
  const { now = state.now, wall = now } = context();
  return { now, wall };
}

function* runsListed(
  state: CellState,
  { limit, phase, list }: RunFilter,
  { context, slice }: QueryTools,
) {
  if (list !== undefined) {
    const time = listTime(state, context);
    const found = yield* listWithJobs(state, list, time, slice);
    if (found instanceof SkeinError) return found;
    if (list.selectsAll === true && list.state !== undefined)
      return { ...found, ...(yield* selectionOfList(state, list, list.state, time, slice)) };
    return { ...found, selection: selectionOfPage(state, found.runs) };
  }
  const bound =
    typeof limit === 'number' && limit > 0 ? Math.min(limit, RUNS_LISTED_MAX) : RUNS_LISTED_MAX;
  if (state.backlog.size > 0)
    return newestWithJobs(state, bound, phase || undefined).map((run) => runSummary(state, run));
  return listRuns(state, {
    limit: bound,
    ...(phase === undefined || phase === '' ? {} : { phase }),
  });
}
