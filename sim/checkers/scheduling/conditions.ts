/**
 * Checks module conditions, including those of clean-up modules. The checker derives the status of
 * dependencies independently, by walking all ancestors.
 *
 * @invariant S39 No module is claimed if its `if` is false. Reruns are not checked.
 * @invariant S40 No module is skipped if its `if` is true, unless the run was cancelled twice, its
 *   deadline has passed, or a duplicate has settled its request. Reruns are not checked.
 */
import { CANCELLED, FAILURE, SKIPPED, SUCCESS } from '../../../src/core/cell/state/conditions.ts';
import type {
  CellEvent,
  Condition,
  ModulePhase,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import { cancelledFor, isRejected } from '../../../src/core/cell/state/accessors.ts';
import type { CellId } from '../../../src/core/lib/ids.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { continues } from '../observed.ts';
import { firstThatApplies } from '../exemptions.ts';
import { isSameTable } from './rows.ts';

interface FollowedRun {
  readonly spec: RunSpec;
  readonly phases: Map<number, ModulePhase>;
  /** Index of the `foreach` module that each item belongs to, by item index. */
  readonly templates: Map<number, number>;
  /** Position of each item in its list, by item index. */
  readonly places: Map<number, number>;
  /** Results of the conditions that are evaluated at run time, by module. */
  readonly answers: Map<number, number>;
  cancels: number;
  /**
   * Whether any module was claimed. A run still waiting for its concurrency group has nothing to
   * clean up.
   */
  hasBegun: boolean;
  /** Whether lost files were rebuilt or made the run fail. The checker does not model such runs. */
  isDisturbed: boolean;
}

const ORDINARY: Condition = { text: '', under: SUCCESS, open: false };

export class ConditionChecker implements Checker {
  readonly #report: Report;
  readonly #runs = new Map<string, FollowedRun>();
  readonly #cancels = new Set<string>();
  /** Counts of checked claims and of modules that ended without a claim. */
  executed = 0;
  skipped = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied(applied: Applied): void {
    const { cell, command, first } = applied;
    if (!first) return;
    if (applied.inherited !== undefined) {
      for (const run of applied.inherited) this.#inherit(cell, run);
      return;
    }
    if (command?.type === 'cancel' && applied.reply?.type === 'ok') {
      const run = this.#runs.get(`${cell} ${command.run}`);
      // A resent cancel command is counted only once.
      const isResent = command.write !== undefined && this.#cancels.has(`${cell} ${command.write}`);
      if (run !== undefined && !isResent) run.cancels += 1;
      this.#cancels.add(`${cell} ${command.write}`);
    }
    if (command?.type === 'invalidate')
      for (const { run } of command.items) this.#disturb(cell, run);
    if (command?.type === 'expire') {
      // A deadline causes no event if every unfinished module is waiting or belongs to the clean-up.
      const ending = applied.node.replica?.state.runs.get(command.run)?.flow?.ending;
      if (applied.events.length > 0 || ending?.phase === 'failed') this.#disturb(cell, command.run);
    }
    if (command?.type === 'decide')
      for (const { run, module, under } of command.items)
        this.#runs.get(`${cell} ${run}`)?.answers.set(module, under);
    this.#followDuplicates(applied);
    for (const event of applied.events) this.#event(applied, event);
  }

  /**
   * A run is cancelled together with its duplicate. It owes no cleanup if it never began, or if the
   * duplicate has settled the request, since a cleanup would undo or repeat that run's work.
   */
  #followDuplicates({ cell, node, events }: Applied): void {
    const runs = node.replica?.state.runs;
    for (const number of new Set(events.map((event) => ('run' in event ? event.run : 0)))) {
      const [run, followed] = [runs?.get(number), this.#runs.get(`${cell} ${number}`)];
      if (run === undefined || followed === undefined || cancelledFor(run) === undefined) continue;
      for (const other of runs!.values()) {
        if (other === run || other.requestKey !== run.requestKey || continues(other)) continue;
        const owesCleanUp = followed.hasBegun && !settlesRequest(other, followed.spec);
        followed.cancels = Math.max(followed.cancels, owesCleanUp ? 1 : 2);
      }
    }
  }

  #inherit(cell: CellId, run: RunRecord): void {
    const { number, spec, flow, modules } = run;
    this.#runs.delete(`${cell} ${number}`);
    if (flow === null || run.rerunOf !== 0) return;
    const items = modules.filter(({ item }) => item !== -1);
    this.#runs.set(`${cell} ${number}`, {
      spec,
      phases: new Map(modules.map(({ index, phase }) => [index, phase])),
      templates: new Map(items.map(({ index, template }) => [index, template])),
      places: new Map(items.map(({ index, item }) => [index, item])),
      answers: new Map(flow.answers),
      cancels: flow.ending?.cancelled === true ? 1 : 0,
      hasBegun: run.startedAt !== 0,
      isDisturbed: run.remade > 0 || flow.ending?.phase === 'failed',
    });
  }

  #disturb(cell: CellId, run: number): void {
    const followed = this.#runs.get(`${cell} ${run}`);
    if (followed !== undefined) followed.isDisturbed = true;
  }

  #event({ cell, node }: Applied, event: CellEvent): void {
    if (event.type === 'runSubmitted') {
      const run = node.replica?.state.runs.get(event.run);
      if (run?.spec.concurrency !== undefined) this.#cancelledFor(cell, node, run);
      // Reruns are not checked, because they reuse results. Neither are runs that end immediately,
      // because they have nothing to clean up.
      if (run === undefined || run.flow === null || run.rerunOf !== 0) return;
      // The delay of a demoted job has ended in its earlier run.
      if (event.wasStored && run.modules[0]!.past.length > 0) return this.#inherit(cell, run);
      this.#runs.set(`${cell} ${event.run}`, {
        spec: run.spec,
        phases: new Map(),
        templates: new Map(),
        places: new Map(),
        answers: new Map(),
        cancels: 0,
        hasBegun: false,
        isDisturbed: false,
      });
      return;
    }
    if (!('run' in event)) return;
    const key = `${cell} ${event.run}`;
    const run = this.#runs.get(key);
    if (run === undefined) return;
    if (event.type === 'expanded') {
      run.phases.set(event.module, 'expanded');
      for (let item = 0; item < event.count; item += 1) {
        run.templates.set(event.first + item, event.module);
        run.places.set(event.first + item, item);
      }
    }
    if (event.type === 'module') {
      if (event.phase === 'claimed' && run.phases.get(event.module) !== 'claimed')
        this.#claimed(run, event.module, event.runId);
      if (event.phase === 'skipped' || event.phase === 'cancelled')
        this.#leftOut(run, event.module, event.runId);
      run.phases.set(event.module, event.phase);
    }
    if (event.type === 'runFinal') this.#runs.delete(key);
  }

  /**
   * Records the runs that a new run cancelled through `cancel-in-progress`. They run their cleanup
   * modules as after any other cancel.
   */
  #cancelledFor(cell: CellId, { replica }: NodeView, { number }: RunRecord): void {
    for (const run of replica?.state.runs.values() ?? []) {
      const followed = this.#runs.get(`${cell} ${run.number}`);
      if (followed?.spec.concurrency === undefined || run.number === number) continue;
      if (run.flow?.ending?.cancelled === true || run.phase === 'cancelled')
        followed.cancels = Math.max(1, followed.cancels);
    }
  }

  /**
   * S39: a module is claimed only after its dependencies have ended, and only if its condition is
   * true.
   */
  #claimed(run: FollowedRun, module: number, runId: string): void {
    const position = run.templates.get(module) ?? module;
    run.hasBegun = true;
    const exemption = run.isDisturbed ? 'disturbed-run' : undefined;
    this.executed += 1;
    const spec = run.spec.modules[position]!;
    const { name, needs } = spec;
    // S245 checks the rows that an item waits for.
    const isEarly = (need: number): boolean =>
      spec.independentRows?.startsEarly === true && isSameTable(run.spec, spec, need);
    const open = needs.filter((need) => !isOver(run.phases.get(need)) && !isEarly(need));
    if (open.length > 0)
      return this.#report(
        'S39',
        `${name} of ${runId} was claimed before its dependencies ${open.join()} had ended`,
        exemption,
      );
    if (!this.#holds(run, position))
      this.#report(
        'S39',
        `${name} of ${runId} was claimed although its condition is false`,
        exemption,
      );
  }

  /**
   * S40: a module whose condition is true is not skipped. A run that is cancelled twice skips its
   * cleanup.
   */
  #leftOut(run: FollowedRun, position: number, runId: string): void {
    const module = run.spec.modules[position];
    if (module?.condition === undefined) return;
    this.skipped += 1;
    if (this.#holds(run, position))
      this.#report(
        'S40',
        `${module.name} of ${runId} was skipped although its condition is true`,
        firstThatApplies({
          'disturbed-run': run.isDisturbed,
          'no-clean-up': run.cancels > 1,
          'never-began': run.spec.concurrency !== undefined && !run.hasBegun,
          together: this.#isBoundToFailed(run, position),
        }),
      );
  }

  /** Whether a module in one of this module's `together` groups has failed. */
  #isBoundToFailed(run: FollowedRun, position: number): boolean {
    const { spec, phases } = run;
    const { together = [] } = spec.modules[position]!;
    return spec.modules.some(
      (other, at) =>
        phases.get(at) === 'failed' &&
        !mayHaveFailed(run, at) &&
        other.together?.some((name) => together.includes(name)) === true,
    );
  }

  #holds(run: FollowedRun, position: number): boolean {
    const { under, open } = run.spec.modules[position]!.condition ?? ORDINARY;
    const standing = run.cancels > 0 ? CANCELLED : this.#standing(run, position);
    const answer = open ? (run.answers.get(position) ?? 0) : under;
    return (under & answer & standing) !== 0;
  }

  #standing(run: FollowedRun, position: number): number {
    const { spec, phases } = run;
    const counting = (at: number): readonly number[] => {
      const { needs, after = [] } = spec.modules[at]!;
      return needs.filter((need) => !after.includes(need));
    };
    const before = new Set(counting(position));
    for (const each of before) for (const need of counting(each)) before.add(need);
    // For an independent row, the failed items of an earlier stage count one by one (S245).
    const stages = new Set([position]);
    for (const at of stages)
      for (const need of counting(at))
        if (isSameTable(spec, spec.modules[at]!, need)) stages.add(need);
    // A stage that is also reached through a module that gathers it counts as a whole.
    const gathered = new Set(
      [...stages].flatMap((at) =>
        counting(at).filter((need) => !isSameTable(spec, spec.modules[at]!, need)),
      ),
    );
    for (const each of gathered) for (const need of counting(each)) gathered.add(need);
    const hasFailedRow = (at: number): boolean =>
      stages.has(at) &&
      !gathered.has(at) &&
      phases.get(at) === 'failed' &&
      [...run.templates].some(([item, of]) => of === at && phases.get(item) === 'failed');
    const all = [...before]
      .filter((each) => !hasFailedRow(each))
      .map((each) => ({
        phase: phases.get(each),
        isExcused: mayHaveFailed(run, each),
      }));
    if (all.some(({ phase, isExcused }) => phase === 'failed' && !isExcused)) return FAILURE;
    return all.some(({ phase }) => phase === 'skipped' || phase === 'cancelled')
      ? SKIPPED
      : SUCCESS;
  }
}

/**
 * Whether a failure of this module is tolerated: it has `continueOnError`, or every item of it that
 * failed is allowed to fail.
 */
function mayHaveFailed(
  { spec, phases, templates, places }: FollowedRun,
  position: number,
): boolean {
  const { continueOnError, excusedItems = [] } = spec.modules[position]!;
  const failed = [...places].filter(
    ([item]) => templates.get(item) === position && phases.get(item) === 'failed',
  );
  const isExcused = failed.length > 0 && failed.every(([, place]) => excusedItems.includes(place));
  return continueOnError === true || isExcused;
}

/** Whether a run has succeeded, or has ended after a rejection or after starting an effect. */
function settlesRequest({ phase, summary, modules }: RunRecord, spec: RunSpec): boolean {
  const hasActed = modules.some(
    ({ template, fence, acceptedFence }) =>
      spec.modules[template]?.effectful === true && fence + acceptedFence > 0,
  );
  return phase === 'succeeded' || (summary && (hasActed || modules.some(isRejected)));
}

function isOver(phase: ModulePhase | undefined): boolean {
  return phase !== undefined && ['succeeded', 'failed', 'skipped', 'cancelled'].includes(phase);
}
