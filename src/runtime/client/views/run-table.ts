/**
 * Builds a table of a run's modules with one array per column. It is a tenth of the size of the
 * full module views, so the web UI can use it to draw ten thousand modules.
 */
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { isExcused, conditionFieldsOf } from '../../../core/cell/state/conditions.ts';
import {
  countingTimes,
  executionsOf,
  readyAt,
} from '../../../core/cell/state/history/execution-history.ts';
import { itemName } from '../../../core/cell/state/names/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { RunTable } from '../../api.ts';
import { Demands } from './demands.ts';
import { newestSequence } from '../events/event-feed.ts';
import { nodeName, runSummary, shownNode, shownPhase } from './views.ts';
import { elapsesAt, openWaitsOf, timesOutAt, waitOf } from '../../../core/cell/waits/status.ts';
import { FAILURES_SHOWN_MAX } from '../../../core/cell/spec/limits.ts';
import { approversField } from '../../waits/views.ts';
import { pinnedPackages } from '../../../core/cell/images/package-pins.ts';
import { ShownRun } from './shown-run.ts';
import { shownErrorOf } from '../../../core/cell/state/names/exec-names.ts';
import { reportedNote } from '../../../core/cell/state/names/titled-note.ts';

type Columns<Table extends { readonly [name: string]: readonly unknown[] | undefined }> = {
  [name in keyof Table]-?: NonNullable<Table[name]>[number][];
};

/**
 * Building one row counts as this many steps of a `Slice`, the work budget for one event loop turn.
 */
const ROW_STEPS = 20;

/**
 * Builds the table over several event loop turns. It shows the run as it was at the time of the
 * call, even if the run changes in the meantime.
 */
