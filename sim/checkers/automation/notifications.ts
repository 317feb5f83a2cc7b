/**
 * Compares what the receivers got with what the logs say happened.
 *
 * @invariant S70 No receiver is notified of an outcome that a run never had.
 * @invariant S71 One outcome has one ID for each receiver, whichever leader or cell sends it.
 * @invariant S72 A delivery is recorded only after the receiver has accepted it.
 * @invariant S73 A notification that is given up leaves a delivery problem.
 * @invariant L24 Every notification that is owed is delivered or given up, and no receiver delays
 *   another.
 */
import { parseKey } from '../../../src/features/notifications/core/outbox.ts';
import { valueOf } from '../../../src/features/notifications/core/rows.ts';
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import type { CommandOf } from '../../../src/core/cell/spec/commands.ts';
import { runIdOf } from '../../../src/core/cell/spec/run-id.ts';
import type { Command, RunPhase } from '../../../src/core/cell/spec/types.ts';
import { originsOf } from '../../../src/core/cell/state/lineage/lineage.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import { isFired, triggerIdOf } from '../../../src/core/cell/state/trigger-runs.ts';
import type { Occurrence } from '../../../src/records/automation/notifications.ts';
import { isAccepted, type Arrival } from '../../ports/notifier.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';

/** Returns the address that simulated clients give to the cluster's receiver of this name. */
export function urlOf(name: string): string {
  return `https://${name}.test/credential`;
}

const phases: Partial<Record<Occurrence['event'], RunPhase>> = {
  failure: 'failed',
  success: 'succeeded',
  recovery: 'succeeded',
};

/** The causes that share an ending share a notification. */
const endings: Readonly<Record<string, string>> = {
  refused: 'unstarted',
  failed: 'unstarted',
  late: 'late',
  overlap: 'blocked',
  full: 'blocked',
  replaced: 'blocked',
};

/**
 * Returns `RUN PHASE` for the end of a run, `TRIGGER OCCASION ENDING` for an occasion without a
 * result, and undefined for any other event.
 */
function outcomeOf({ event, run, unstarted, problem, summary }: Occurrence): string | undefined {
  if (problem !== undefined || summary !== undefined) return undefined;
  if (event === 'failure' && run === undefined && unstarted !== undefined)
    return `${unstarted.triggerId} ${unstarted.occasion} ${endings[unstarted.cause ?? 'failed']}`;
  return phases[event] && `${run?.id} ${phases[event]}`;
}

