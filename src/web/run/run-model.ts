/**
 * The browser's model of a run: the columns of the run table, updated by events. This file does not
 * use the DOM, so it can be tested without a browser.
 */
import type { RunEventJson, RunProgressJson } from '../../http/views/events.ts';
import type { RunTableJson } from '../../http/views/runs.ts';

export type Phase = RunTableJson['modules']['phase'][number];
type Terms = NonNullable<RunTableJson['terms']>[number];
export type Wait = NonNullable<RunTableJson['waits']>[number];
export type Failure = RunTableJson['failures'][number];

/**
 * The module states shown to users, in display order. Some states cover several phases; for
 * example, `succeeded` and `cached` are both shown as `done`.
 */
export const states = [
  'failed',
  'running',
  'ready',
  'waiting',
  'done',
  'skipped',
  'cancelled',
] as const;
export type State = (typeof states)[number];

const stateOfPhase: Readonly<Record<Phase, State>> = {
  waiting: 'waiting',
  ready: 'ready',
  claimed: 'running',
  running: 'running',
  succeeded: 'done',
  cached: 'done',
  failed: 'failed',
  skipped: 'skipped',
  cancelled: 'cancelled',
};

export function stateOf(phase: Phase): State {
  return stateOfPhase[phase];
}

export function noCounts(): Record<State, number> {
  return { failed: 0, running: 0, ready: 0, waiting: 0, done: 0, skipped: 0, cancelled: 0 };
}

export interface Filter {
  readonly text: string;
  /** The state to match, or '' for all states. */
  readonly state: State | '';
  /** Restricts the search to these module positions. By default all modules are searched. */
  readonly within?: readonly number[];
}

type Past = NonNullable<RunTableJson['past']>;

const noPast: Past = {
  module: [],
  node: [],
  state: [],
  readyAfterMs: [],
  startedAfterMs: [],
  filesMs: [],
  beganMs: [],
  endedAfterMs: [],
};

/** The run table includes the last log lines for at most this many failures. */
const FAILURES_REPORTED_MAX = 50;
/** Once a run has this many summaries, a new one does not cause the table to be fetched again. */
export const SUMMARIES_PER_PAGE = 20;

/**
 * An index from module name to position. It is built on first use, so that a large run renders
 * sooner.
 */
