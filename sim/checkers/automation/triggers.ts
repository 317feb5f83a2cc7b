/**
 * Checks triggers.
 *
 * @invariant S60 A scheduled time of one version is one run in all cells, and equal triggers fire
 *   it once. Only a cell that lacks that run and has listed other files on a share may make a
 *   duplicate.
 * @invariant S61 An effectful module of an occasion is not claimed while another cell may run it,
 *   nor after it has succeeded. Runs that a user fired manually are not checked.
 * @invariant S62 No time fires during a pause or from before its schedule, and `overlap` is
 *   honoured among the runs that the cell may run.
 * @invariant S63 A removed trigger stays removed.
 * @invariant S64 A merge keeps the history of both sides.
 * @invariant S82 A webhook delivery starts no run while its source is being fetched, or if the
 *   fetch failed.
 * @invariant L20 Every scheduled time has fired or has a reason in the history. A trigger that was
 *   edited or resumed is not checked.
 */
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { cancelledFor, moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import { isBackfilled, isFired, triggerIdOf } from '../../../src/core/cell/state/trigger-runs.ts';
import { decodeValue } from '../../../src/core/cell/tables/values.ts';
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import { triggerRow, triggerValueOf } from '../../../src/core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import type { LogIndex } from '../../../src/core/lib/ids.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { commandType, decodeCommand } from '../../../src/protocol/command-codec.ts';
import { TRIGGER_HISTORY_MAX } from '../../../src/records/automation/trigger-limits.ts';
import type { Occasion } from '../../../src/records/automation/trigger.ts';
import { WALL_EPOCH_MS } from '../../kernel/machine-clock.ts';
import { periodOf } from '../../ports/schedule.ts';
import type { Applied, Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { LogListener, Logs, LogTrack } from '../consensus/logs.ts';
import type { Confirmations, Success } from '../merge/confirmations.ts';
import { requestsOf, waitsForAnotherCell } from '../observed.ts';
import { firstThatApplies } from '../exemptions.ts';
import { KEPT_REASON } from './deliveries.ts';

/** Two clocks that are each this wrong can make the reducer distrust and reset a trigger's progress. */
const CLOCK_ERROR_MAX_MS = 11 * 3_600_000;
/** From this level on, the default `overlap` of a schedule does not count jobs. */
const IGNORES_JOBS_FROM_LEVEL = 11;

type Fire = Extract<Command, { type: 'fire' }>;
type Write = Extract<Command, { type: 'trigger' }>;

export class TriggerChecker implements Checker, LogListener {
  readonly #report: Report;
  readonly #now: () => number;
  /** The runs of each version and scheduled time. */
  readonly #runs = new Map<string, { runId: string; cell: string; spec: string }[]>();
  /** The trigger that fired each time in each cell, by its name, schedule and run. */
  readonly #firedBy = new Map<string, string>();
  readonly #fired: { id: string; kind: string; occasion: string; time: number }[] = [];
  /** The earliest wall time at which each schedule was written. */
  readonly #writtenAt = new Map<string, number>();
  /** The trigger writes in each node's log of each cell, whether committed or not. */
  readonly #logged = new Map<string, { track: LogTrack; writes: Map<LogIndex, Write> }>();
  /** The period of each trigger, or undefined once an edit or a resume may have passed over times. */
  readonly #periods = new Map<string, number | undefined>();
  readonly #effects = new Map<string, (Success & { readonly isPartitioned: boolean })[]>();
  readonly #confirmations: Confirmations;
  readonly #removed = new Set<string>();
  #isClockWrong = false;

  /** @param now Returns the virtual time. */
  constructor(report: Report, logs: Logs, now: () => number, confirmations: Confirmations) {
    this.#confirmations = confirmations;
    this.#report = report;
    this.#now = now;
    logs.listen(this);
  }

  appended(node: NodeView, { cell }: ReplicaView, track: LogTrack, entry: Entry): void {
    const { index, kind, data } = entry;
    const key = `${node.id} ${cell}`;
    // A snapshot starts a new track, and discards any uncommitted entries.
    if (this.#logged.get(key)?.track !== track) this.#logged.set(key, { track, writes: new Map() });
    const { writes } = this.#logged.get(key)!;
    if (kind === 'command' && commandType(data) === 'trigger')
      writes.set(index, decodeCommand(data) as Write);
    else writes.delete(index);
  }

  applied(applied: Applied): void {
    const { node, cell, entry, command, reply, events, first, inherited } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (inherited !== undefined && command?.type !== 'adopt') this.#tookOver(node, state);
    if (command === undefined) return;
    if (command.type === 'trigger' || command.type === 'fire' || command.type === 'fireJobs')
      this.#noteClock(command.wall);
    if (command.type === 'trigger' && reply?.type === 'ok') this.#written(state, command);
    for (const { command: fire, reply: answer } of requestsOf(applied))
      if (fire?.type === 'fire' && answer?.type === 'run' && !answer.duplicate)
        this.#started(state, fire, state.runs.get(answer.run));
    for (const event of events) {
      if (event.type !== 'module') continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      if (module?.run.spec.trigger === undefined) continue;
      if (event.phase === 'claimed' && command.type === 'claimBatch') this.#claimed(state, module);
      if (event.phase !== 'succeeded') continue;
      const isPartitioned = waitsForAnotherCell(state);
      const success = { cell, index: entry.index, at: this.#now(), isPartitioned };
      this.#effects.set(workOf(module), [...(this.#effects.get(workOf(module)) ?? []), success]);
    }
  }

  /** Notes the schedules that a takeover has committed, because no replica applies their entries. */
  #tookOver(node: NodeView, { lineage, writes }: CellState): void {
    const { id, last } = lineage.former.at(-1)!;
    for (const [index, command] of this.#logged.get(`${node.id} ${id}`)?.writes ?? []) {
      const isAccepted = index <= last && writes.get(command.write ?? '')?.type === 'ok';
      if (isAccepted && command.action === 'put') this.#noteSchedule(command);
    }
  }

  #noteClock(wall: number): void {
    this.#isClockWrong ||= Math.abs(wall - WALL_EPOCH_MS - this.#now()) > CLOCK_ERROR_MAX_MS;
  }

  #noteSchedule({ value, wall }: Write): void {
    const text = JSON.stringify(decodeValue('triggers', value)!.on.schedule);
    if (wall >= (this.#writtenAt.get(text) ?? Infinity)) return;
    this.#writtenAt.set(text, wall);
    this.#noteClock(wall);
  }

  #written(state: CellState, command: Write): void {
    const { action, name, row, value } = command;
    if (action === 'remove') this.#removed.add(row);
    if (action === 'resume') this.#periods.set(row, undefined);
    if (action !== 'put') return;
    this.#noteSchedule(command);
    const { schedule } = decodeValue('triggers', value)!.on;
    const id = row || state.tables.triggers.rows.get(name)?.[0]?.id;
    if (id !== undefined && schedule.length > 0 && name === 'steady')
      this.#periods.set(id, this.#periods.has(id) ? undefined : periodOf(schedule));
  }

  /** @param run Is missing for a job that has been stored as a record. */
  #started(state: CellState, command: Fire, run: RunRecord | undefined): void {
    const { name, row: id, version, kind, occasion } = command;
    const time = run?.spec.trigger!.time ?? command.wall;
    const { on, spec } = triggerValueOf(triggerRow(state, name, id)!.versions[0]);
    const what = `${kind} ${occasion} of trigger ${name}`;
    this.#fired.push({ id, kind, occasion, time });
    if (command.withheld !== undefined)
      this.#report('S82', `${what} fired although it was withheld (${command.withheld.reason})`);
    // S285 covers the deliveries that are kept. Their runs neither skip nor replace others.
    if (kind === 'webhook' && run !== undefined && isKept(run)) return;
    if (kind !== 'manual' && state.tables.triggerPauses.rows.has(id))
      this.#report('S62', `${what} fired during a pause`);
    if (run === undefined) return;
    const skips = on.overlap === 'skip' || (on.overlap === 'default' && kind === 'schedule');
    const ignoresJobs = on.overlap === 'default' && state.level >= IGNORES_JOBS_FROM_LEVEL;
    const others = othersOf(state, run).filter((other) => !ignoresJobs || !isJob(other));
    if (
      skips
        ? others.some((other) => !belongsToSource(state, other))
        : on.overlap === 'replace' && others.some((other) => cancelledFor(other) === undefined)
    )
      this.#report('S62', `${what} overlaps run ${others[0]!.runId}`);
    if (kind !== 'schedule') return;
    const schedule = JSON.stringify(on.schedule);
    if (time <= (this.#writtenAt.get(schedule) ?? 0))
      this.#report(
        'S62',
        `${what} is from before its schedule was written`,
        this.#isClockWrong ? 'wrong-clock' : undefined,
      );
    const isListed = Object.values(decodeStoredRun(spec)!.params).some(
      (value) => typeof value === 'object' && value !== null && 'share' in value,
    );
    if (isListed && command.spec === '') this.#report('S60', `${what} ran its stored listing`);
    const starts = this.#runs.get(`${id} ${version} ${time}`) ?? [];
    this.#runs.set(`${id} ${version} ${time}`, starts);
    for (const earlier of starts) {
      if (earlier.runId === run.runId) continue;
      const isKnown =
        earlier.cell === state.cellId ||
        [...state.runs.values()].some(({ runId }) => runId === earlier.runId);
      if (!isListed || isKnown || earlier.spec === command.spec)
        this.#report('S60', `${what} is both run ${earlier.runId} and ${run.runId}`);
    }
    starts.push({ runId: run.runId, cell: state.cellId, spec: command.spec });
    const other = remembered(
      this.#firedBy,
      `${state.cellId} ${name} ${time} ${schedule}${spec}`,
      id,
    );
    if (other !== id) this.#report('S60', `${what} was fired by both ${other} and ${id}`);
  }

  #claimed(state: CellState, module: ModuleRecord): void {
    const { run } = module;
    const { kind } = run.spec.trigger!;
    const { queued } = run.spec.occasion ?? run.spec.trigger!;
    // A run that shares its trigger with another cell may have started there first.
    const isFirstClaim =
      run.startedAt === state.now && run.modules.every(({ attempt }) => attempt <= 1);
    const ahead = othersOf(state, run).find(
      (other) =>
        other.number < run.number &&
        !isOlderInGroup(state, run, other) &&
        !state.held.has(other.number) &&
        !belongsToSource(state, other),
    );
    if (queued && isFirstClaim && ahead !== undefined)
      this.#report('S62', `run ${run.runId} started before run ${ahead.runId} had ended`);
    // A run that a person has started, or rerun, exists only in its own cell.
    if (!specOf(module).effectful || kind === 'manual' || !isFired(run)) return;
    if (waitsForAnotherCell(state))
      this.#report('S61', `${workOf(module)} was claimed although another cell may run it`);
    const successes = this.#effects.get(workOf(module)) ?? [];
    if (successes.length === 0) return;
    const binding = successes.filter(({ isPartitioned }) => !isPartitioned);
    this.#report(
      'S61',
      `${workOf(module)} was claimed after it had succeeded`,
      firstThatApplies({
        'partitioned-success': binding.length === 0,
        'confirmed-off': binding.every((one) =>
          this.#confirmations.excusesRepeat(state.cellId || undefined, one),
        ),
      }),
    );
  }

  /** @param state The state of the final merged cell. */
  finish(state: CellState): void {
    for (const [name, rows] of state.tables.triggers.rows)
      for (const { id } of rows) {
        if (this.#removed.has(id)) this.#report('S63', `trigger ${name} is back after its removal`);
        const { history } = progressOf(state, id);
        const complete = completeAfter(history);
        for (const fired of this.#fired) {
          if (fired.id !== id) continue;
          const isListed = (entry: Occasion): boolean =>
            entry.outcome === 'fired' && entry.kind === fired.kind && entry.id === fired.occasion;
          if (!history.some(isListed))
            this.#report(
              'S64',
              `the history of trigger ${name} lacks ${fired.kind} ${fired.occasion}`,
              fired.time <= complete ? 'full-history' : undefined,
            );
        }
        const periodMs = this.#periods.get(id);
        if (periodMs !== undefined) this.#demandAllTimes(name, history, periodMs);
      }
  }

  #demandAllTimes(name: string, history: readonly Occasion[], periodMs: number): void {
    const entries = history
      .filter(({ kind }) => kind === 'schedule')
      .toSorted((a, b) => a.since - b.since);
    const complete = completeAfter(history);
    let covered = entries[0]?.time ?? 0;
    for (const { since, time } of entries) {
      if (since > covered + periodMs)
        this.#report(
          'L20',
          `time ${since - periodMs} of trigger ${name} neither fired nor has a reason`,
          firstThatApplies({
            'full-history': since - periodMs <= complete,
            'wrong-clock': this.#isClockWrong,
          }),
        );
      covered = Math.max(covered, time);
    }
  }
}

