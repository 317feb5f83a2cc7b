/**
 * The client's view of a run that it follows. After a reconnect, events may be repeated or may skip
 * ahead to the current state, so the tracker compares each event with its own state and reports
 * only changes.
 */
import { isCounted } from '../../../core/lib/module-counts.ts';
import type { RunEventJson, RunProgressJson } from '../../../http/views/events.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { timeOf, titleOf } from '../../output/format.ts';
import { withItemTitles } from '../../output/item-titles.ts';

type Phase = ModuleJson['phase'];
type Reported = Pick<
  ModuleJson,
  'name' | 'phase' | 'node' | 'attempt' | 'fence' | 'durationMs' | 'note'
>;

export interface TrackedModule extends Readonly<Reported> {
  /** The display name, such as `test (linux, 3.10)`. */
  readonly title: string;
  /** When the module was claimed, in Unix milliseconds, or 0 if it never was. */
  readonly startedAt: number;
  /** Whether the module waits for an approval, an event or a duration, as `note` describes. */
  readonly isWaitOpen?: boolean;
  /** The sequence number of the latest event for this module. */
  readonly sequence: number;
}

export interface Transition {
  /** The time of the transition, in Unix milliseconds. */
  readonly at: number;
  readonly before: Phase;
  readonly module: TrackedModule;
}

export interface Counts {
  readonly total: number;
  /** The number of finished modules, whatever their outcome. */
  readonly done: number;
  readonly running: number;
  readonly ready: number;
  readonly waiting: number;
}

export const finalPhases: readonly string[] = [
  'succeeded',
  'cached',
  'failed',
  'skipped',
  'cancelled',
];

export class RunTracker {
  readonly runId: string;
  readonly submittedAt: number;
  readonly #modules = new Map<string, TrackedModule>();
  /** The running modules by name, in start order. */
  readonly #running = new Map<string, TrackedModule>();
  readonly #waits = new Map<string, TrackedModule>();
  readonly #nodes = new Set<string>();
  /**
   * The number of items of each expanded `foreach` module. A module with items is also added to
   * `#hidden`, so that `counts` includes its items but not the module itself.
   */
  readonly #expanded = new Map<string, number>();
  readonly #hidden = new Set<string>();
  #counts = { done: 0, ready: 0, waiting: 0 };
  #etaMs: number | undefined;
  #told: ReadonlyMap<string, RunProgressJson['modules'][number]> = new Map();

  /**
   * Starts with every module waiting or ready, regardless of its phase in `view`, so that all
   * transitions are reported.
   */
  constructor(view: RunJson) {
    this.runId = view.runId;
    this.submittedAt = timeOf(view.submittedAt);
    // Skip `foreach` items. `#expand` adds them when an event reports how many there are.
    for (const { name, needs, item } of view.moduleList)
      if (item === null) this.#add(name, needs.length === 0 ? 'ready' : 'waiting');
  }

