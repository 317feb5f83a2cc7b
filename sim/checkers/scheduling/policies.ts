/**
 * Checks scheduling policies: S28 (limits), S29 (pauses), S30 (max-parallel of runs and of
 * `foreach` items) and S31 (barriers). Phases and pauses come from entry events, executions from
 * the ledger, and waves from an independent slow computation. Starvation is covered by L2.
 *
 * @invariant S28 Claims and executions never exceed a `limit`.
 * @invariant S29 Nothing is claimed during a pause.
 * @invariant S30 `max-parallel` is never exceeded.
 * @invariant S31 No module passes a barrier early.
 */
import {
  isFinal,
  isRunFinal,
  type CellState,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import type {
  CellEvent,
  Limit,
  ModulePhase,
  ModuleSpec,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import type { CellId, Fence } from '../../../src/core/lib/ids.ts';
import type { ExecutionRecord, Ledger } from '../../ledger.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import type { Conditions } from '../clocks.ts';
import { Overlaps } from './overlaps.ts';

type ModuleEvent = Extract<CellEvent, { type: 'module' }>;

interface FollowedRun {
  paused: boolean;
  spec: RunSpec | undefined;
  waves: readonly number[];
  /** Index of the `foreach` module that each item belongs to, by item index. */
  readonly templates: Map<number, number>;
  /** Phase of each module. A module without an entry is waiting. */
  readonly phases: Map<number, ModulePhase>;
  readonly fences: Map<number, Fence>;
  /** Fence of the hedge of each hedged module. */
  readonly hedged: Map<number, Fence>;
  /**
   * Claims that only wait for their outputs to be replicated. They do not count against any limit.
   */
  readonly free: Set<Fence>;
}

interface FollowedCell {
  queuePaused: boolean;
  readonly runs: Map<number, FollowedRun>;
  /** The claims that hold each limit key. */
  readonly holders: Map<string, Set<string>>;
  /** The time of each claim under a rate limit, by key and fence. */
  readonly starts: Map<string, Map<number, number>>;
}

export class PolicyChecker implements Checker {
  readonly #report: Report;
  readonly #overlaps: Overlaps;
  readonly #cells = new Map<CellId, FollowedCell>();
  /** Number of claims that were checked against the policies. */
  judged = 0;

  constructor(report: Report, ledger: Ledger, conditions: Conditions) {
    this.#report = report;
    this.#overlaps = new Overlaps((...overlap) => report('S28', ...overlap), conditions);
    ledger.onLimitExceeded = (limit, before, execution) => this.#crowd(limit, before, execution);
  }

  /**
   * S28: reports that more executions are running than a `limit` allows. The limit is guaranteed
   * only while clock drift and suspends stay within what leases tolerate.
   */
  #crowd(
    { key, max }: Limit,
    before: readonly ExecutionRecord[],
    execution: ExecutionRecord,
  ): void {
    const names = before.map(({ name, runId, node }) => `${name} of ${runId} on ${node}`);
    this.#overlaps.report(
      `${execution.name} of ${execution.runId} is running on ${execution.node} although limit ${key} (max ${max}) is held by ${names.join(', ')}`,
      [...before, execution],
      max,
    );
  }

  stepped(node: NodeView): void {
    this.#overlaps.stepped(node);
  }

  crashed(node: NodeView): void {
    this.#overlaps.crashed(node);
  }

  applied(applied: Applied): void {
    if (!applied.first) return;
    const { inherited, node } = applied;
    if (inherited === undefined) for (const event of applied.events) this.#event(applied, event);
    else if (node.replica !== undefined)
      this.#inherit(this.#cell(applied.cell), node.replica.state, inherited);
  }

  #inherit(cell: FollowedCell, state: CellState, runs: readonly RunRecord[]): void {
    cell.queuePaused = state.queuePaused !== null;
    const removed = [...cell.runs.keys()].filter((number) => !state.runs.has(number));
    for (const number of [...removed, ...runs.map((run) => run.number)]) {
      cell.runs.delete(number);
      for (const holders of cell.holders.values())
        for (const name of holders) if (name.startsWith(`${number}/`)) holders.delete(name);
    }
    for (const { number, phase, paused, spec, modules } of runs) {
      if (isRunFinal(phase)) continue;
      const run = Object.assign(this.#run(cell, number), { spec, paused: paused !== null });
      for (const { index, template, item, phase, fence, hedge } of modules) {
        if (item !== -1) run.templates.set(index, template);
        run.phases.set(index, phase);
        run.fences.set(index, fence);
        if (hedge !== null) run.hedged.set(index, hedge.fence);
        for (const one of [fence, hedge?.fence ?? 0])
          if (state.awaitingCopies.has(one)) run.free.add(one);
        if (phase !== 'claimed' || run.free.has(fence)) continue;
        for (const { key, perMs } of spec.modules[template]!.policy?.limits ?? []) {
          if (perMs !== undefined) continue;
          const holders = cell.holders.get(key) ?? new Set();
          cell.holders.set(key, holders.add(nameOf({ run: number, module: index })));
        }
      }
    }
  }

  #event(applied: Applied, event: CellEvent): void {
    const cell = this.#cell(applied.cell);
    switch (event.type) {
      case 'queuePaused':
        cell.queuePaused = event.on;
        return;
      case 'runPaused':
        this.#run(cell, event.run).paused = event.on;
        return;
      case 'expanded':
        for (let item = 0; item < event.count; item += 1)
          this.#run(cell, event.run).templates.set(event.first + item, event.module);
        return;
      case 'module':
        this.#module(applied, cell, event);
        return;
      case 'hedge':
        this.#hedge(cell, event);
        return;
      case 'awaitingCopies':
        this.#free(cell, event);
        return;
      case 'runFinal':
        cell.runs.delete(event.run);
        return;
      default:
    }
  }

  #module(applied: Applied, cell: FollowedCell, event: ModuleEvent): void {
    const run = this.#run(cell, event.run);
    const spec = (run.spec ??= applied.node.replica?.state.runs.get(event.run)?.spec);
    const before = run.phases.get(event.module);
    const module = spec?.modules[templateOf(run, event.module)];
    const same = event.phase === 'claimed' && event.fence === run.fences.get(event.module);
    // A claim that continues in a new session keeps its permit, even if modules with a higher limit
    // took more since.
    const stays = same && before === 'claimed';
    if (!stays) run.free.delete(event.fence);
    if (module !== undefined && !stays) this.#leave(cell, module, event);
    if (event.phase === 'claimed' && spec !== undefined && module !== undefined) {
      // A node that reconnects keeps its claim. Pauses and max-parallel only block new claims.
      if (!same) this.#claimed(cell, run, spec, event);
      if (!stays) this.#hold(cell, module, event);
    }
    if (event.phase !== 'claimed') run.hedged.delete(event.module);
    run.phases.set(event.module, event.phase);
    run.fences.set(event.module, event.fence);
  }

  #free(cell: FollowedCell, event: Extract<CellEvent, { type: 'awaitingCopies' }>): void {
    const run = this.#run(cell, event.run);
    run.free.add(event.fence);
    const module = run.spec?.modules[templateOf(run, event.module)];
    if (module !== undefined) this.#leave(cell, module, event);
  }

  /** A hedge counts as an ordinary claim for pauses and max-parallel. */
  #hedge(
    cell: FollowedCell,
    { run: number, runId, module, on, fence }: Extract<CellEvent, { type: 'hedge' }>,
  ): void {
    const run = this.#run(cell, number);
    const before = run.hedged.get(module);
    if (!on) {
      // The remaining execution becomes the module's claim.
      if (before !== undefined && before !== fence) run.fences.set(module, before);
      run.hedged.delete(module);
      return;
    }
    run.hedged.set(module, fence);
    if (before === fence) return;
    const name = `a hedge of module ${module} of ${runId}`;
    if (cell.queuePaused || run.paused)
      this.#report(
        'S29',
        `${name} was claimed while ${run.paused ? 'its run' : 'the queue'} was paused`,
      );
    // Add one for the execution that is being hedged.
    const claimed = othersOf(run, module) + 1;
    const { parallelMax = 0 } = run.spec?.policy ?? {};
    if (parallelMax > 0 && claimed >= parallelMax)
      this.#report(
        'S30',
        `${name} was claimed while its run already had ${claimed} claims and a max-parallel of ${parallelMax}`,
      );
    this.#ofItems(run, module, name, 1);
  }

  /**
   * S30: checks the max-parallel of a `foreach` module.
   * @param executions How many executions this item already has.
   */
  #ofItems(run: FollowedRun, module: number, name: string, executions: 0 | 1): void {
    const template = run.templates.get(module);
    const max =
      template === undefined ? 0 : (run.spec?.modules[template]?.foreach?.parallelMax ?? 0);
    if (max === 0) return;
    const beside =
      othersOf(run, module, (index) => run.templates.get(index) === template) + executions;
    if (beside >= max)
      this.#report(
        'S30',
        `${name} was claimed while its foreach list already had ${beside} claims and a max-parallel of ${max}`,
      );
  }

  #claimed(cell: FollowedCell, run: FollowedRun, spec: RunSpec, event: ModuleEvent): void {
    const name = `module ${event.module} of ${event.runId}`;
    this.judged += 1;
    if (cell.queuePaused) this.#report('S29', `${name} was claimed while the queue was paused`);
    if (run.paused) this.#report('S29', `${name} was claimed while its run was paused`);
    const { parallelMax = 0, barrier = 'none' } = spec.policy ?? {};
    const claimed = othersOf(run, event.module);
    if (parallelMax > 0 && claimed >= parallelMax)
      this.#report(
        'S30',
        `${name} was claimed while its run already had ${claimed} claims and a max-parallel of ${parallelMax}`,
      );
    this.#ofItems(run, event.module, name, 0);
    if (barrier === 'none') return;
    if (run.waves.length === 0) run.waves = slowWaves(spec.modules);
    const own = run.waves[templateOf(run, event.module)] ?? 0;
    const open = run.waves.flatMap((wave, index) =>
      wave < own && !isFinal(run.phases.get(index) ?? 'waiting') ? [index] : [],
    );
    if (open.length > 0)
      this.#report(
        'S31',
        `${name} in wave ${own} was claimed before modules ${open.join()} of earlier waves had ended`,
      );
  }

  /**
   * S28: checks that a new claim in the log does not exceed the module's limits, and records its
   * permits. This also applies to a node that reconnects.
   */
  #hold(cell: FollowedCell, module: ModuleSpec, event: ModuleEvent): void {
    for (const limit of module.policy?.limits ?? []) {
      const { key, max, perMs } = limit;
      if (perMs !== undefined) {
        this.#start(cell, limit, event);
        continue;
      }
      const holders = cell.holders.get(key) ?? new Set();
      if (holders.size >= max)
        this.#report(
          'S28',
          `module ${event.module} of ${event.runId} was claimed although limit ${key} (max ${max}) is held by ${[...holders].join(', ')}`,
        );
      cell.holders.set(key, holders.add(nameOf(event)));
    }
  }

  /** S28: checks that a claim keeps to a rate. A claim that returns with its node counts once. */
  #start(cell: FollowedCell, { key, max, perMs }: Limit, event: ModuleEvent): void {
    const starts = cell.starts.get(key) ?? new Map<number, number>();
    if (starts.has(event.fence)) return;
    const recent = [...starts.values()].filter((at) => at > event.at - perMs!).length;
    if (recent >= max)
      this.#report(
        'S28',
        `${event.runId} was claimed after ${recent} others under the rate ${key}`,
      );
    cell.starts.set(key, starts.set(event.fence, event.at));
  }

  #leave(cell: FollowedCell, module: ModuleSpec, event: Pick<ModuleEvent, 'run' | 'module'>): void {
    for (const { key } of module.policy?.limits ?? []) cell.holders.get(key)?.delete(nameOf(event));
  }

  #cell(id: CellId): FollowedCell {
    let cell = this.#cells.get(id);
    if (cell === undefined)
      this.#cells.set(
        id,
        (cell = { queuePaused: false, runs: new Map(), holders: new Map(), starts: new Map() }),
      );
    return cell;
  }

  #run(cell: FollowedCell, number: number): FollowedRun {
    let run = cell.runs.get(number);
    if (run === undefined)
      cell.runs.set(
        number,
        (run = {
          paused: false,
          spec: undefined,
          waves: [],
          templates: new Map(),
          phases: new Map(),
          fences: new Map(),
          hedged: new Map(),
          free: new Set(),
        }),
      );
    return run;
  }
}

/** Counts the running claims of the run's other modules, including hedges. */
function othersOf(
  { phases, fences, hedged, free }: FollowedRun,
  own: number,
  among: (module: number) => boolean = () => true,
): number {
  const first = [...phases].filter(
    ([module, phase]) =>
      phase === 'claimed' && module !== own && among(module) && !free.has(fences.get(module)!),
  ).length;
  return (
    first +
    [...hedged].filter(([module, fence]) => module !== own && among(module) && !free.has(fence))
      .length
  );
}

function templateOf({ templates }: FollowedRun, module: number): number {
  return templates.get(module) ?? module;
}

function nameOf({ run, module }: Pick<ModuleEvent, 'run' | 'module'>): string {
  return `${run}/${module}`;
}

/**
 * Computes each module's wave as one more than the highest wave of its dependencies, which may come
 * later in the list.
 */
function slowWaves(modules: readonly Pick<ModuleSpec, 'needs'>[]): number[] {
  const waves = modules.map(() => 0);
  for (let round = 0; round < modules.length; round += 1) {
    for (const [index, { needs }] of modules.entries())
      for (const need of needs) waves[index] = Math.max(waves[index] ?? 0, (waves[need] ?? 0) + 1);
  }
  return waves;
}
