/**
 * Finds the runs whose effectful modules an earlier leader may have run, although this replica's
 * state says that they have not. Up to level 7, a leader could read a value differently from its own
 * log. The reducer follows that leader where this is certain to be right (`settled-inputs.ts`). The
 * remaining runs are paused when this node becomes the leader, takes over or recovers its log, so
 * that a user decides.
 */
import { completedBy } from '../../core/cell/packs/parts.ts';
import type { CommandOf } from '../../core/cell/spec/commands.ts';
import { supports } from '../../core/cell/spec/level.ts';
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import { fenceAt } from '../../core/cell/state/lineage/lineage.ts';
import { awaitsStop } from '../../core/cell/state/scheduling/permits.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../core/cell/state/state.ts';
import { awaitsCondition } from '../../core/cell/state/waves.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { Fence, RunNumber } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { DiskReader } from '../storage/names.ts';
import { readEvidence, type Evidence, type RunEvidence } from './missed-effects-file.ts';

/** A replay recognises the pause by this text, so it must not change. */
export const MISSED_EFFECTS_REASON =
  'an older version recorded this run inconsistently: its effectful modules may already have run';

/** The number of refused claims that are remembered for one run. The oldest is forgotten first. */
const REFUSED_PER_RUN_MAX = 10_000;
/** A leader decides a condition at once, and long before the log has grown by this many entries. */
const UNDECIDED_ENTRIES_MIN = 1000;

export class MissedEffects {
  /** The fences that refused claims on effectful modules would have had. */
  readonly #refused = new WeakMap<RunRecord, Set<Fence>>();
  /** The runs with a result for such a fence, which proves that the leader granted the claim. */
  readonly #missed = new WeakSet<RunRecord>();
  /** The indexes of the modules that awaited their condition in the snapshot of an older version. */
  readonly #undecided = new WeakMap<RunRecord, readonly number[]>();
  /** The runs with a refusal below level 8. Later refusals are ordinary races, and are not stored. */
  readonly #suspected = new WeakSet<RunRecord>();
  #hasRefusals = false;

  /** Whether even a result that is split over several entries must be examined. */
  needsAllResults({ level }: CellState): boolean {
    return this.#hasRefusals && !supports(level, 'oneForm');
  }

  /** Returns what `applied` needs in place of a command that is about to be applied. */
  wholeCommand(state: CellState, command: Command): Command {
    if (command.type !== 'commandPart' || !this.needsAllResults(state)) return command;
    return completedBy(state, command) ?? command;
  }

  /** Returns what must be stored before a snapshot of this state replaces the log. */
  evidence(state: CellState): Evidence {
    const runs: RunEvidence[] = [];
    for (const run of state.runs.values()) {
      if (isRunFinal(run.phase)) continue;
      const isMissed = this.#missed.has(run);
      const refused = this.#suspected.has(run) ? [...this.#refused.get(run)!] : [];
      const undecided = this.#stillUndecided(run);
      const hasEvidence = isMissed || refused.length > 0 || undecided.length > 0;
      if (hasEvidence && run.modules.some(isOpenEffect))
        runs.push({ run: run.number, isMissed, refused, undecided });
    }
    return { cell: state.cellId, index: state.appliedIndex, runs };
  }

  /** Call this with the state that a replay of this disk's log starts from. */
  load(state: CellState, disk: DiskReader): void {
    this.restored(state);
    for (const { run: number, isMissed, refused, undecided } of readEvidence(disk, state)) {
      const run = state.runs.get(number);
      if (run === undefined) continue;
      if (isMissed) this.#missed.add(run);
      if (!this.#undecided.has(run)) this.#undecided.set(run, undecided);
      this.#refused.set(run, new Set(refused));
      this.#suspected.add(run);
      this.#hasRefusals ||= refused.length > 0;
    }
  }

  /** Call this with each state that comes from the leader's snapshot. */
  restored(state: CellState): void {
    if (supports(state.level, 'oneForm')) return;
    for (const run of state.runs.values()) {
      if (isRunFinal(run.phase) || run.flow === null) continue;
      const undecided = run.modules.filter(
        (one) => awaitsCondition(one) && !awaitsStop(state, one),
      );
      this.#undecided.set(
        run,
        undecided.map(({ index }) => index),
      );
    }
  }

  /** Call this after each command has been applied. */
  applied(state: CellState, command: Command, reply: Reply): void {
    if (command.type === 'claimBatch' && reply.type === 'claims') {
      for (const [position, claim] of command.claims.entries())
        if (reply.fences[position] === 0) this.#claimRefused(state, claim, position);
    } else if (command.type === 'workerClaim') {
      const module = state.runs.get(command.run)?.modules[command.module];
      if (module?.fence !== fenceAt(state, state.appliedIndex, 0))
        this.#claimRefused(state, command, 0);
    } else if (command.type === 'results') {
      for (const { run: number, fence } of command.items) {
        const run = state.runs.get(number);
        if (run !== undefined && this.#refused.get(run)?.has(fence) === true) this.#missed.add(run);
      }
    } else if (command.type === 'runPause' && command.reason === MISSED_EFFECTS_REASON) {
      const run = state.runs.get(command.run);
      if (run !== undefined && reply.type !== 'error') this.#missed.delete(run);
    }
  }

  #claimRefused(
    state: CellState,
    claim: Pick<CommandOf<'workerClaim'>, 'run' | 'module'>,
    position: number,
  ): void {
    const run = state.runs.get(claim.run);
    if (run === undefined || isRunFinal(run.phase)) return;
    // An unknown module is an item of a list that this replica has not expanded.
    const module = run.modules[claim.module];
    if (module !== undefined && !isOpenEffect(module)) return;
    this.#hasRefusals = true;
    if (!supports(state.level, 'oneForm')) this.#suspected.add(run);
    const fences = getOrCreate(this.#refused, run, () => new Set());
    fences.add(fenceAt(state, state.appliedIndex, position));
    if (fences.size > REFUSED_PER_RUN_MAX) fences.delete(fences.values().next().value!);
  }

  runsToPause(state: CellState): RunNumber[] {
    return [...state.runs.values()]
      .filter((run) => !isRunFinal(run.phase))
      .filter((run) => this.#missed.has(run) || this.#hasLostDecision(state, run))
      .filter((run) => run.modules.some(isOpenEffect))
      .map((run) => run.number);
  }

  /** Whether an older follower has discarded a decision, and then replaced that part of its log. */
  #hasLostDecision({ appliedIndex }: CellState, run: RunRecord): boolean {
    return (
      appliedIndex - run.revision >= UNDECIDED_ENTRIES_MIN && this.#stillUndecided(run).length > 0
    );
  }

  #stillUndecided(run: RunRecord): number[] {
    return (this.#undecided.get(run) ?? []).filter((index) => {
      const module = run.modules[index];
      return module !== undefined && awaitsCondition(module);
    });
  }
}

export function noteMissedEffects(context: NodeContext, shortId: string): void {
  const message = `paused run ${shortId}, because ${MISSED_EFFECTS_REASON}. Check, and then run \`skein runs cancel ${shortId}\` or \`skein runs resume ${shortId}\``;
  context.note('warn', 'effects-missed', message, { run: shortId });
}

function isOpenEffect(module: ModuleRecord): boolean {
  return !isFinal(module.phase) && specOf(module).effectful;
}
