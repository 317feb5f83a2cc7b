/**
 * Checks the invariants for claims and results (S16 to S20, S22). It examines the events of each
 * log entry when the first replica applies that entry.
 *
 * @invariant S16 A module has at most one live claim, or two if it is hedged. Its fences strictly
 *   increase.
 * @invariant S17 A worker never starts a module before the claim is committed.
 * @invariant S18 At most one result is accepted per run, module and generation. A merge changes a
 *   final phase only in a new generation, never discards the success of an effect, and reopens a
 *   succeeded run only for a rejection.
 * @invariant S19 A module is claimed only after its dependencies have succeeded, or have ended in a
 *   run with conditions. Only the publisher of a streaming run starts earlier. A result or checkpoint matches the inputs that it names.
 * @invariant S20 An effectful module's result counts only under the latest fence. Its executions
 *   never overlap, as long as clock drift is within bounds and their nodes are awake.
 * @invariant S22 Nothing is claimed after a run ends (unless a merge reopens it), after a cancel
 *   (except as S39 allows), or from a list after a `fail-fast` failure.
 */
import { filesOfParam } from '../../../src/core/cell/spec/files/files.ts';
import { SUCCESS } from '../../../src/core/cell/state/conditions.ts';
import { isRejected, moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import {
  isFinal,
  isRunFinal,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import type {
  CellEvent,
  Command,
  Json,
  ModulePhase,
  ModuleSpec,
  Reply,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import type { CellId, Fence, NodeId, RunNumber, SessionId } from '../../../src/core/lib/ids.ts';
import { WORKER_SESSION } from '../../../src/core/lib/worker-ids.ts';
import {
  itemsOfList,
  outputOf,
  ITEM_ONLY_VARIABLE,
  VARIES_VARIABLE,
} from '../../workload/behaviour.ts';
import { cidsOf, listedCid } from '../../workload/files.ts';
import type { ExecutionRecord, Ledger } from '../../ledger.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import type { Conditions } from '../clocks.ts';
import { Overlaps } from './overlaps.ts';
import { plainValues } from '../../../src/core/lib/values/output-values.ts';
import { isSameTable } from './rows.ts';

/** From this level on, `fail-fast` lets the effectful items that have started finish. */
const EFFECTS_FINISH_FROM_LEVEL = 11;

type ModuleEvent = Extract<CellEvent, { type: 'module' }>;
type HedgeEvent = Extract<CellEvent, { type: 'hedge' }>;

interface Followed {
  /**
   * The module's name. A merge may move `foreach` items to other indexes, so they are matched by
   * name.
   */
  name: string;
  phase: ModulePhase;
  lastFence: Fence;
  /** Session that holds the live claim, or 0 if there is none. */
  session: SessionId;
  /** The claim of the hedge (second execution), if any. */
  hedge: { readonly fence: Fence; readonly session: SessionId } | undefined;
  effectful: boolean;
  recorded: number;
  generation: number;
  /**
   * Output values of the module's recorded result. During a rebuild, these are still the previous
   * generation's values.
   */
  values: Readonly<Record<string, Json>>;
  /** Fence of the last recorded failure. */
  failedFence: Fence;
}

/**
 * The generation numbers that a module can have. Each rebuild of its lost artifacts starts the next
 * generation.
 */
const GENERATIONS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

/** Returns the generation of a module, or of each of its `foreach` items. */
function generationsOf({ expansions, modules }: RunRecord, index: number): number[] {
  const { first = index, count = 1 } = expansions.get(index) ?? {};
  return modules.slice(first, first + count).map(({ generation }) => generation);
}

/** Whether a run has a key that lets modules continue after one that did not succeed. */
function usesConditions(modules: readonly ModuleSpec[]): boolean {
  return modules.some(
    ({ condition, continueOnError, excusedItems, after, together, independentRows }) =>
      continueOnError === true ||
      (condition ?? excusedItems ?? after ?? together ?? independentRows) !== undefined,
  );
}

/** Whether a run keeps a success of this module, to record it when the run ends. */
function isDeferred({ run, template, item }: ModuleRecord): boolean {
  return [...(run.deferred?.values() ?? [])].some(
    (one) => one.template === template && one.item === item,
  );
}

export class ClaimChecker implements Checker {
  readonly #report: Report;
  readonly #ledger: Ledger;
  readonly #overlaps: Overlaps;
  readonly #modules = new Map<string, Followed>();
  /** The node that may execute under each fence, by cell and fence. */
  readonly #issued = new Map<string, NodeId>();
  /**
   * Claims of runs that came from other cells, as "cell fence node" strings. They are kept apart
   * from `#issued` because different cells may use the same fence numbers.
   */
  readonly #inherited = new Set<string>();
  readonly #nodeOfSession = new Map<string, NodeId>();
  readonly #finalRuns = new Map<string, string>();
  /** `foreach` modules with `fail-fast` in which an item has failed. */
  readonly #failedLists = new Set<string>();
  /** The spec of each live run as it was submitted. */
  readonly #specs = new Map<string, RunSpec>();
  claims = 0;
  results = 0;
  /** Number of claims of modules that had been claimed before. */
  claimsAgain = 0;
  /** Number of results that were reused instead of executing the module. */
  reused = 0;
  /** Number of hedge claims. */
  hedges = 0;
  /** Number of results of `foreach` items. */
  items = 0;

  constructor(report: Report, ledger: Ledger, conditions: Conditions) {
    this.#overlaps = new Overlaps((...overlap) => report('S20', ...overlap), conditions);
    this.#report = report;
    this.#ledger = ledger;
    // S20: executions of an effectful module never overlap.
    ledger.onOverlap = (first, second) => this.#overlap(first, second, conditions);
    // S19: a module never resumes from a checkpoint that was computed from different inputs.
    ledger.onForeignCheckpoint = ({ name, runId, node, fence }) =>
      report(
        'S19',
        `${name} of run ${runId} resumed on ${node} under fence ${fence} from a checkpoint of different inputs`,
      );
  }

  #overlap(first: ExecutionRecord, second: ExecutionRecord, conditions: Conditions): void {
    const message = `effectful module ${second.name} of ${second.runId} started on ${second.node} under fence ${second.fence} while ${first.node} was still running it under fence ${first.fence}`;
    if (conditions.wereUnaware?.(first, second) === true)
      this.#report('S20', message, 'restored-alone');
    else this.#overlaps.report(message, [first, second], 1);
  }

  stepped(node: NodeView): void {
    this.#overlaps.stepped(node);
  }

  crashed(node: NodeView): void {
    this.#overlaps.crashed(node);
  }

  applied(applied: Applied): void {
    if (!applied.first) return;
    if (applied.inherited !== undefined) {
      for (const run of applied.inherited) this.#inherit(applied, run);
      return;
    }
    for (const event of applied.events) this.#event(applied, event);
    this.#verdicts(applied, applied.command, applied.reply);
  }

  /**
   * Starts tracking a run that came from another cell, using its current record. Also checks S18: a
   * merge changes a final phase only in a new generation, and reopens no run that has succeeded.
   */
  #inherit(applied: Applied, run: RunRecord): void {
    const { cell } = applied;
    const key = `${cell} ${run.number}`;
    this.#cells.add(cell);
    if (isRunFinal(run.phase)) this.#finalRuns.set(key, run.phase);
    else this.#specs.set(key, run.spec);
    if (!isRunFinal(run.phase)) this.#continued(key, run);
    const known = new Map<string, Followed>();
    for (const index of run.modules.keys()) {
      const followed = this.#modules.get(`${key}/${index}`);
      if (followed !== undefined) known.set(followed.name, followed);
    }
    this.#forgetDiscardedItems(key, run);
    for (const module of run.modules) {
      const { index, phase, fence, session, hedge, generation, outcome } = module;
      const name = moduleName(module);
      const before = known.get(name);
      // A failure may be taken back with all that followed from it, except the success of an effect.
      const mayChange = before?.phase !== 'succeeded' || !before.effectful || isDeferred(module);
      const isCorrected = mayChange && generation > (before?.generation ?? 0);
      if (before !== undefined && isFinal(before.phase) && before.phase !== phase && !isCorrected)
        this.#report(
          'S18',
          `module ${index} of ${run.runId} became ${phase} after it had already ended as ${before.phase}`,
        );
      this.#modules.set(`${key}/${index}`, {
        name,
        phase,
        lastFence: fence,
        session,
        hedge: hedge ?? undefined,
        effectful: specOf(module).effectful,
        recorded: phase === 'succeeded' ? 1 : 0,
        generation,
        values: plainValues(outcome?.values ?? before?.values ?? {}),
        failedFence: 0,
      });
      for (const claim of [module, hedge])
        if (claim !== null && claim.nodeId !== '')
          this.#inherited.add(`${cell} ${claim.fence} ${claim.nodeId}`);
    }
  }

  /**
   * A merge may keep a record that has not expanded a list yet, whose items will then be new. An
   * effect that has succeeded must still not run again.
   */
  #forgetDiscardedItems(key: string, { modules }: RunRecord): void {
    for (let index = modules.length; this.#modules.has(`${key}/${index}`); index++) {
      const { effectful, phase } = this.#modules.get(`${key}/${index}`)!;
      if (!effectful || phase !== 'succeeded') this.#modules.delete(`${key}/${index}`);
    }
  }

  /** Forgets the end of a run, and of its fail-fast lists, if a merge has taken it back. */
  #continued(key: string, run: RunRecord): void {
    if (this.#finalRuns.get(key) === 'succeeded' && !run.modules.some(isRejected))
      this.#report('S18', `run ${run.runId} is ${run.phase} after it had succeeded`);
    this.#finalRuns.delete(key);
    for (const { template } of run.expansions.values())
      if (!isFinal(run.modules[template]!.phase)) this.#failedLists.delete(`${key}/${template}`);
  }

  /** S17: a worker starts only its own claims, and only after they are committed. */
  started(node: NodeView, session: SessionId, fence: Fence): void {
    if ([...this.#cells].some((cell) => this.#isIssued(cell, fence, node.id))) return;
    // A node may work for a different cell than the one whose log it holds, and fences of different
    // cells are unrelated, so check every cell.
    const owners = [...this.#cells]
      .map((cell) => this.#issued.get(`${cell} ${fence}`))
      .filter((id) => id !== undefined);
    if (owners.length === 0)
      this.#report(
        'S17',
        `${node.name} started a module under fence ${fence} (session ${session}), which belongs to no committed claim`,
      );
    else
      this.#report(
        'S17',
        `${node.name} started a module under fence ${fence}, which belongs to ${owners.join(' and ')}`,
      );
  }

  #isIssued(cell: CellId, fence: Fence, node: NodeId | undefined): boolean {
    const key = `${cell} ${fence}`;
    return this.#issued.get(key) === node || this.#inherited.has(`${key} ${node}`);
  }

  readonly #cells = new Set<CellId>();

  #event(applied: Applied, event: CellEvent): void {
    const { cell } = applied;
    this.#cells.add(cell);
    if (event.type === 'sessionOpened')
      this.#nodeOfSession.set(`${cell} ${event.session}`, event.node);
    if (event.type === 'runSubmitted') this.#submitted(applied, event.run);
    if (event.type === 'module') this.#module(applied, event);
    if (event.type === 'hedge') this.#hedge(applied, event);
    if (event.type === 'runFinal') {
      const key = `${cell} ${event.run}`;
      // S18: a run ends only once.
      const before = this.#finalRuns.get(key);
      if (before !== undefined)
        this.#report(
          'S18',
          `run ${event.runId} ended as ${event.phase} after it had already ended as ${before}`,
        );
      this.#finalRuns.set(key, event.phase);
      this.#specs.delete(key);
    }
  }

  /**
   * Returns the node that owns a session. Sessions inherited in a takeover had no `sessionOpened`
   * event in this cell, so they are looked up in the state.
   */
  #holderOf({ cell, node }: Applied, session: SessionId): NodeId | undefined {
    return (
      this.#nodeOfSession.get(`${cell} ${session}`) ??
      node.replica?.state.sessions.get(session)?.nodeId
    );
  }

  /**
   * Remembers the spec of a new run. A run with nothing to execute is skipped, because it ends
   * immediately and keeps only a summary.
   */
  #submitted({ cell, node }: Applied, number: RunNumber): void {
    const run = node.replica?.state.runs.get(number);
    if (run !== undefined && !run.summary) this.#specs.set(`${cell} ${number}`, run.spec);
  }

  #module(applied: Applied, event: ModuleEvent): void {
    const key = `${applied.cell} ${event.run}/${event.module}`;
    const record = applied.node.replica?.state.runs.get(event.run)?.modules[event.module];
    const followed = this.#modules.get(key) ?? {
      name: record === undefined ? '' : moduleName(record),
      phase: 'waiting',
      lastFence: 0,
      session: 0,
      hedge: undefined,
      effectful: false,
      recorded: 0,
      generation: 1,
      values: {},
      failedFence: 0,
    };
    this.#modules.set(key, followed);
    const name = `module ${event.module} of ${event.runId}`;
    if (isFinal(followed.phase)) this.#reopened(applied, event, followed, name);
    if (event.phase === 'claimed') this.#claimed(applied, event, followed, name);
    else {
      followed.session = 0;
      followed.hedge = undefined;
    }
    if (event.phase === 'failed') this.#failed(applied, event);
    if (event.phase === 'succeeded') this.#succeeded(applied, event, name);
    followed.phase = event.phase;
  }

  /**
   * S18: a final phase never changes within a generation. Only a committed Invalidate of a
   * succeeded module starts a new generation, or a round that finds its published files missing. A
   * failed stage with independent rows reopens with a row that had succeeded, and keeps its failed items.
   */
  #reopened(
    { command, node }: Applied,
    event: ModuleEvent,
    followed: Followed,
    name: string,
  ): void {
    const record = node.replica?.state.runs.get(event.run)?.modules[event.module];
    const generation = record?.generation;
    const isFailedStage =
      followed.phase === 'failed' &&
      event.phase === 'expanded' &&
      record !== undefined &&
      specOf(record).independentRows !== undefined;
    if (
      (command?.type !== 'invalidate' && !reportsMissingFiles(command)) ||
      (followed.phase !== 'succeeded' && !isFailedStage) ||
      isFinal(event.phase) ||
      generation === undefined ||
      generation <= followed.generation
    ) {
      this.#report(
        'S18',
        `${name} became ${event.phase} after it had ended as ${followed.phase} in generation ${followed.generation}`,
      );
    }
    followed.generation = generation ?? followed.generation;
    followed.recorded = 0;
    followed.failedFence = 0;
  }

  #claimed(applied: Applied, event: ModuleEvent, followed: Followed, name: string): void {
    const { cell, node } = applied;
    // All HTTP workers share one session.
    const holder =
      event.session === WORKER_SESSION
        ? node.replica?.state.runs.get(event.run)?.modules[event.module]?.nodeId || undefined
        : this.#holderOf(applied, event.session);
    const again = event.fence === followed.lastFence;
    if (again) {
      // A node that reconnects keeps its claim under the same fence in its new session.
      if (!this.#isIssued(cell, event.fence, holder))
        this.#report('S16', `${name} was claimed by two nodes under fence ${event.fence}`);
    } else {
      this.claims += 1;
      if (followed.lastFence !== 0) this.claimsAgain += 1;
      // S16: a module has one live claim, and its fences strictly increase.
      if (followed.session !== 0)
        this.#report(
          'S16',
          `${name} was claimed by session ${event.session} while session ${followed.session} still held it`,
        );
      if (event.fence < followed.lastFence)
        this.#report(
          'S16',
          `${name}: the fence decreased from ${followed.lastFence} to ${event.fence}`,
        );
      if (holder !== undefined) this.#issued.set(`${cell} ${event.fence}`, holder);
    }
    // S22: no module is claimed after its run has ended, for example by cancellation.
    if (this.#finalRuns.has(`${cell} ${event.run}`))
      this.#report('S22', `${name} was claimed after its run had ended`);
    followed.lastFence = event.fence;
    followed.session = event.session;
    const run = node.replica?.state.runs.get(event.run);
    const module = run?.modules[event.module];
    if (run === undefined || module === undefined) return;
    const spec = specOf(module);
    followed.effectful = spec.effectful;
    // A claim that only moved to a new session is not checked further, because one of its
    // dependencies may have started rebuilding since.
    if (again) return;
    // S22: no item is claimed after another item of its fail-fast list has finally failed.
    // An independent row that had succeeded is still rebuilt for its later stages.
    const isRebuiltRow = spec.independentRows !== undefined && module.generation > 1;
    // An effectful item that had started may finish, also in a later execution.
    const isStartedEffect =
      node.replica!.state.level >= EFFECTS_FINISH_FROM_LEVEL &&
      spec.effectful &&
      (module.past.length > 0 || module.generation > 1);
    if (
      module.item !== -1 &&
      !isRebuiltRow &&
      !isStartedEffect &&
      this.#failedLists.has(`${cell} ${event.run}/${module.template}`)
    )
      this.#report(
        'S22',
        `${name} was claimed after another item of its fail-fast list had failed`,
      );
    // S19: a module can be claimed only when all its dependencies are done. In a run that uses `if`
    // conditions, a dependency that ended in any way counts as done. S39 checks the conditions
    // themselves, and S245 the rows of a stage that starts early.
    const open = spec.needs.filter((need) => {
      if (spec.independentRows?.startsEarly && isSameTable(run.spec, spec, need)) return false;
      const { phase } = run.modules[need]!;
      return phase !== 'succeeded' && !(isFinal(phase) && usesConditions(run.spec.modules));
    });
    if (open.length > 0 && !isRound(run, spec))
      this.#report('S19', `${name} was claimed before its dependencies ${open.join()} were done`);
  }

  /**
   * S16: a hedge requires a live first claim on a different node, and a module that enables
   * hedging.
   */
  #hedge(applied: Applied, event: HedgeEvent): void {
    const { cell, node } = applied;
    const followed = this.#modules.get(`${cell} ${event.run}/${event.module}`);
    const name = `module ${event.module} of ${event.runId}`;
    if (followed === undefined || followed.session === 0)
      return this.#report('S16', `${name} has a hedge claim but no first claim`);
    if (!event.on) {
      // The first execution ended, so the hedge becomes the module's claim.
      if (event.fence === followed.lastFence && followed.hedge !== undefined) {
        followed.lastFence = followed.hedge.fence;
        followed.session = followed.hedge.session;
      }
      followed.hedge = undefined;
      return;
    }
    const holder = this.#holderOf(applied, event.session);
    const again = followed.hedge?.fence === event.fence;
    if (again && !this.#isIssued(cell, event.fence, holder))
      this.#report('S16', `${name} was claimed by two nodes under fence ${event.fence}`);
    if (!again && (followed.hedge !== undefined || event.fence <= followed.lastFence))
      this.#report(
        'S16',
        `${name} has a third claim, or its hedge fence ${event.fence} is not above fence ${followed.lastFence}`,
      );
    if (holder === this.#holderOf(applied, followed.session))
      this.#report('S16', `${name} was claimed twice by the same node`);
    const module = node.replica?.state.runs.get(event.run)?.modules[event.module];
    const spec = module === undefined ? undefined : specOf(module);
    if (spec?.effectful === true || (spec !== undefined && !((spec.policy?.hedgeFactor ?? 0) > 0)))
      this.#report('S16', `${name} was hedged although it does not allow hedging`);
    if (this.#finalRuns.has(`${cell} ${event.run}`))
      this.#report('S22', `${name} was claimed after its run had ended`);
    if (!again) this.hedges += 1;
    if (holder !== undefined) this.#issued.set(`${cell} ${event.fence}`, holder);
    followed.hedge = { fence: event.fence, session: event.session };
  }

  #failed({ cell, node }: Applied, event: ModuleEvent): void {
    const module = node.replica?.state.runs.get(event.run)?.modules[event.module];
    if (module !== undefined) this.#failedWith(cell, module);
    if (module === undefined || module.item === -1) return;
    const spec = this.#specs.get(`${cell} ${event.run}`)?.modules[module.template];
    // An item that is allowed to fail does not stop the other items.
    const mayFail = spec?.continueOnError === true || spec?.excusedItems?.includes(module.item);
    if (spec?.foreach?.failFast === true && mayFail !== true)
      this.#failedLists.add(`${cell} ${event.run}/${module.template}`);
  }

  /** S19: a failed module has the values of its last attempt, which are that attempt's fence. */
  #failedWith(cell: CellId, module: ModuleRecord): void {
    const values = plainValues(module.outcome?.values ?? {});
    this.#modules.get(`${cell} ${module.run.number}/${module.index}`)!.values = values;
    if (
      module.outcome?.error?.code === 'MODULE_EXIT' &&
      (values['sum'] ?? module.acceptedFence) !== module.acceptedFence
    )
      this.#report('S19', `${moduleName(module)} failed with the values of another attempt`);
  }

  /** S19: a recorded result was computed from the recorded results of the module's dependencies. */
  #succeeded(applied: Applied, event: ModuleEvent, name: string): void {
    const run = applied.node.replica?.state.runs.get(event.run);
    const module = run?.modules[event.module];
    // An expanded `foreach` module is not executed itself; its items are checked instead.
    if (run === undefined || module === undefined || run.expansions.has(event.module)) return;
    const spec = (this.#specs.get(`${applied.cell} ${event.run}`) ?? run.spec).modules[
      module.template
    ]!;
    this.#modules.get(`${applied.cell} ${event.run}/${event.module}`)!.values = plainValues(
      module.outcome?.values ?? {},
    );
    // A `wait` module is never executed. `WaitChecker` checks how it ends.
    if (spec.wait !== undefined) return;
    const recorded = this.#values(applied.cell, run, event.module)['sum'];
    const needs = Object.fromEntries(
      (spec.env[ITEM_ONLY_VARIABLE] === undefined ? spec.needs : []).map((need) => [
        run.spec.modules[need]?.name ?? '',
        spec.after?.includes(need) === true
          ? {}
          : this.#seen(applied.cell, run, need, spec, module.item),
      ]),
    );
    const item = module.item === -1 ? undefined : this.#item(applied.cell, run, spec, module.item);
    if (module.item !== -1) this.items += 1;
    // A round leaves no values.
    const isKnown = (module.item === -1 || spec.foreach !== undefined) && !isRound(run, spec);
    // A rebuilt dependency may have different outputs. An effectful module that started before the
    // rebuild keeps its result, so its output may differ. A reused result may come from any
    // generation.
    const isRemade =
      spec.effectful &&
      spec.needs.some((need) => generationsOf(run, need).some((generation) => generation > 1));
    const generations = spec.env[VARIES_VARIABLE] === undefined ? [1] : GENERATIONS;
    if (
      isKnown &&
      !generations.some((generation) => recorded === outputOf(spec.name, needs, item, generation))
    )
      this.#report(
        'S19',
        `${name} recorded the output ${JSON.stringify(recorded)}, which does not match its inputs`,
        isRemade ? 'rebuilt-input' : undefined,
      );
    if (module.reusedFrom !== 0) {
      this.reused += 1;
      if (
        spec.cache !== true &&
        run.rerunOf === 0 &&
        !run.summary &&
        run.spec.resumes?.modules.some((entry) => entry.module === module.template) !== true
      )
        this.#report(
          'S18',
          `${name} reused a result although it is neither cached nor part of a rerun`,
        );
      return;
    }
    // The ledger has only the executions of nodes. `HttpWorkerChecker` has those of HTTP workers.
    if (spec.action.type === 'worker') return;
    // The ledger must also contain a successful execution under this fence.
    const executions = this.#ledger
      .under(event.runId, event.fence)
      .filter((one) => one.name === moduleName(module));
    if (!executions.some(({ end, ok }) => end === 'finished' && ok))
      this.#report(
        'S18',
        `${name} is recorded as succeeded under fence ${event.fence}, but no execution under that fence succeeded`,
      );
    if (executions.length > 1)
      this.#report(
        'S17',
        `${name} was executed ${executions.length} times under fence ${event.fence}`,
      );
  }

  /** Returns the recorded output values of a module. */
  #values(cell: CellId, run: RunRecord, module: number): Followed['values'] {
    // A cancelled module gets its values without an event, when its execution has stopped.
    if (run.modules[module]?.phase === 'cancelled')
      return plainValues(run.modules[module].outcome?.values ?? {});
    return (
      this.#modules.get(`${cell} ${run.number}/${module}`)?.values ??
      plainValues(run.modules[module]?.outcome?.values ?? {})
    );
  }

  /**
   * Returns the indexes of the modules that supply a dependency's outputs: its items if it has
   * `foreach`, otherwise the dependency itself. In a run with `if` conditions, only those that
   * succeeded are returned, and with `withFailed` also those that set a value before they failed.
   */
  #givers(cell: CellId, run: RunRecord, module: number, withFailed: boolean): number[] {
    const expansion = run.expansions.get(module);
    const all =
      expansion === undefined
        ? [module]
        : Array.from({ length: expansion.count }, (_, at) => expansion.first + at);
    const { modules } = this.#specs.get(`${cell} ${run.number}`) ?? run.spec;
    // A module that is being rebuilt succeeded earlier, so dependents that are running already have
    // its values.
    const hasGiven = ({ phase, generation, index }: ModuleRecord): boolean =>
      (phase === 'succeeded' && !this.#isRecordedAtEnd(cell, run, index)) ||
      (generation > 1 && !isFinal(phase)) ||
      (withFailed &&
        (phase === 'failed' || phase === 'cancelled') &&
        'sum' in this.#values(cell, run, index));
    if (usesConditions(modules)) return all.filter((each) => hasGiven(run.modules[each]!));
    // The item of a node that was offline or did not match has no values.
    const isOnEveryNode = modules[module]!.foreach?.source.type === 'nodes';
    return isOnEveryNode ? all.filter((each) => run.modules[each]!.phase !== 'skipped') : all;
  }

  /**
   * Whether a module has its result only since its run ended, in the entry that is being checked. A
   * merge defers such a result, so the run's last module has not seen it.
   */
  #isRecordedAtEnd(cell: CellId, run: RunRecord, index: number): boolean {
    const { phase } = this.#modules.get(`${cell} ${run.number}/${index}`) ?? {};
    return run.summary && (phase === 'cancelled' || phase === 'skipped');
  }

  /** Whether a module should get the values that a dependency had set before it failed. */
  #getsFailed(cell: CellId, run: RunRecord, need: number, reader: ModuleSpec): boolean {
    const { failedValues, condition, foreach, files } = reader;
    if (failedValues !== undefined) return failedValues === 'include';
    const { alignsValues, omitsFailedItems } = this.#specs.get(`${cell} ${run.number}`) ?? run.spec;
    if (alignsValues !== true || (condition?.under ?? SUCCESS) > SUCCESS) return true;
    if (omitsFailedItems === true && run.expansions.has(need)) return false;
    const list = foreach?.source;
    if (list?.type === 'value' && list.module === need) return !run.expansions.has(need);
    return ![list ?? {}, ...(files?.inputs ?? [])].some(
      (one) => 'module' in one && one.module === need,
    );
  }

  /**
   * Returns the values that a module receives from a dependency. A `foreach` dependency yields the
   * list of its items' outputs. The list that the module itself iterates over is omitted.
   */
  #seen(
    cell: CellId,
    run: RunRecord,
    need: number,
    reader: ModuleSpec,
    row: number,
  ): Followed['values'] {
    const { foreach, rows, groups } = reader;
    const { modules } = this.#specs.get(`${cell} ${run.number}`) ?? run.spec;
    // A stage that was skipped as a whole has no items.
    const first = run.expansions.get(need)?.first;
    if (rows !== undefined && rows.param === modules[need]!.rows?.param && first !== undefined) {
      const needed = modules[need]!.groups;
      const ownRows = groups?.ofRows.flatMap((group, at) => (group === row ? at : [])) ?? [row];
      const members = [...new Set(ownRows.map((at) => first + (needed?.ofRows[at] ?? at)))];
      if (groups === undefined || needed?.by.every((column) => groups.by.includes(column)) === true)
        return this.#values(cell, run, members[0]!);
      const givers = this.#givers(cell, run, need, this.#getsFailed(cell, run, need, reader));
      const sums = members
        .filter((item) => givers.includes(item))
        .map((item) => this.#values(cell, run, item)['sum'] ?? null);
      return sums.length === 0 ? {} : { sum: sums };
    }
    const withFailed = this.#getsFailed(cell, run, need, reader);
    const givers = this.#givers(cell, run, need, withFailed);
    if (!run.expansions.has(need))
      return withFailed || givers.length > 0 ? this.#values(cell, run, need) : {};
    if (
      foreach?.source.type === 'value' &&
      foreach.source.module === need &&
      foreach.source.output === 'sum'
    )
      return {};
    const sums = givers.map((item) => this.#values(cell, run, item)['sum'] ?? null);
    // An empty `foreach` has no items, so its output names are unknown.
    return sums.length === 0 ? {} : { sum: sums };
  }

  /**
   * Returns the value or CID of a `foreach` item, derived from the recorded result of the list's
   * producer.
   */
  #item(cell: CellId, run: RunRecord, reader: ModuleSpec, item: number): Json {
    const source = reader.foreach?.source;
    if (source === undefined) return null;
    if (source.type === 'param')
      return listedCid(filesOfParam(run.spec.params, source.param)?.cid, item) ?? null;
    if (source.type === 'list' && reader.rows !== undefined) {
      const { '(files)': _files, ...cells } = source.values[item] as Record<string, Json>;
      return cells;
    }
    if (source.type === 'list') return source.values[item] ?? null;
    if (source.type === 'nodes') {
      const template = run.spec.modules.findIndex(({ name }) => name === reader.name);
      return run.expansions.get(template)?.nodes?.[item]?.name ?? null;
    }
    const expansion = run.expansions.get(source.module);
    const producers = this.#givers(
      cell,
      run,
      source.module,
      source.type === 'value' && this.#getsFailed(cell, run, source.module, reader),
    );
    if (source.type === 'files')
      return (
        producers.flatMap((producer) =>
          cidsOf(
            run.spec.modules[source.module]!.name,
            source.output,
            Number(this.#values(cell, run, producer)['sum']),
          ),
        )[item] ?? null
      );
    if (expansion !== undefined)
      return this.#values(cell, run, producers[item] ?? -1)[source.output] ?? null;
    const list = this.#values(cell, run, source.module)[source.output];
    return itemsOfList(list)[item] ?? null;
  }

  #verdicts(applied: Applied, command: Command | undefined, reply: Reply | undefined): void {
    if (command?.type !== 'results' || reply?.type !== 'results') return;
    for (const [position, item] of command.items.entries()) {
      const followed = this.#modules.get(`${applied.cell} ${item.run}/${item.module}`);
      if (followed === undefined || reply.verdicts[position] !== 'accepted') continue;
      const name = `module ${item.module} of run ${item.run}`;
      this.results += 1;
      // S18: at most one success is recorded. If an input was rebuilt with different content, the
      // result is accepted but not recorded, and the module runs again.
      const isFree = applied.events.some(
        (event) =>
          event.type === 'module' &&
          event.run === item.run &&
          event.module === item.module &&
          !isFinal(event.phase),
      );
      if (item.outcome.ok && !isFree) followed.recorded += 1;
      if (!item.outcome.ok && item.fence === followed.failedFence)
        this.#report('S18', `${name}: the failure under fence ${item.fence} was recorded twice`);
      if (!item.outcome.ok) followed.failedFence = item.fence;
      if (followed.recorded > 1)
        this.#report('S18', `${name} has ${followed.recorded} recorded results`);
      // S20: the result of an effectful module is accepted only under its latest fence.
      if (followed.effectful && item.fence !== followed.lastFence)
        this.#report(
          'S20',
          `effectful ${name} was recorded under fence ${item.fence} although fence ${followed.lastFence} had been issued since`,
        );
    }
  }
}

function isRound({ streams }: RunRecord, { publishes }: ModuleSpec): boolean {
  return streams && publishes !== undefined;
}

function reportsMissingFiles(command: Applied['command']): boolean {
  const reports =
    command?.type === 'results' ? command.items.map(({ outcome }) => outcome.values['#round']) : [];
  return reports.some(
    (report) => ((report as { missing?: unknown[] } | undefined)?.missing?.length ?? 0) > 0,
  );
}
