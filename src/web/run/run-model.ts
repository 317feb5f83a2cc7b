/** A run as the page holds it: columns of the node, kept up to date by its events. Pure, so that it is tested without a browser. */
import type { RunEventJson, RunProgressJson } from '../../io/http/views/events.ts';
import type { RunTableJson } from '../../io/http/views/runs.ts';

export type Phase = RunTableJson['modules']['phase'][number];
type Terms = NonNullable<RunTableJson['terms']>[number];
export type Failure = RunTableJson['failures'][number];

/** What people ask for: phases that mean the same to them are one. In the order in which they are shown. */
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
  /** '' = all. */
  readonly state: State | '';
  /** Only some positions. @default all */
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

/** The node tells the last words of so many failures, and no more. */
const FAILURES_TOLD_MAX = 50;

/** Shorter ones stand in other words, too. */
const ITEM_LENGTH_MIN = 3;

/** What is looked up by name: made when somebody looks, since a large run is on the screen before that. */
class NameIndex {
  readonly #names: readonly string[];
  #positions: ReadonlyMap<string, number> | undefined;

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  positionOf(name: string): number | undefined {
    // Nothing is chosen.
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

/** Ms since 1970, 0 for what has not happened or is not told. */
function timesSince(
  start: number,
  afterMs: readonly number[] | undefined,
  length: number,
): Float64Array {
  const times = new Float64Array(length);
  for (let position = 0; position < (afterMs?.length ?? 0); position++)
    if (afterMs![position]! >= 0) times[position] = start + afterMs![position]!;
  return times;
}

export class RunModel {
  readonly runId: string;
  readonly submittedAt: number;
  /** By which addresses and the node know them. */
  readonly names: readonly string[];
  /** What people call them: `test (linux, 3.10)` for the item `test[1]`. */
  readonly titles: readonly string[];
  readonly needs: RunTableJson['modules']['needs'];
  /** Position of the module with `foreach` that an item belongs to; -1 = no item. */
  readonly itemOf: readonly number[];
  readonly phases: Phase[];
  readonly attempts: number[];
  /** Ms since 1970; 0 before the first time. */
  readonly startedAt: Float64Array;
  readonly durations: Float64Array;
  /** Since when it could be given to a node, ms since 1970; 0 before that, and when it is not known. */
  readonly readyAt: Float64Array;
  /** For how long its files were fetched; Infinity while they are. */
  readonly filesMs: Float64Array;
  /** From when it was given to its node until it ran. */
  readonly beganMs: Float64Array;
  /** Executions that do not count. */
  readonly past: Past;
  readonly nodes: string[];
  readonly failures: ReadonlyMap<number, Failure>;
  readonly #terms: ReadonlyMap<number, Terms>;
  readonly #hasAllFailures: boolean;
  /** A module with `foreach` stands for its items, once it has them. */
  readonly #hidden: ReadonlySet<number>;
  readonly #nodeOf: number[];
  readonly #index: NameIndex;
  /** Names and titles as they are searched. */
  #searched: readonly string[] = [];
  readonly counts: Record<State, number>;
  sequence: number;

  /** @param before the same run, earlier. A run only changes its shape by gaining items: with as many modules as before, all that follows from names and needs is kept. */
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
    this.startedAt = timesSince(this.submittedAt, modules.startedAfterMs, length);
    this.readyAt = timesSince(this.submittedAt, modules.readyAfterMs, length);
    this.filesMs = timesSince(0, modules.filesMs, length);
    this.beganMs = timesSince(0, modules.beganMs, length);
    this.past = table.past ?? noPast;
    this.nodes = [...table.nodes];
    this.#nodeOf = modules.node.slice();
    this.#index = same === undefined ? new NameIndex(this.names) : same.#index;
    this.#hidden =
      same === undefined ? new Set(modules.itemOf.filter((of) => of !== -1)) : same.#hidden;
    this.#terms = new Map(table.terms?.map((terms) => [terms.module, terms]));
    this.#hasAllFailures = table.failures.length >= FAILURES_TOLD_MAX;
    this.failures = new Map(
      table.failures
        .filter(({ module }) => !this.#hidden.has(module))
        .map((failure) => [failure.module, failure]),
    );
    this.counts = noCounts();
    for (let position = 0; position < length; position++)
      if (!this.#hidden.has(position)) this.counts[stateOf(this.phases[position]!)] += 1;
  }

  get size(): number {
    return this.names.length - this.#hidden.size;
  }

  /** False for a module that its items stand for. */
  isListed(position: number): boolean {
    return !this.#hidden.has(position);
  }

  /** Its `if`, and whether it may fail; undefined for most. */
  termsOf(position: number): Terms | undefined {
    return this.#terms.get(position) ?? this.#terms.get(this.itemOf[position]!);
  }

  nodeOf(position: number): string {
    return this.nodes[this.#nodeOf[position]!] ?? '';
  }

  positionOf(name: string): number | undefined {
    return this.#index.positionOf(name);
  }

  /** @returns whether the table has to be asked for again: the event brings modules, or a failure whose last words are wanted. */
  apply(event: RunEventJson): boolean {
    if (event.sequence <= this.sequence) return false;
    this.sequence = event.sequence;
    if (event.type !== 'module') return event.type === 'run';
    if (event.items !== null) return true;
    const position = this.#index.positionOf(event.module);
    if (position === undefined) return true;
    const phase = event.phase as Phase;
    const at = Date.parse(event.at ?? '') || 0;
    // It is tried again: the execution that is over is one of those that do not count now.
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
    if (phase === 'ready') this.readyAt[position] = at;
    if (phase === 'running' || phase === 'claimed') {
      this.startedAt[position] = at;
      this.filesMs[position] = this.beganMs[position] = 0;
    } else if (this.filesMs[position] === Infinity)
      this.filesMs[position] = this.beganMs[position] = Math.max(
        0,
        at - this.startedAt[position]! - event.durationMs,
      );
    // Of a run that goes on, it may say that the run was cancelled and cleans up.
    return isAgain || phase === 'cancelled' || (phase === 'failed' && !this.#hasAllFailures);
  }

  /** What the leader says of those that run: whether they have begun, or still fetch files. */
  begun({ modules }: RunProgressJson): void {
    for (const { module, beganAt } of modules) {
      const position = this.#index.positionOf(module);
      if (position === undefined || beganAt === undefined) continue;
      if (stateOf(this.phases[position]!) !== 'running') continue;
      const startedAt = this.startedAt[position]!;
      this.beganMs[position] = beganAt === null ? 0 : Math.max(0, Date.parse(beganAt) - startedAt);
      this.filesMs[position] = beganAt === null ? Infinity : this.beganMs[position];
    }
  }

  /** Positions of the modules that fit, in their order. */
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

  /** Failures that look the same, largest group first: two thousand modules without room are one thing to mend. Those that may fail come last. */
  failureGroups(): FailureGroup[] {
    const groups = new Map<string, { -readonly [key in keyof FailureGroup]: FailureGroup[key] }>();
    for (const failure of this.failures.values()) {
      const words = lastLine(failure.tail);
      const alike = withoutItem(words, this.titles[failure.module]!).replaceAll(/\d+/g, '0');
      const reason = failure.error?.message ?? failure.note;
      const mayFail = this.termsOf(failure.module)?.continueOnError === true;
      const key = `${mayFail} ${failure.error?.code ?? ''} ${failure.exitCode ?? ''} ${alike}`;
      const group = groups.get(key);
      if (group === undefined)
        groups.set(key, { first: failure, reason, words, mayFail, modules: [failure.module] });
      else group.modules = [...group.modules, failure.module];
    }
    return [...groups.values()].toSorted(
      (a, b) => Number(a.mayFail) - Number(b.mayFail) || b.modules.length - a.modules.length,
    );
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

export interface FailureGroup {
  readonly first: Failure;
  readonly reason: string;
  /** The last line that it printed. */
  readonly words: string;
  /** The run does not fail for them. */
  readonly mayFail: boolean;
  readonly modules: readonly number[];
}

/** Items of a step fail in the same way when nothing but their own names differs: `no room for one.jpg`. */
function withoutItem(words: string, title: string): string {
  const [, item = ''] = / \((.+)\)$/.exec(title) ?? [];
  return item.length < ITEM_LENGTH_MIN ? words : words.replaceAll(item, '…');
}

function lastLine(text: string): string {
  return text.trimEnd().split('\n').at(-1) ?? '';
}