class NameIndex {
  readonly #names: readonly string[];
  #positions: ReadonlyMap<string, number> | undefined;

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  positionOf(name: string): number | undefined {
    // An empty name means that no module is selected, so avoid building the index.
    if (name === '') return undefined;
    if (this.#positions === undefined) {
      const positions = new Map<string, number>();
      for (let position = 0; position < this.#names.length; position++)
        positions.set(this.#names[position]!, position);
      this.#positions = positions;
    }
    return this.#positions.get(name);
  }
}

/**
 * Converts offsets from `start` to ms since the epoch. The result is 0 where the event has not
 * happened or was not reported.
 */
function timesSince(start: number, afterMs: readonly number[]): Float64Array {
  return Float64Array.from(afterMs, (ms) => (ms >= 0 ? start + ms : 0));
}

export class RunModel {
  readonly runId: string;
  readonly submittedAt: number;
  /** The name of the trigger that the run belongs to. */
  readonly trigger: string | undefined;
  /** Module names as used in URLs and in the API. */
  readonly names: readonly string[];
  /** Display names, such as `test (linux, 3.10)` for the item `test[1]`. */
  readonly titles: readonly string[];
  readonly needs: RunTableJson['modules']['needs'];
  /**
   * For each item, the position of its `foreach` module. The value is -1 for modules that are not
   * items.
   */
  readonly itemOf: readonly number[];
  readonly phases: Phase[];
  readonly attempts: number[];
  /** When each module last started, in ms since the epoch, or 0 if it has not started. */
  readonly startedAt: Float64Array;
  readonly durations: Float64Array;
  /**
   * When each module became ready, in ms since the epoch, or 0 if it is not ready yet or the time
   * is unknown.
   */
  readonly readyAt: Float64Array;
  /** How long each module spent fetching files, or Infinity while it is still fetching. */
  readonly filesMs: Float64Array;
  /** The time from each module's assignment to a node until it began running. */
  readonly beganMs: Float64Array;
  /** Executions other than each module's latest or accepted one, such as failed attempts. */
  readonly past: Past;
  readonly nodes: string[];
  readonly failures: ReadonlyMap<number, Failure>;
  /** Whether any item has output values. */
  readonly hasResults: boolean;
  /** The `foreach` modules with an item that succeeded, in a run that has no results. */
  readonly #valueless = new Set<number>();
  readonly #summaries: number;
  readonly #terms: ReadonlyMap<number, Terms>;
  readonly #waits: ReadonlyMap<number, Wait>;
  readonly #hasAllFailures: boolean;
  /** The `foreach` modules that have been expanded. Their items are listed instead. */
  readonly #hidden: ReadonlySet<number>;
  readonly #nodeOf: number[];
  readonly #index: NameIndex;
  /** Lower-cased names and titles for searching, built on first use. */
  #searched: readonly string[] = [];
  readonly counts: Record<State, number>;
  sequence: number;

  /**
   * Builds the model from the run table that the API returns.
   * @param before An earlier model of the same run. A run's graph changes only by gaining items, so
   * data derived from names and dependencies is reused if the module count is unchanged.
   */
  constructor(table: RunTableJson, before?: RunModel) {
    const { modules, run } = table;
    const same = before?.names.length === modules.name.length ? before : undefined;
    this.sequence = table.sequence;
    this.runId = run.runId;
    this.submittedAt = Date.parse(run.submittedAt ?? '');
    this.names = same?.names ?? modules.name;
    this.needs = same?.needs ?? modules.needs;
    this.itemOf = same?.itemOf ?? modules.itemOf;
    this.titles = titlesOf(table);
    this.phases = modules.phase.slice();
    this.attempts = modules.attempt.slice();
    this.durations = new Float64Array(modules.durationMs);
    const { length } = this.names;
    this.startedAt = timesSince(this.submittedAt, modules.startedAfterMs);
    this.readyAt = timesSince(this.submittedAt, modules.readyAfterMs);
    this.filesMs = timesSince(0, modules.filesMs);
    this.beganMs = timesSince(0, modules.beganMs);
    this.past = table.past ?? noPast;
    this.nodes = [...table.nodes];
    this.#nodeOf = modules.node.slice();
    this.#index = same === undefined ? new NameIndex(this.names) : same.#index;
    this.#hidden =
      same === undefined ? new Set(modules.itemOf.filter((of) => of !== -1)) : same.#hidden;
    this.#terms = new Map(table.terms?.map((terms) => [terms.module, terms]));
    this.trigger = table.run.trigger?.name;
    this.#waits = new Map(table.waits?.map((wait) => [wait.module, wait]));
    this.#hasAllFailures = table.failures.length >= FAILURES_REPORTED_MAX;
    this.failures = new Map(
      table.failures
        .filter(({ module }) => !this.#hidden.has(module))
        .map((failure) => [failure.module, failure]),
    );
    this.counts = noCounts();
    this.#summaries = table.summaries?.length ?? 0;
    this.hasResults = table.hasResults;
    for (let position = 0; position < length; position++) {
      const state = stateOf(this.phases[position]!);
      if (!this.#hidden.has(position)) this.counts[state] += 1;
      if (!this.hasResults && state === 'done') this.#valueless.add(this.itemOf[position]!);
    }
  }

  get size(): number {
    return this.names.length - this.#hidden.size;
  }

  /** Returns false for a `foreach` module whose items are listed instead. */
  isListed(position: number): boolean {
    return !this.#hidden.has(position);
  }

  /**
   * Returns the module's `if` condition and whether it is allowed to fail, or undefined if neither
   * is set.
   */
  termsOf(position: number): Terms | undefined {
    return this.#terms.get(position) ?? this.#terms.get(this.itemOf[position]!);
  }

  /** Returns what a `wait` module is waiting for, while its wait is open. */
  waitOf(position: number): Wait | undefined {
    return this.phases[position] === 'waiting' ? this.#waits.get(position) : undefined;
  }

  get openWaits(): Wait[] {
    return [...this.#waits.keys()].flatMap((position) => this.waitOf(position) ?? []);
  }

  nodeOf(position: number): string {
    return this.nodes[this.#nodeOf[position]!] ?? '';
  }

  positionOf(name: string): number | undefined {
    return this.#index.positionOf(name);
  }

  /**
   * Applies an event. Returns true if the table must be fetched again, for example because the
   * event adds modules or reports a failure whose log lines are needed.
   */
  apply(event: RunEventJson): boolean {
    if (event.sequence <= this.sequence) return false;
    this.sequence = event.sequence;
    if (event.type !== 'module') return event.type === 'run';
    if (event.items !== null) return true;
    // The run's reason, which says what it waits for, is only in the table.
    if (event.waitsFor !== undefined) return true;
    const position = this.#index.positionOf(event.module);
    if (position === undefined) return true;
    const phase = event.phase as Phase;
    const at = Date.parse(event.at ?? '') || 0;
    // A running module that becomes ready again is being retried. The table must be fetched again,
    // because the finished execution now belongs in `past`.
    const isAgain = stateOf(this.phases[position]!) === 'running' && phase === 'ready';
    if (!this.#hidden.has(position)) {
      this.counts[stateOf(this.phases[position]!)] -= 1;
      this.counts[stateOf(phase)] += 1;
    }
    this.phases[position] = phase;
    this.attempts[position] = event.attempt;
    this.durations[position] = event.durationMs;
    if (event.node !== '') {
      const known = this.nodes.indexOf(event.node);
      this.#nodeOf[position] = known === -1 ? this.nodes.push(event.node) - 1 : known;
    }
    // A stage with independent rows waits until its first item can start, which has no event of its own.
    const stage = this.itemOf[position]!;
    if (this.phases[stage] === 'waiting' && phase !== 'waiting' && phase !== 'skipped')
      this.phases[stage] = 'running';
    if (phase === 'ready') this.readyAt[position] = at;
    if (phase === 'running' || phase === 'claimed') {
      this.startedAt[position] = at;
      this.filesMs[position] = this.beganMs[position] = 0;
    } else if (this.filesMs[position] === Infinity)
      this.filesMs[position] = this.beganMs[position] = Math.max(
        0,
        at - this.startedAt[position]! - event.durationMs,
      );
    // Also fetch the table again after a module is cancelled. The whole run may have been cancelled
    // and be cleaning up, and events do not report that.
    if (isAgain || phase === 'cancelled' || this.#waits.has(position)) return true;
    if (event.hasSummary === true && this.#summaries < SUMMARIES_PER_PAGE) return true;
    // Events carry no values, so the first item of each list that succeeds is checked for them.
    const parent = this.itemOf[position]!;
    if (stateOf(phase) === 'done')
      return !this.hasResults && parent !== -1 && !this.#valueless.has(parent);
    return phase === 'failed' && !this.#hasAllFailures;
  }

  /**
   * Applies the leader's progress report, which shows for each running module whether it has
   * started or is still fetching files.
   */
  begun({ modules }: RunProgressJson): void {
    for (const { module, beganAt } of modules) {
      const position = this.#index.positionOf(module);
      if (position === undefined) continue;
      if (stateOf(this.phases[position]!) !== 'running') continue;
      const startedAt = this.startedAt[position]!;
      this.beganMs[position] = beganAt === null ? 0 : Math.max(0, Date.parse(beganAt) - startedAt);
      this.filesMs[position] = beganAt === null ? Infinity : this.beganMs[position];
    }
  }

  /** Returns the positions of the modules that match the filter, in order. */
  matching({ text, state, within }: Filter): number[] {
    const wanted = text.toLowerCase();
    if (wanted !== '' && this.#searched.length === 0)
      this.#searched = this.names.map((name, position) => {
        const title = this.titles[position]!;
        return (name === title ? name : `${name}\n${title}`).toLowerCase();
      });
    const found: number[] = [];
    const length = within?.length ?? this.names.length;
    for (let index = 0; index < length; index++) {
      const position = within?.[index] ?? index;
      if (
        !this.#hidden.has(position) &&
        (state === '' || stateOf(this.phases[position]!) === state) &&
        (wanted === '' || this.#searched[position]!.includes(wanted))
      )
        found.push(position);
    }
    return found;
  }
}

function titlesOf({ modules: { name, itemOf }, itemNames }: RunTableJson): readonly string[] {
  if (itemNames === undefined) return name;
  const left = new Map(itemNames.map(({ of, names }) => [of, names.values()]));
  return name.map((own, position) => {
    const of = itemOf[position]!;
    const called = left.get(of)?.next().value ?? '';
    return called === '' ? own : `${name[of]} (${called})`;
  });
}

/** What each tab of a run's page receives. */
export interface TabProps {
  readonly model: RunModel;
  readonly table: RunTableJson;
  /** The name of the selected module, or ''. */
  readonly chosen: string;
}
