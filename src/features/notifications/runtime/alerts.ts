/**
 * Watches for the events that no log entry causes: a node that stays offline, a full disk, a member
 * whose state differs, and a module that no node can run. It runs while this node leads. A new
 * leader reports the same events again, and the outbox recognises them by their IDs.
 */
import { hasReceivers, receiversOf } from '../core/receivers.ts';
import { offlineNodes } from '../../../core/cell/rules/joined-nodes.ts';
import type { Command } from '../../../core/cell/spec/types.ts';
import { moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { RunRecord } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { PlacementCheck } from '../../../core/plan/placement-check.ts';
import { StuckSuspects } from '../../../core/plan/suspects/stuck-suspects.ts';
import { keyAdvice } from '../../../core/text/health.ts';
import type { EventName } from '../../../records/automation/notifications.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { isRoaming } from '../../../runtime/cluster/roaming.ts';
import type { StateComparison } from '../../../runtime/comparison/state-comparison.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Duty, Holds, Pause } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership, Unstamped } from '../../../runtime/leader/duties/leadership.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import { checkIntervalMs, isGraceOver } from './grace-period.ts';
import { OWED_MS_MAX } from './limits.ts';
import { refusingNodes } from './refusing-nodes.ts';
import { yieldsToPredecessor } from './yielding.ts';

type Alert = Omit<Extract<Command, { type: 'alert' }>, 'type' | 'now'>;

/** A condition that holds now. `key` stays the same for as long as it lasts. */
interface Sighting {
  readonly key: string;
  readonly alert: () => Partial<Alert> & Pick<Alert, 'event'>;
}

/** The number of consecutive checks that found each condition, until it is reported. */
type Seen = Map<string, number | 'reported'>;

/** How long a condition must last with the default timing profile. Other profiles scale it. */
const GRACE_MS: Readonly<Record<Alert['event'], number>> = {
  offline: 60_000,
  'disk-full': 0,
  unplaceable: 120_000,
  'state-differs': 0,
};
/** Shortages of disk space that begin within the same period of this length are reported once. */
const DISK_PERIOD_MS = 600_000;

export class Alerts implements Duty {
  /** It has no hold for `restart`, because a node that cannot be found is worth a report. */
  readonly holds: Holds = {
    rehearsal: 'The nodes of the real cluster would all seem to be offline.',
  };
  readonly #leadership: Leadership;
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #comparison: StateComparison;
  #seen: Seen = new Map();

  constructor(leadership: Leadership, comparison: StateComparison) {
    this.#comparison = comparison;
    this.#leadership = leadership;
    this.#context = leadership.context;
    this.#replica = leadership.replica;
  }

  tick(): Pause {
    const { state } = this.#replica;
    const isIdle = state.tables.receivers.rows.size === 0 && state.liveModules === 0;
    if (isIdle && this.#seen.size === 0) return;
    const before = this.#seen;
    this.#seen = new Map();
    // A minority cannot judge the nodes that it does not see. `StallWatch` reports its isolation.
    const seesAll =
      !yieldsToPredecessor(state) || mutant(this.#context.init, 'minority-reports-others');
    if (seesAll && this.#isWanted('offline')) this.#count(before, 'offline', this.#offline());
    if (this.#isWanted('disk-full')) this.#count(before, 'disk-full', this.#fullDisks());
    if (this.#isWanted('stalled')) this.#count(before, 'state-differs', this.#differingStates());
    if (seesAll && state.liveModules > 0) this.#count(before, 'unplaceable', this.#unplaceable());
    return checkIntervalMs(this.#context.timing);
  }

  #isWanted(event: EventName, run?: RunRecord): boolean {
    return receiversOf(this.#replica.state, run).some(({ on }) => on.includes(event));
  }

  #count(before: Seen, event: Alert['event'], found: Iterable<Sighting>): void {
    const graceMs = mutant(this.#context.init, 'alert-at-once') ? 0 : GRACE_MS[event];
    for (const sighting of found) {
      const key = `${event} ${sighting.key}`;
      const checks = before.get(key) ?? 0;
      if (checks === 'reported') this.#seen.set(key, 'reported');
      else if (isGraceOver(checks, graceMs)) {
        this.#seen.set(key, 'reported');
        this.#report(key, sighting);
      } else this.#seen.set(key, checks + 1);
    }
  }

  #report(key: string, sighting: Sighting): void {
    const { module = '', reason = '', ...alert } = sighting.alert();
    const command: Unstamped = {
      type: 'alert',
      occasion: sighting.key,
      run: 0,
      node: '',
      ...alert,
      module: clip(module, NOTIFICATION_TEXT_LENGTH_MAX),
      reason: clip(reason, NOTIFICATION_TEXT_LENGTH_MAX),
    };
    this.#leadership.propose(command, (answer) => {
      if (answer?.reply.type !== 'ok') this.#seen.delete(key);
    });
  }

  *#offline(): Generator<Sighting> {
    const { state } = this.#replica;
    // These nodes are running. `StallWatch` reports that this one lacks their key.
    const refusing = refusingNodes(this.#context, state);
    for (const { nodeId, name, stopped, asleep, seenAt } of offlineNodes(state)) {
      // The outbox does not remember for ever what it has delivered, so old losses are left out.
      if (stopped || asleep || state.now - seenAt > OWED_MS_MAX) continue;
      if (refusing.includes(nodeId)) continue;
      const isAway = isRoaming(state, nodeId, this.#leadership.knownNode(nodeId));
      if (isAway && !mutant(this.#context.init, 'roaming-reported')) continue;
      // A returning node gets a new row, unless it kept its session by taking over. Each departure
      // edits the row. The first one keeps the ID that released versions give it.
      const { id, versions } = state.tables.nodes.rows.get(nodeId)!.at(-1)!;
      const departures = versions[0].count - 1;
      const key = departures > 1 ? `${nodeId} ${id} ${departures}` : `${nodeId} ${id}`;
      const isRejecting = this.#context.ports.isRejectedBy?.(nodeId) === true;
      const reason = isRejecting
        ? keyAdvice([name])
        : 'it stopped responding without shutting down';
      yield { key, alert: () => ({ event: 'offline', node: name, reason }) };
    }
  }

  *#fullDisks(): Generator<Sighting> {
    for (const { nodeId, bootId, name } of this.#replica.state.sessions.values()) {
      const full = this.#conditionsOf(nodeId).find(({ code }) => code === 'disk-full');
      if (full === undefined) continue;
      const key = `${nodeId} ${bootId}`;
      const period = Math.floor((this.#replica.stamp() - full.forMs) / DISK_PERIOD_MS);
      const occasion = `${key} ${period}`;
      yield { key, alert: () => ({ event: 'disk-full', occasion, node: name, reason: full.text }) };
    }
  }

  *#differingStates(): Generator<Sighting> {
    const { sessions, sessionOfNode } = this.#replica.state;
    for (const { node, text } of this.#comparison.conditions()) {
      const session = sessions.get(sessionOfNode.get(node) ?? 0);
      if (session === undefined) continue;
      const key = `${session.member} ${session.bootId}`;
      yield { key, alert: () => ({ event: 'state-differs', node: session.name, reason: text }) };
    }
  }

  #conditionsOf(node: NodeId): readonly { code: string; text: string; forMs: number }[] {
    if (node === this.#context.self) return this.#context.troubles.list();
    const reported = this.#leadership.knownNode(node)?.beacon.troubles ?? [];
    return reported.filter((condition) => condition.node === node);
  }

  *#unplaceable(): Generator<Sighting> {
    const { state } = this.#replica;
    const placement = new PlacementCheck(state);
    const stuck = new StuckSuspects(state, this.#replica.logNow);
    for (const run of state.runs.values()) {
      if (!hasReceivers(state, run)) continue;
      const module = placement.unplaceableOf(run) ?? stuck.firstOf(run);
      if (module === undefined || !this.#isWanted('unplaceable', run)) continue;
      const alert: Sighting['alert'] = () => ({
        event: 'unplaceable',
        run: run.number,
        module: moduleTitle(module),
        reason: stuck.reasonFor(module) || placement.reasonFor(module),
      });
      yield { key: run.runId, alert };
    }
  }
}
