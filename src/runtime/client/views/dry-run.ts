/**
 * Predicts what a run would execute and reuse. It builds the run's record outside the state, and
 * advances it with the leader's lookups and the reducer's rules until only real work is left.
 */
import { bypassesCache } from '../../../core/cell/cache/bypass.ts';
import { usesPackages } from '../../../core/cell/cache/scope.ts';
import { addUsers, pinnedKinds, usesPins } from '../../../core/cell/images/pins.ts';
import { cachedResults } from '../../../core/cell/lookups/lookups.ts';
import { mustExecute } from '../../../core/cell/lookups/replacing.ts';
import { resumedResult } from '../../../core/cell/lookups/resumed.ts';
import { isCached } from '../../../core/cell/rules/reuse/cache.ts';
import { applyDecision } from '../../../core/cell/rules/decide.ts';
import { begin, endModule, releaseBehind } from '../../../core/cell/rules/finish.ts';
import { isResumed } from '../../../core/cell/rules/reuse/resume.ts';
import { reused, reusedOutcome } from '../../../core/cell/rules/reuse/reuse.ts';
import { resumeProblem } from '../../../core/cell/secrets/builds.ts';
import { secretsProblem } from '../../../core/cell/secrets/lookup.ts';
import { checkInSlices } from '../../../core/cell/spec/run-spec.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { CellEvent, RunSpec } from '../../../core/cell/spec/types.ts';
import { needsNewer, unknownAt } from '../../../core/cell/spec/versioned-fields.ts';
import { specOf, findRun } from '../../../core/cell/state/accessors.ts';
import { SUCCESS, isUnanswered } from '../../../core/cell/state/conditions.ts';
import { withAlignedValues } from '../../../core/cell/state/failed-values/rule.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import { moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import { setOutcome } from '../../../core/cell/state/mutate.ts';
import { newRunInSlices } from '../../../core/cell/state/run-record.ts';
import {
  createCell,
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { awaitsCondition } from '../../../core/cell/state/waves.ts';
import { type CellId } from '../../../core/lib/ids.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { explainCache, type CacheExplanation } from '../../../core/plan/explain/cache.ts';
import { SkeinError, type ErrorCode } from '../../../errors.ts';
import { resumeRefusal } from '../chains/continuations.ts';
import type { EvaluateCondition } from '../../../ports/conditions.ts';
import type { DryRunModule } from '../../api/dry-run.ts';
import { decisionOf } from '../../leader/conditions.ts';
import type { FillValues } from '../../../core/cell/state/packs/contents.ts';
import type { OpenDryRun } from '../../pins/dry-run-solves.ts';
import {
  PredictedPackages,
  type PackageOutlook,
  type PackageSources,
} from '../../pins/predicted-packages.ts';
import { reportedNote } from '../../../core/cell/state/names/titled-note.ts';
import { awaitedRows } from '../../../core/cell/state/lists/row-waits.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

/** Looking up one module costs this many `Slice` steps. */
const MODULE_STEPS = 200;
/** Explaining a miss copies whole runs. Misses are explained until this many records were copied. */
const EXPLAINED_RECORDS_MAX = 100_000;

type Verdict = Pick<DryRunModule, 'action' | 'reason'>;

const LACKS_ARTIFACTS: Verdict = {
  action: 'run',
  reason: 'the artifacts of its earlier result are not available',
};

export function* dryRun(
  state: CellState,
  given: RunSpec,
  evaluate: EvaluateCondition | undefined,
  slice: Slice,
  fill: FillValues = (run) => run,
  sources: PackageSources = {},
): Generator<undefined, OpenDryRun | SkeinError> {
  const checked = yield* checkInSlices(given, slice);
  if ('code' in checked) return new SkeinError(checked.code, checked.message);
  const feature = unknownAt(state.level, given);
  if (feature !== undefined) return needsNewer(feature);
  // A wave barrier would only hide what can be known about later waves.
  const { policy: _policy, occasion: _occasion, ...spec } = withAlignedValues(state.level, given);
  const number = lastNumber(state) + 1;
  const home = { cell: state.cellId as CellId, number };
  const init = { home, number, spec, requestKey: '', at: state.now, revision: 0 };
  const run = yield* newRunInSlices(init, checked, slice);
  const unusable = secretsProblem(state, run);
  if (unusable !== undefined) return new SkeinError('SECRET_UNAVAILABLE', unusable);
  const before = spec.resumes && findRun(state, spec.resumes.run);
  const refusal = before && resumeProblem(before);
  if (refusal !== undefined) return new SkeinError(refusal.code, refusal.message);
  const outdated = yield* resumeRefusal(state, given, slice);
  if (outdated?.type === 'error')
    return new SkeinError(outdated.code as ErrorCode, outdated.message);
  const seen = before
    ? { ...state, runs: new Map(state.runs).set(before.number, fill(before)) }
    : state;
  const packages = new PredictedPackages(
    { ...seen, runs: new Map(seen.runs).set(number, run) },
    sources,
  );
  const prediction = new Prediction(seen, run, slice, fill, packages);
  yield* prediction.advance(evaluate);
  const modules = yield* prediction.list();
  const unsolved = [...packages.unsolved.values()];
  return { name: spec.name, modules, ...(unsolved.length > 0 && { unsolved }) };
}

class Prediction {
  /** The cell's state, which is only read. */
  readonly #state: CellState;
  /** An empty cell, which is given to every rule that writes. */
  readonly #scratch: CellState;
  readonly #run: RunRecord;
  readonly #slice: Slice;
  readonly #fill: FillValues;
  readonly #packages: PredictedPackages;
  readonly #events: CellEvent[] = [];
  readonly #verdicts = new Map<ModuleRecord, Verdict>();
  #explainedRecords = 0;

  constructor(
    state: CellState,
    run: RunRecord,
    slice: Slice,
    fill: FillValues,
    packages: PredictedPackages,
  ) {
    this.#state = state;
    const empty = createCell(state.hooks);
    // `foreach: nodes` reads the cell's nodes.
    const { level, now, sessions, sessionOfNode } = state;
    const tables = { ...empty.tables, nodes: state.tables.nodes, sleepers: state.tables.sleepers };
    this.#scratch = { ...empty, level, now, sessions, sessionOfNode, tables };
    this.#run = run;
    this.#slice = slice;
    this.#fill = fill;
    this.#packages = packages;
  }

  *advance(evaluate: EvaluateCondition | undefined): Generator<undefined, void> {
    const { modules } = this.#run;
    const queue = modules.filter(({ waitingOn }) => waitingOn === 0);
    for (const module of queue)
      if (module.phase === 'waiting' && begin(this.#scratch, module, this.#events))
        releaseBehind(this.#scratch, module, this.#events);
    for (const module of queue) {
      if (awaitsCondition(module)) {
        const decision =
          evaluate && (yield* decisionOf(this.#scratch, module, evaluate, this.#slice));
        if (decision) applyDecision(this.#scratch, module, decision, this.#events);
      } else if (
        ['ready', 'waiting'].includes(module.phase) &&
        module.waitingOn === 0 &&
        !this.#verdicts.has(module)
      )
        this.#verdicts.set(module, yield* this.#lookUp(module));
      for (const event of this.#events.splice(0))
        if (event.type === 'module') queue.push(modules[event.module]!);
        else if (event.type === 'expanded')
          for (const item of producersOf(this.#run, event.module)) queue.push(item);
      if (this.#slice.spent(MODULE_STEPS)) yield undefined;
    }
  }

  *list(): Generator<undefined, DryRunModule[]> {
    const rows: DryRunModule[] = [];
    for (const [position, { name }] of this.#run.spec.modules.entries()) {
      const items = producersOf(this.#run, position);
      for (const module of items.length === 0 ? [this.#run.modules[position]!] : items) {
        const verdict =
          isFinal(module.phase) && module.reusedFrom === 0
            ? ended(module)
            : (this.#verdicts.get(module) ?? blocked(module));
        rows.push({ name: moduleTitle(module), module: name, ...verdict });
        if (this.#slice.spent(MODULE_STEPS)) yield undefined;
      }
    }
    return rows;
  }

  *#lookUp(module: ModuleRecord): Generator<undefined, Verdict> {
    const spec = specOf(module);
    const earlier = resumedResult(this.#state, module);
    if (typeof earlier === 'object' && this.#take(module, earlier))
      return { action: 'reuse', reason: `it succeeded in run ${earlier.run.shortId}` };
    if (earlier !== undefined && spec.effectful && this.#run.spec.resumes!.isRerun !== true) {
      const note = sentence('effectNotRepeated', { run: this.#run.spec.resumes!.run });
      endModule(this.#scratch, module, 'failed', note, this.#events);
      return ended(module);
    }
    const hits = cachedResults(this.#state, module);
    const cached = this.#takeCached(module, hits);
    if (cached !== undefined) return { action: 'reuse', reason: cached };
    const mayHit = isCached(spec) && !mustExecute(module);
    const mayResume = isResumed(module) && earlier === undefined && !spec.effectful;
    if (usesPins(spec) && (mayHit || mayResume)) {
      const outlook = this.#packages.outlookOf(module);
      if (outlook === undefined) return unresolved(module);
      return yield* this.#lookUpWithPackages(module, outlook, { mayHit, mayResume });
    }
    if (usesPackages(spec) && mayHit)
      return { action: 'unknown', reason: 'it depends on the packages that uv installs' };
    if (hits.length > 0 || typeof earlier === 'object') return LACKS_ARTIFACTS;
    if (mayHit) return { action: 'run', reason: missText(yield* this.#explain(module)) };
    const reason = earlier === 'unusable' ? 'its inputs have changed' : whyExecuted(module);
    return { action: 'run', reason };
  }

  *#lookUpWithPackages(
    module: ModuleRecord,
    { solved, failure, assumed }: PackageOutlook,
    { mayHit, mayResume }: { readonly mayHit: boolean; readonly mayResume: boolean },
  ): Generator<undefined, Verdict> {
    if (failure !== undefined) {
      endModule(this.#scratch, module, 'failed', failure, this.#events);
      return ended(module);
    }
    // The report of a resume would present an assumed result as certain.
    if (mayResume && solved === undefined) return unresolved(module);
    if (solved !== undefined) {
      // The explanation of a miss compares the run's pins with the earlier ones.
      addUsers(this.#scratch, this.#run, solved, [module.template]);
      const earlier = resumedResult(this.#state, module, [solved]);
      if (typeof earlier === 'object' && this.#take(module, earlier))
        return { action: 'reuse', reason: `it succeeded in run ${earlier.run.shortId}` };
    }
    let hasResult = false;
    for (const pin of solved === undefined ? assumed : [solved, ...assumed]) {
      const hits = cachedResults(this.#state, module, { images: [pin] });
      hasResult ||= hits.length > 0;
      const cached = this.#takeCached(module, hits);
      if (cached === undefined) continue;
      addUsers(this.#scratch, this.#run, pin, [module.template]);
      const proviso =
        pin === solved ? '' : `, unless its packages have newer builds for ${pin.arch}`;
      return { action: 'reuse', reason: cached + proviso };
    }
    const isSettled = solved !== undefined && assumed.length === 0;
    if (mayResume && !isSettled) return unresolved(module);
    if (hasResult) return LACKS_ARTIFACTS;
    if (!mayHit) return { action: 'run', reason: whyExecuted(module) };
    const found = yield* this.#explain(module);
    if (found?.code === 'unknown' && !isSettled) return unresolved(module);
    return { action: 'run', reason: missText(found) };
  }

  /** Ends a module with the first usable one of its cached results, and says where that is from. */
  #takeCached(module: ModuleRecord, hits: readonly ModuleRecord[]): string | undefined {
    const hit = hits.find((source) => this.#take(module, source));
    if (hit === undefined) return undefined;
    const { shortId } = this.#state.runs.get(hit.reusedFrom) ?? hit.run;
    return `it has a cached result from run ${shortId}`;
  }

  /** Ends a module with the result of `source`, if the reducer would. */
  #take(module: ModuleRecord, source: ModuleRecord): boolean {
    const whole = source.outcome?.packedValues && this.#fill(source.run).modules[source.index];
    const kept = reusedOutcome(this.#state, module, whole ?? source);
    if (kept === undefined) return false;
    setOutcome(this.#scratch, module, kept.outcome, kept.valuesBytes);
    Object.assign(module, reused(source, this.#scratch.now));
    endModule(this.#scratch, module, 'succeeded', '', this.#events);
    return true;
  }

  *#explain(module: ModuleRecord): Generator<undefined, CacheExplanation | undefined> {
    if (this.#explainedRecords >= EXPLAINED_RECORDS_MAX) return undefined;
    this.#explainedRecords += this.#run.modules.length;
    return yield* explainCache(this.#state, module, this.#slice, this.#fill);
  }
}

function missText(found: CacheExplanation | undefined): string {
  const { text = 'not cached', changes = [] } = found ?? {};
  if (found?.code === 'unknown') return `no connected node has a matching result; ${text}`;
  return changes.length === 0 ? text : `${text}: ${changes.map((one) => one.text).join(', ')}`;
}

function unresolved(module: ModuleRecord): Verdict {
  const kinds = pinnedKinds(specOf(module)).join(' and ');
  return { action: 'unknown', reason: `it depends on its ${kinds}, which a node must resolve` };
}

function ended({ run, phase, note }: ModuleRecord): Verdict {
  return { action: phase === 'failed' ? 'fail' : 'skip', reason: reportedNote(run, note) };
}

/** Says why a module executes without a look at the cache. */
function whyExecuted(module: ModuleRecord): string {
  const { noCache, resumes } = module.run.spec;
  const spec = specOf(module);
  if (spec.wait !== undefined) return 'it waits, and has no earlier answer';
  if (!isCached(spec))
    return resumes === undefined
      ? 'it has no result cache'
      : 'it has no reusable success in the resumed run';
  if (noCache === true) return 'the run has --no-cache';
  return bypassesCache(module)
    ? 'it is named in --rerun'
    : 'a dependency without outputs runs again';
}

/** Says what is known about a module while one of its dependencies has yet to run. */
function blocked(module: ModuleRecord): Verdict {
  const spec = specOf(module);
  const { condition, needs } = spec;
  if (condition?.under === 0) return { action: 'skip', reason: 'its condition is false' };
  // The condition of an existing item that waits only for its own rows has been evaluated.
  const [row] = module.item === -1 || isUnanswered(module) ? [] : awaitedRows(module);
  const need =
    row ?? needs.map((at) => module.run.modules[at]!).find(({ phase }) => !isFinal(phase));
  if (need === undefined) return { action: 'unknown', reason: 'its condition was not evaluated' };
  const name = moduleTitle(need);
  if (!row && condition !== undefined && (condition.open || (condition.under & SUCCESS) === 0))
    return { action: 'unknown', reason: `its condition is decided once ${name} has finished` };
  if (isResumed(module) || (isCached(spec) && !bypassesCache(module)))
    return { action: 'unknown', reason: `it depends on what ${name} produces` };
  const when = (condition?.under ?? SUCCESS) === SUCCESS ? `if ${name} succeeds` : `after ${name}`;
  return { action: 'run', reason: `${whyExecuted(module)}; it starts ${when}` };
}