export class NotificationChecker implements Checker {
  readonly #report: Report;
  readonly #outcomes = new Set<string>();
  /** The request keys of each run ID. Partitioned cells may give one ID to several runs. */
  readonly #requests = new Map<string, Set<string>>();
  /** The attempts of each delivery. A redelivery that fails again is another outcome. */
  readonly #attempts = new Map<string, Set<string>>();
  /** A message is named `URL RUN PHASE`. These map messages to their IDs, and back. */
  readonly #ids = new Map<string, Set<string>>();
  readonly #messages = new Map<string, string>();
  readonly #accepted = new Set<string>();
  /** The messages that are owed, each with the row ID of its receiver, or ''. */
  readonly #expected = new Map<string, string>();
  readonly #settled = new Set<string>();
  /** Receivers with a notification that was given up unsent, since the address was unreadable. */
  readonly #unreadable = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, entry, command, reply, events, first, inherited }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const run of inherited ?? []) {
      this.#know(state, run);
      // A merge can change the outcome of a run that has already ended.
      this.#outcomes.add(`${run.runId} ${run.phase}`);
      this.#noteReplaced(state, run);
    }
    // A takeover applies the end of the old log without being observed.
    if (inherited !== undefined && command?.type !== 'adopt')
      for (const rows of state.tables.outbox.rows.values())
        for (const row of rows) this.#outcomes.add(outcomeOf(valueOf('outbox', row).occurrence)!);
    for (const event of events) {
      if (event.type !== 'runFinal') continue;
      this.#outcomes.add(`${event.runId} ${event.phase}`);
      const run = state.runs.get(event.run);
      if (run !== undefined) this.#ended(state, run);
    }
    if (command?.type === 'fire') {
      const { row, kind, occasion, missed } = command;
      const ending = reply?.type === 'skipped' ? endings[reply.reason] : undefined;
      if (ending !== undefined) this.#outcomes.add(`${row} ${kind} ${occasion} ${ending}`);
      if (reply?.type === 'skipped') this.#noteAttempt(state, command, reply.reason);
      if (missed !== undefined) this.#outcomes.add(`${row} ${kind} ${missed.last} late`);
    }
    if (command?.type === 'build' && reply?.type === 'skipped') this.#noteUnbuilt(state, command);
    if (command?.type === 'notified') this.#recorded(state, command, entry.index);
  }

  /** The command `build` does not name its occasion, so the history is consulted. */
  #noteUnbuilt(state: CellState, { row }: CommandOf<'build'>): void {
    for (const { kind, id, outcome } of progressOf(state, row).history)
      if (outcome in endings) this.#outcomes.add(`${row} ${kind} ${id} ${endings[outcome]}`);
  }

  /** Each fetch begins an attempt, and so does the first delivery that a cell skips without one. */
  #noteAttempt({ cellId }: CellState, command: CommandOf<'fire'>, reason: string): void {
    const { row, kind, occasion, wall } = command;
    if (kind !== 'webhook') return;
    const key = `${row} ${kind} ${occasion}`;
    const attempts = this.#attempts.get(key) ?? new Set<string>();
    if (reason === 'fetching') attempts.add(`${cellId} ${wall}`);
    else if (![...attempts].some((one) => one.startsWith(cellId))) attempts.add('unfetched');
    this.#attempts.set(key, attempts);
  }

  #know(state: CellState, { number, requestKey }: RunRecord): void {
    for (const origin of originsOf(state, number)) {
      const runId = runIdOf(origin.cell, origin.number);
      this.#requests.set(runId, (this.#requests.get(runId) ?? new Set<string>()).add(requestKey));
    }
  }

  #noteReplaced(state: CellState, run: RunRecord): void {
    const { occasion, trigger } = run.spec;
    if (run.phase !== 'cancelled' || run.cancelCode !== 'replaced' || trigger === undefined) return;
    const { kind, time } = trigger;
    const row = triggerIdOf(run);
    // A stored run may not name its occasion.
    const id = (
      occasion ??
      progressOf(state, row).history.find(
        (one) => one.outcome === 'fired' && one.kind === kind && one.time === time,
      )
    )?.id;
    if (id !== undefined) this.#outcomes.add(`${row} ${kind} ${id} blocked`);
  }

  #ended(state: CellState, run: RunRecord): void {
    this.#noteReplaced(state, run);
    const { runId, phase, spec } = run;
    if (spec.notify === undefined && state.tables.receivers.rows.size === 0) return;
    this.#know(state, run);
    // Repeated failures of a trigger are deliberately not reported, unless a person started the run.
    const isAutomatic = isFired(run) && spec.trigger!.kind !== 'manual';
    if (phase === 'cancelled' || (phase === 'failed' && isAutomatic)) return;
    const event = phase === 'failed' ? 'failure' : 'success';
    for (const { url, on } of spec.notify ?? [])
      if (on.includes(event)) this.#expected.set(`${url} ${runId} ${phase}`, '');
    for (const [name, rows] of state.tables.receivers.rows)
      for (const row of rows) {
        const { on, pipeline } = valueOf('receivers', row);
        if (on.includes(event) && (pipeline === '' || pipeline === spec.name))
          this.#expected.set(`${urlOf(name)} ${runId} ${phase}`, row.id);
      }
  }

  #recorded(
    state: CellState,
    { key, result }: Extract<Command, { type: 'notified' }>,
    index: number,
  ): void {
    const { receiver, id } = parseKey(key);
    // L41 checks commit statuses, which use the same command.
    if (state.tables.commitStatuses.rows.has(`${receiver} ${id}`)) return;
    if (result === 'delivered' && !this.#accepted.has(id))
      this.#report('S72', `notification ${id} is recorded as delivered, but was never accepted`);
    if (result !== 'failed') return;
    if (state.sharedRevision === index && !state.tables.undelivered.rows.has(receiver))
      this.#report('S73', `notification ${id} was given up without a delivery problem`);
    const message = this.#messages.get(id);
    if (message === undefined) this.#unreadable.add(receiver);
    else this.#settled.add(message);
  }

  arrived(arrival: Arrival): void {
    const { url, notification, reaction } = arrival;
    const { id, event, run, unstarted } = notification;
    if (isAccepted(arrival)) this.#accepted.add(id);
    const outcome = outcomeOf(notification);
    const message = `${url} ${outcome ?? event}`;
    if ((this.#messages.get(id) ?? message) !== message)
      this.#report('S71', `${message} has the same ID as ${this.#messages.get(id)}`);
    this.#messages.set(id, message);
    if (outcome === undefined) return;
    if (!this.#outcomes.has(outcome))
      this.#report('S70', `${url} was sent "${outcome}", which never happened`);
    const ids = (this.#ids.get(message) ?? new Set<string>()).add(id);
    this.#ids.set(message, ids);
    const sources = unstarted
      ? this.#attempts.get(`${unstarted.triggerId} ${unstarted.occasion}`)
      : this.#requests.get(run?.id ?? '');
    if (ids.size > (sources?.size ?? 1))
      this.#report('S71', `${message} was sent with the IDs ${[...ids].join(' and ')}`);
    if (isAccepted(arrival) || reaction.type === 'refused') this.#settled.add(message);
  }

  /** @param state The state of the final merged cell, whose outbox is empty. */
  finish(state: CellState): void {
    const { tombstones } = state.tables.receivers;
    for (const [message, receiver] of this.#expected)
      if (!this.#settled.has(message))
        this.#report(
          'L24',
          `${message} was neither delivered nor given up`,
          firstThatApplies({
            'removed-receiver': tombstones.has(receiver),
            'unreadable-address': this.#unreadable.has(receiver),
          }),
        );
  }
}
