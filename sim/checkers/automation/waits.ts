/**
 * Checks `wait` modules.
 *
 * @invariant S75 A `wait` module is never claimed. It ends only after its dependencies, by an
 *   answer or when its time has come.
 * @invariant S76 An acknowledged answer is the one that is recorded.
 * @invariant S77 A cell that leaves effectful modules to another one ends no wait of a shared run.
 *   It may end a job's delay, unless it leaves the whole run to the other cell.
 * @invariant S78 A merge does not lose a rejection.
 * @invariant S79 No module starts behind an approval whose inputs have been rebuilt since.
 */
import type { CellEvent, Command } from '../../../src/core/cell/spec/types.ts';
import { isRejected, specOf } from '../../../src/core/cell/state/accessors.ts';
import { producersOf } from '../../../src/core/cell/state/foreach.ts';
import {
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import { ancestorsOf, waitsOf } from '../../../src/core/cell/waits/status.ts';
import type { CellId } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { triggerIdOf } from '../../../src/core/cell/state/trigger-runs.ts';

export class WaitChecker implements Checker {
  readonly #report: Report;
  readonly #writes = new Set<string>();
  /** The generations of the inputs of each approval when it was granted in this cell. */
  readonly #shown = new Map<string, string>();
  /** The approvals that each cell has rejected. */
  readonly #rejected = new Set<string>();
  /** By target and source cell, the approvals that the last import left open to an answer. */
  readonly #leftOpen = new Map<string, Set<string>>();
  /** The merge target of each closed cell. */
  readonly #targets = new Map<CellId, CellId>();
  /** Number of waits that an answer or the time has ended. */
  ended = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, cell, command, reply, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || command === undefined) return;
    if (reply?.type === 'ok') {
      if (command.type === 'answer') this.#acknowledged(state, command);
      if (command.type === 'close') this.#targets.set(cell, command.senior);
      if (command.type === 'rival' && this.#targets.get(command.cell) === cell)
        this.#merged(cell, command.cell);
    }
    for (const event of events) {
      const run = 'run' in event ? state.runs.get(event.run) : undefined;
      if (run === undefined || waitsOf(run).length === 0) continue;
      if (command.type !== 'adopt') this.#event(state, run, command, event);
      else if (event.type === 'runAdopted') this.#imported(cell, command.cell, run);
    }
  }

  #event(state: CellState, run: RunRecord, command: Command, event: CellEvent): void {
    if (event.type !== 'module') return;
    const module = run.modules[event.module]!;
    if (specOf(module).wait === undefined) {
      if (event.phase === 'claimed' && command.type === 'claimBatch') this.#claimed(state, module);
      return;
    }
    if (event.phase === 'claimed' || event.phase === 'ready')
      this.#report('S75', `${nameOf(module)} became ${event.phase}`);
    const hasEnded = event.phase === 'succeeded' || event.phase === 'failed';
    if (hasEnded && module.reusedFrom === 0) this.#ended(state, module, command);
  }

  #ended(state: CellState, module: ModuleRecord, command: Command): void {
    const { type } = command;
    const { run, phase, startedAt } = module;
    const { needs, wait, timeoutMs } = specOf(module);
    const name = nameOf(module);
    this.ended += 1;
    if (startedAt === 0 || needs.some((need) => !isFinal(run.modules[need]!.phase)))
      this.#report('S75', `${name} ended before its wait had begun`);
    const dueMs = phase === 'failed' ? timeoutMs : wait!.durationMs;
    const isDelay = wait!.isDelay === true;
    const from = isDelay ? run.submittedAt : startedAt;
    const needsAnswer = phase === 'succeeded' && wait!.kind === 'approval';
    const wall = type === 'waits' ? (command.agreedWall ?? 0) : 0;
    const isEarly = wait!.dueAt === undefined ? state.now < from + dueMs : wall < wait!.dueAt;
    if (type !== 'answer' && (type !== 'waits' || needsAnswer || isEarly))
      this.#report('S75', `${name} ${phase} without an answer and before its time`);
    const others = [...state.lineage.divergedCells.values()];
    const isLeft = others.some(({ exclusive, yields, after, imports }) => {
      if (!isDelay) return exclusive;
      if (!yields || run.number <= after) return false;
      return (
        imports === undefined ||
        imports.runs.has(run.number) ||
        imports.triggers.has(triggerIdOf(run))
      );
    });
    if (run.shared && isLeft)
      this.#report('S77', `${name} ${phase} although another cell may be answering it`);
    if (isRejected(module)) this.#rejected.add(`${state.cellId} ${name}`);
    if (needsAnswer) this.#shown.set(`${state.cellId} ${name}`, generationsOf(module));
  }

  #acknowledged(state: CellState, command: Extract<Command, { type: 'answer' }>): void {
    const { verb, name, values, write = '' } = command;
    const run = state.runs.get(command.run);
    // A resent write gets its first reply, although the run may have changed since.
    if (run === undefined || this.#writes.has(write)) return;
    if (write !== '') this.#writes.add(write);
    const word = { approve: 'approved', reject: 'rejected', signal: 'received' }[verb];
    const isRecorded = waitsOf(run).some((module) => {
      const spec = specOf(module);
      const recorded = module.outcome?.values ?? {};
      return (
        (verb === 'signal' ? spec.wait!.event : spec.name) === name &&
        recorded['answer'] === word &&
        recorded['n'] === values['n']
      );
    });
    if (!isRecorded)
      this.#report('S76', `${verb} ${name} of ${run.runId} was acknowledged but is not recorded`);
  }

  #claimed({ cellId }: CellState, module: ModuleRecord): void {
    for (const need of specOf(module).needs) {
      const approval = module.run.modules[need]!;
      if (specOf(approval).wait === undefined || approval.phase !== 'succeeded') continue;
      const shown = this.#shown.get(`${cellId} ${nameOf(approval)}`);
      if (shown !== undefined && shown !== generationsOf(approval))
        this.#report('S79', `${nameOf(module)} was claimed behind an approval of other inputs`);
    }
  }

  #imported(target: CellId, source: CellId, run: RunRecord): void {
    const open = this.#leftOpen.get(`${target} ${source}`) ?? new Set();
    this.#leftOpen.set(`${target} ${source}`, open);
    for (const module of waitsOf(run)) {
      // An import may replace the record, and with it the generations.
      this.#shown.delete(`${target} ${nameOf(module)}`);
      if (module.phase === 'waiting' && module.waitingOn === 0) open.add(nameOf(module));
      else open.delete(nameOf(module));
    }
  }

  #merged(target: CellId, source: CellId): void {
    for (const name of this.#leftOpen.get(`${target} ${source}`) ?? [])
      if (this.#rejected.has(`${source} ${name}`))
        this.#report('S78', `${name} was rejected, but can still be approved after the merge`);
  }
}

function nameOf(module: ModuleRecord): string {
  return `${specOf(module).name} of ${module.run.runId} (${module.run.requestKey})`;
}

function generationsOf(module: ModuleRecord): string {
  return [...ancestorsOf(module)]
    .flatMap((at) => producersOf(module.run, at))
    .map(({ generation }) => generation)
    .join();
}