function remembered(map: Map<string, string>, key: string, value: string): string {
  if (!map.has(key)) map.set(key, value);
  return map.get(key)!;
}

/** Returns the time after which the history has dropped no entry. */
function completeAfter(history: readonly Occasion[]): number {
  const parts = Map.groupBy(history, ({ outcome }) => outcome === 'fired').values();
  return Math.max(0, ...Array.from(parts, (part) => part[TRIGGER_HISTORY_MAX - 1]?.time ?? 0));
}

function workOf(module: ModuleRecord): string {
  return `${moduleName(module)} of ${module.run.requestKey}`;
}

/** Returns the other unfinished runs of the same trigger and ref, except backfills, approvals and kept deliveries. */
function othersOf({ runs }: CellState, run: RunRecord): RunRecord[] {
  return [...runs.values()].filter(
    (other) =>
      other !== run &&
      !isRunFinal(other.phase) &&
      triggerIdOf(other) === triggerIdOf(run) &&
      other.spec.occasion?.build?.revision.ref === run.spec.occasion?.build?.revision.ref &&
      other.spec.occasion?.build?.role !== 'approval' &&
      !isKept(other) &&
      !isBackfilled(other),
  );
}

function isKept({ paused, startedAt }: RunRecord): boolean {
  return paused?.reason === KEPT_REASON && startedAt === 0;
}

function isJob({ spec }: RunRecord): boolean {
  return spec.trigger!.kind === 'manual' && spec.occasion?.code !== undefined;
}

/** Whether a run was sent by a merge source that has not closed, and so is not this cell's yet. */
function belongsToSource({ lineage }: CellState, { number }: RunRecord): boolean {
  return [...lineage.divergedCells.values()].some(
    ({ yields, over, imports }) => yields && !over && imports?.runs.has(number) === true,
  );
}

/**
 * Whether a merge has put `run` before a waiting run of its concurrency group. An imported run gets
 * a higher number, but S49 requires that the older of the two goes first.
 */
function isOlderInGroup(state: CellState, run: RunRecord, other: RunRecord): boolean {
  const isImported = state.lineage.origins.has(run.number);
  const sharesGroup = run.group !== null && run.group === other.group;
  return isImported && sharesGroup && other.startedAt === 0 && run.submittedAt < other.submittedAt;
}