export function* runTable(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, RunTable> {
  const sequence = newestSequence(state);
  const summary = runSummary(state, run);
  const packages = pinnedPackages(run.images);
  const nodes: string[] = [];
  const positions = new Map<string, number>([['', -1]]);
  const nodeOf = (node: NodeId | ''): number => {
    const known = positions.get(node);
    if (known !== undefined) return known;
    positions.set(node, nodes.length);
    return nodes.push(nodeName(state, node)) - 1;
  };
  const failures: RunTable['failures'][number][] = [];
  const columns: Columns<RunTable['modules']> = {
    name: [],
    phase: [],
    node: [],
    attempt: [],
    startedAfterMs: [],
    durationMs: [],
    readyAfterMs: [],
    filesMs: [],
    beganMs: [],
    needs: [],
    itemOf: [],
    demand: [],
  };
  const demands = new Demands(state, nodeOf);
  const past = new PastColumns(run.submittedAt);
  const items = new ItemNames();
  const terms: NonNullable<RunTable['terms']>[number][] = [];
  const cleansUp = run.flow?.ending?.cancelled === true;
  const waits = openWaitsOf(run).map(waitRow);
  const artifacts = { count: 0, size: 0 };
  const summaries: NonNullable<RunTable['summaries']>[number][] = [];
  let hasResults = false;
  const shown = new ShownRun(run);
  yield* shown.fillLists(run.spec, slice);
  for (let i = 0; i < shown.run.modules.length; i++) {
    const module = shown.module(i);
    const { outcome } = module;
    const name = moduleName(module);
    columns.name.push(name);
    columns.phase.push(shownPhase(module.phase, module));
    columns.node.push(nodeOf(shownNode(module)));
    columns.attempt.push(module.attempt);
    // A `wait` module has a start time, but no execution to draw.
    const claimedAt = waitOf(module) === undefined ? countingTimes(module).claimedAt : 0;
    columns.startedAfterMs.push(claimedAt === 0 ? -1 : Math.max(0, claimedAt - run.submittedAt));
    columns.durationMs.push(outcome?.durationMs ?? 0);
    columns.readyAfterMs.push(
      module.phase === 'waiting' || module.phase === 'skipped'
        ? -1
        : Math.max(0, readyAt(module) - run.submittedAt),
    );
    columns.filesMs.push(outcome?.beginning?.filesMs ?? 0);
    columns.beganMs.push(outcome?.beginning?.beganMs ?? 0);
    past.add(module, nodeOf);
    columns.needs.push(module.item === -1 ? specOf(module).needs : []);
    columns.itemOf.push(module.item === -1 ? -1 : module.template);
    columns.demand.push(demands.of(module));
    const spec = specOf(module);
    if (module.item !== -1) items.add(module);
    if (module.item !== -1 && outcome !== null)
      hasResults ||= outcome.valuesCut === true || Object.keys(outcome.values).length > 0;
    // The artifacts of a `foreach` module are those of its items.
    if (module.item !== -1 || spec.foreach === undefined)
      for (const { kind, count, size } of Object.values(outcome?.files ?? {})) {
        artifacts.count += kind === 'tree' ? count : 1;
        artifacts.size += size;
      }
    if (outcome?.log?.summary) summaries.push({ module: i, ...outcome.log.summary });
    const hasTerms =
      module.item === -1
        ? spec.condition !== undefined || spec.continueOnError === true
        : spec.excusedItems !== undefined && isExcused(module);
    if (hasTerms) terms.push({ module: i, ...conditionFieldsOf(spec, isExcused(module)) });
    if (module.phase === 'failed' && failures.length < FAILURES_SHOWN_MAX)
      failures.push({
        module: i,
        exitCode: outcome?.exitCode ?? null,
        error: shownErrorOf(module),
        tail: outcome?.tail ?? '',
        note: reportedNote(module.run, module.note),
      });
    if (slice.spent(ROW_STEPS)) yield undefined;
  }
  shown.close();
  const { params, origin, tableWarnings } = run.spec;
  return {
    sequence,
    run: summary,
    params,
    ...(Object.keys(origin?.written ?? {}).length > 0 && { spelledParams: origin!.written }),
    ...(packages.length > 0 && { packages }),
    ...(tableWarnings && { tableWarnings }),
    nodes,
    modules: columns,
    demands: demands.list,
    ...items.named(),
    ...(terms.length === 0 ? {} : { terms }),
    ...(cleansUp ? { cleansUp } : {}),
    ...(waits.length === 0 ? {} : { waits }),
    artifacts,
    hasResults,
    ...(summaries.length === 0 ? {} : { summaries }),
    past: past.columns,
    failures,
  };
}

function waitRow(module: ModuleRecord): NonNullable<RunTable['waits']>[number] {
  const { kind, event, message } = waitOf(module)!;
  const endsAt = Math.min(elapsesAt(module), timesOutAt(module));
  const endsAfterMs = endsAt === Infinity ? -1 : Math.max(0, endsAt - module.run.submittedAt);
  return { module: module.index, kind, event, message, endsAfterMs, ...approversField(module) };
}

/**
 * Collects the display names of `foreach` items. They are stored outside the table's columns,
 * because few runs have any.
 */
class ItemNames {
  readonly #byModule = new Map<number, string[]>();

  /** Adds the next item. A module's items are consecutive and in list order. */
  add(item: ModuleRecord): void {
    getOrCreate(this.#byModule, item.template, () => []).push(itemName(item));
  }

  named(): Pick<RunTable, 'itemNames'> {
    const itemNames = [...this.#byModule]
      .filter(([, names]) => names.some((name) => name !== ''))
      .map(([of, names]) => ({ of, names }));
    return itemNames.length === 0 ? {} : { itemNames };
  }
}

/** Collects the columns for earlier executions, which few modules have. */
class PastColumns {
  readonly columns: Columns<NonNullable<RunTable['past']>> = {
    module: [],
    node: [],
    state: [],
    readyAfterMs: [],
    startedAfterMs: [],
    filesMs: [],
    beganMs: [],
    endedAfterMs: [],
  };
  readonly #submittedAt: number;

  constructor(submittedAt: number) {
    this.#submittedAt = submittedAt;
  }

  add(module: ModuleRecord, nodeOf: (node: NodeId | '') => number): void {
    if (module.past.length === 0 && module.acceptedFence !== 0) return;
    for (const execution of executionsOf(module)) {
      const { fence, end, claimedAt, nodeId, beginning } = execution;
      const isCounting =
        fence === module.acceptedFence || (end === 'running' && fence === module.fence);
      if (isCounting || claimedAt === 0) continue;
      const after = (at: number): number => (at === 0 ? -1 : Math.max(0, at - this.#submittedAt));
      this.columns.module.push(module.index);
      this.columns.node.push(nodeOf(nodeId));
      this.columns.state.push(end);
      this.columns.readyAfterMs.push(after(execution.readyAt));
      this.columns.startedAfterMs.push(after(claimedAt));
      this.columns.filesMs.push(beginning?.filesMs ?? 0);
      this.columns.beganMs.push(beginning?.beganMs ?? 0);
      this.columns.endedAfterMs.push(after(execution.endedAt));
    }
  }
}
