/**
 * Checks removed runs, and that a merge removes no other run (S35).
 *
 * @invariant S103 A deleted run does not exist in a cell that its removal has reached, unless a
 *   user has kept it. If a deleted or expired run had succeeded, no copy or duplicate repeats its
 *   effects there.
 */
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { findRun, moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { CellId, RunId } from '../../../src/core/lib/ids.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { commandType, decodeCommand } from '../../../src/protocol/command-codec.ts';
import type { Applied, Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { LogListener, LogTrack } from '../consensus/logs.ts';
import { continues, idsOf, newClaims } from '../observed.ts';
import { positionOf, type Knowledge, type Position } from './knowledge.ts';

interface SeenRun {
  readonly requestKey: string;
  readonly ids: readonly RunId[];
  readonly hasSucceeded: boolean;
}

interface Removal extends SeenRun, Position {
  readonly isDeleted: boolean;
}

export class RemovalChecker implements Checker, LogListener {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  /** Each run by cell and number, because its record is gone when its removal is observed. */
  readonly #seen = new Map<string, SeenRun>();
  /** The removals, by request key. */
  readonly #removals = new Map<string, Removal[]>();
  readonly #removedIds = new Set<string>();
  /** The runs that a user has asked any cell to keep. */
  readonly #keptIds = new Set<string>();
  /** The removals in any log, committed or not. */
  readonly #logged: (SeenRun & Position)[] = [];
  /** The cells that have applied an entry. */
  readonly #cells = new Set<CellId>();
  /** The other IDs of each run that has several. */
  readonly #aliases = new Map<string, readonly RunId[]>();
  onRemovedInTakeover?: (cell: CellId, runId: RunId) => void;

  constructor(report: Report, knowledge: Knowledge) {
    this.#report = report;
    this.#knowledge = knowledge;
  }

  /** Whether any cell has deleted or expired this run. */
  has(runId: string): boolean {
    return (this.#aliases.get(runId) ?? [runId]).some((id) => this.#removedIds.has(id));
  }

  hasExpired(runId: RunId): boolean {
    const removals = [...this.#removals.values()].flat();
    return removals.some(({ isDeleted, ids }) => !isDeleted && ids.includes(runId));
  }

  appended(_node: NodeView, { cell }: ReplicaView, _track: LogTrack, entry: Entry): void {
    const { kind, data, index } = entry;
    const type = kind === 'command' && commandType(data);
    if (type !== 'remove' && type !== 'retire') return;
    const command = decodeCommand(data) as Extract<Command, { type: typeof type }>;
    for (const number of command.type === 'remove' ? [command.run] : command.runs) {
      const run = this.#seen.get(`${cell} ${number}`);
      if (run !== undefined) this.#logged.push({ ...run, cell, index });
    }
  }

  applied(applied: Applied): void {
    const { node, cell, command, events, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (!this.#cells.has(cell)) this.#founded(positionOf(applied), state);
    if (command?.type === 'keep' && command.on)
      for (const id of this.#seen.get(`${cell} ${command.run}`)?.ids ?? []) this.#keptIds.add(id);
    for (const event of events) {
      if (event.type !== 'runRetired') continue;
      const run = this.#seen.get(`${cell} ${event.run}`);
      if (!run) continue;
      if (command?.type !== 'adopt')
        this.#removed({
          ...run,
          ...positionOf(applied),
          isDeleted: event.asked,
        });
      else if (!run.ids.some((id) => this.has(id)))
        this.#report('S35', `a merge removed run ${run.ids[0]}, which no cell had removed`);
    }
    for (const run of this.#knowledge.affected) {
      const { requestKey, runId, number, phase } = run;
      const ids = state.lineage.origins.has(number) ? idsOf(state, run) : [runId];
      if (ids.length > 1) this.#aliases.set(runId, ids);
      this.#seen.set(`${cell} ${number}`, { requestKey, ids, hasSucceeded: phase === 'succeeded' });
      if (
        !ids.some((id) => this.#keptIds.has(id)) &&
        this.#knownTo(cell, run).some(
          (removal) => removal.isDeleted && removal.ids.some((id) => ids.includes(id)),
        )
      )
        this.#report('S103', `run ${runId} is ${phase} although it had been deleted`);
    }
    for (const module of newClaims(state, applied)) {
      const { run } = module;
      if (!specOf(module).effectful || !continues(run)) continue;
      if (this.#knownTo(cell, run).some(({ hasSucceeded }) => hasSucceeded))
        this.#report(
          'S103',
          `${moduleName(module)} of ${run.runId} repeats the effect of a run that succeeded and was removed`,
        );
    }
  }

  /** A takeover carries out the uncommitted removals in its log, and reports no events for them. */
  #founded(start: Position, state: CellState): void {
    this.#cells.add(start.cell);
    const predecessors = this.#knowledge.predecessorsOf(start.cell);
    for (const { cell, index, ids } of this.#logged)
      if (predecessors.includes(cell) && index < start.index && !findRun(state, ids[0]!)) {
        for (const id of ids) this.#removedIds.add(id);
        this.onRemovedInTakeover?.(start.cell, ids[0]!);
      }
  }

  #removed(removal: Removal): void {
    const { requestKey, ids } = removal;
    this.#removals.set(requestKey, [...(this.#removals.get(requestKey) ?? []), removal]);
    for (const id of ids) this.#removedIds.add(id);
  }

  #knownTo(cell: CellId, { requestKey }: RunRecord): Removal[] {
    return (this.#removals.get(requestKey) ?? []).filter((removal) =>
      this.#knowledge.knows(cell, removal),
    );
  }
}