  #add(name: string, phase: 'ready' | 'waiting'): void {
    this.#modules.set(name, {
      name,
      title: name,
      phase,
      node: '',
      attempt: 0,
      fence: 0,
      startedAt: 0,
      durationMs: 0,
      note: '',
      sequence: 0,
    });
    this.#counts[phase]++;
  }

  /**
   * Adds the items of a `foreach` module, which are then counted instead of the module. A merge can
   * replace them with those of another list.
   * @param phase The first phase of the items. Independent rows wait for their earlier stages.
   */
  #expand(known: TrackedModule, items: number, phase: 'ready' | 'waiting' = 'ready'): void {
    const before = this.#expanded.get(known.name);
    if (before === items) return;
    for (let item = 0; item < (before ?? 0); item++) {
      const name = `${known.name}[${item}]`;
      this.#count(this.#modules.get(name)!.phase, -1);
      this.#modules.delete(name);
      this.#running.delete(name);
    }
    if (this.#hidden.delete(known.name)) this.#count(known.phase, 1);
    this.#expanded.set(known.name, items);
    if (isCounted({ items })) return;
    this.#count(known.phase, -1);
    this.#hidden.add(known.name);
    for (let item = 0; item < items; item++) this.#add(`${known.name}[${item}]`, phase);
  }

  titleOf(module: string): string {
    return this.#modules.get(module)?.title ?? module;
  }

  get counts(): Counts {
    return {
      total: this.#modules.size - this.#hidden.size,
      running: this.#running.size,
      ...this.#counts,
    };
  }

  /** Records the latest progress report. */
  setProgress({ etaMs, modules }: RunProgressJson): void {
    this.#etaMs = etaMs ?? undefined;
    this.#told = new Map(modules.map((told) => [told.module, told]));
  }

  /** The estimated time until the run finishes, or undefined if there is no estimate. */
  get etaMs(): number | undefined {
    return this.#etaMs;
  }

  /**
   * The completed fraction of the run. Running modules count with the fraction that they report.
   */
  get share(): number {
    const { total, done } = this.counts;
    let parts = 0;
    for (const { module, fraction } of this.#told.values())
      if (this.#running.has(module)) parts += fraction ?? 0;
    return total === 0 ? 1 : (done + parts) / total;
  }

  /** Returns the latest progress report of a running module. */
  progressOf(module: string): RunProgressJson['modules'][number] | undefined {
    return this.#told.get(module);
  }

  get running(): readonly TrackedModule[] {
    return [...this.#running.values()];
  }

  /** The modules that wait for an approval, an event or a duration. */
  get waits(): readonly TrackedModule[] {
    return [...this.#waits.values()];
  }

  /** The number of nodes that have run a module of this run so far. */
  get nodeCount(): number {
    return this.#nodes.size;
  }

  /**
   * Applies an event.
   * @returns The transition, or undefined if the event is a duplicate or out of date.
   */
  apply(event: RunEventJson): Transition | undefined {
    if (event.type !== 'module') return undefined;
    const known = this.#modules.get(event.module);
    if (known === undefined || event.sequence < known.sequence) return undefined;
    if (event.items !== null)
      this.#expand(known, event.items, event.phase === 'waiting' ? 'waiting' : 'ready');
    const { fence, attempt, node, durationMs, note, sequence } = event;
    const at = timeOf(event.at);
    const phase = event.phase as Phase;
    // The first event that shows an execution as claimed or running supplies its start time. This
    // also holds for a client that attaches while the module is already running.
    const isNew = isRunning(phase) && !(isRunning(known.phase) && fence === known.fence);
    const startedAt = isNew ? at : known.startedAt;
    return this.#move(
      known,
      {
        name: known.name,
        title: event.title ?? known.title,
        phase,
        node: node === '' ? known.node : node,
        attempt,
        fence,
        startedAt,
        durationMs,
        note: this.#titled(note),
        isWaitOpen: event.waitsFor !== undefined,
        sequence,
      },
      at,
    );
  }

  /**
   * Returns the transitions that the full run view implies but no event reported, for example
   * because events were lost with a node.
   */
  reconcile(view: RunJson): Transition[] {
    for (const { name, items } of view.moduleList) {
      const known = this.#modules.get(name);
      if (items !== null && known !== undefined) this.#expand(known, items);
    }
    return view.moduleList.flatMap((module) => {
      const known = this.#modules.get(module.name);
      if (known === undefined) return [];
      const startedAt = timeOf(module.startedAt);
      const { name, phase, node, attempt, fence, durationMs, note } = module;
      const ended = startedAt === 0 ? timeOf(view.finishedAt) : startedAt + durationMs;
      const moved = this.#move(
        known,
        {
          name,
          title: titleOf(module),
          phase,
          node,
          attempt,
          fence,
          startedAt,
          durationMs,
          note: module.error?.message ?? this.#titled(note),
          sequence: Infinity,
        },
        finalPhases.includes(phase) ? ended : startedAt,
      );
      return moved === undefined ? [] : [moved];
    });
  }

  #titled(note: string): string {
    return withItemTitles(note, (name) => this.#modules.get(name)?.title);
  }

  #move(known: TrackedModule, module: TrackedModule, at: number): Transition | undefined {
    this.#modules.set(module.name, module);
    if (
      same(module.phase, known.phase) &&
      (module.isWaitOpen === true) === (known.isWaitOpen === true) &&
      module.attempt === known.attempt &&
      module.fence === known.fence
    )
      return undefined;
    const shown = !this.#hidden.has(module.name);
    if (shown) this.#count(known.phase, -1);
    if (shown) this.#count(module.phase, 1);
    this.#running.delete(module.name);
    if (module.isWaitOpen === true) this.#waits.set(module.name, module);
    else this.#waits.delete(module.name);
    if (shown && isRunning(module.phase)) this.#running.set(module.name, module);
    if (module.node !== '') this.#nodes.add(module.node);
    return { at, before: known.phase, module };
  }

  #count(phase: Phase, change: 1 | -1): void {
    if (finalPhases.includes(phase)) this.#counts.done += change;
    else if (phase === 'ready' || phase === 'waiting') this.#counts[phase] += change;
  }
}

function isRunning(phase: Phase): boolean {
  return phase === 'claimed' || phase === 'running';
}

function same(a: Phase, b: Phase): boolean {
  return a === b || (isRunning(a) && isRunning(b));
}
