/**
 * The leader's part in elastic capacity: it lets idle nodes sleep, wakes nodes for a backlog, and
 * has one node run `--on-backlog` for the rest. Each action is committed before it is taken, so a
 * new leader neither repeats it nor resets its count.
 */
import { requiredNodeName } from '../../../core/cell/spec/builtin-tools.ts';
import { nodeFits } from '../../../core/cell/spec/matching.ts';
import { nodeProblem } from '../../../core/cell/state/scheduling/node-capacity.ts';
import { allSleepers, isResting } from '../../../core/cell/tables/sleepers.ts';
import { decodeValue } from '../../../core/cell/tables/values.ts';
import { demandsOf, factsOf, type Demand } from '../core/demands.ts';
import { planWakes, WAKES_MAX } from '../core/wake.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { PlannableSession } from '../../../core/plan/planner.ts';
import type { Sleeper } from '../../../records/automation/elastic.ts';
import { BACKLOG_KEY } from '../../../records/tables.ts';
import { baseStalledMs } from '../../../runtime/init.ts';
import type {
  Duty,
  Holds,
  KeepaliveFields,
  KeepaliveReceiver,
  Pause,
} from '../../../runtime/leader/duties/duty.ts';
import { RowWriter } from './row-writer.ts';
import { isPresent, SleepKeeper, type SleepKeeperInit } from './sleep-keeper.ts';
import { sendersFor } from './wake-packets.ts';

/** How long a backlog must last before a node is woken, in multiples of `keepaliveMs`. */
const WAKE_AFTER = 5;
/** The time between two attempts to wake a node, in multiples of `baseStalledMs`. */
const WAKE_AGAIN = 2;

export interface ScalerInit extends SleepKeeperInit {
  readonly plannable: () => readonly PlannableSession[];
}

export class Scaler implements Duty {
  readonly holds: Holds = {
    restart: 'The node that took over may be waking nodes and adding machines for the same work.',
    merge: 'The merge target gets the nodes and the waiting modules, and decides about them.',
  };
  readonly sleep: SleepKeeper;
  readonly #init: ScalerInit;
  readonly #rows: RowWriter;
  /** Since when modules of each requirement have been waiting for capacity, in monotonic ms. */
  #waitingSince = new Map<string, number>();
  /** A new leader first needs a keepalive from every node. This time is monotonic. */
  readonly #readyAt: number;
  /** The node that this leader last chose to run `--on-backlog`. */
  #lastRunner: NodeId | '' = '';

  constructor(init: ScalerInit) {
    this.#init = init;
    this.#readyAt = init.context.now() + init.context.timing.keepaliveMs;
    this.#rows = new RowWriter(init.context, init.replica);
    this.sleep = new SleepKeeper(init, this.#rows);
  }

  keepaliveFields({ node, isKnown }: KeepaliveReceiver): KeepaliveFields {
    const sleep = isKnown ? this.sleep.takeAnswer(node) : undefined;
    return sleep ? { sleep } : {};
  }

  held(): void {
    this.#waitingSince.clear();
  }

  tick(now: number): Pause {
    if (now < this.#readyAt || this.#rows.isBusy) return;
    this.#decide(now);
    return this.#init.context.timing.keepaliveMs;
  }

  #decide(now: number): void {
    const { replica } = this.#init;
    if (!this.#isActive()) return this.#waitingSince.clear();
    this.sleep.updateRows();
    if (this.#rows.isBusy) return;
    const demands = this.#needsDemands() ? demandsOf(replica.state, replica.stamp()) : [];
    this.sleep.decide(demands);
    this.#requestMachines(this.#wake(this.#backlogOf(demands, now), now), now);
  }

  /** Whether any node uses the feature. */
  #isActive(): boolean {
    const { tables } = this.#init.replica.state;
    if (tables.sleepers.rows.size > 0) return true;
    return [...this.#init.sessions.all()].some(({ elastic }) => elastic !== undefined);
  }

  /** Whether any decision depends on the waiting modules, which are expensive to count. */
  #needsDemands(): boolean {
    if (this.#init.replica.state.tables.sleepers.rows.size > 0) return true;
    return [...this.#init.sessions.all()].some(
      ({ elastic }) => elastic?.backlog !== undefined || (elastic?.idle ?? '') !== '',
    );
  }

  /** Returns the demands for which no node has capacity, and notes since when they wait. */
  #backlogOf(demands: readonly Demand[], now: number): Demand[] {
    const { state } = this.#init.replica;
    const open = this.#init.plannable().map(({ session }) => state.sessions.get(session)!);
    const backlog = demands.filter(({ requirement, needsEmptyNode = false }) =>
      open.every(
        (session) =>
          (needsEmptyNode && session.claims.size > 0) ||
          nodeProblem(state, requirement, session) !== '',
      ),
    );
    const before = this.#waitingSince;
    this.#waitingSince = new Map(
      backlog.map(({ requirement: { key } }) => [key, before.get(key) ?? now]),
    );
    return backlog;
  }

  #waitedMs({ requirement }: Demand, now: number): number {
    return now - this.#waitingSince.get(requirement.key)!;
  }

  /** Wakes nodes, and returns the part of the backlog that they will not take. */
  #wake(backlog: readonly Demand[], now: number): readonly Demand[] {
    const { context, replica } = this.#init;
    const { state } = replica;
    const offline = allSleepers(state).filter(
      ([node, { wakeable, phase }]) =>
        wakeable !== undefined &&
        phase !== 'preparing' &&
        !state.sessionOfNode.has(node) &&
        !state.drained.has(node),
    );
    const due = backlog.filter(
      (demand) => this.#waitedMs(demand, now) >= WAKE_AFTER * context.timing.keepaliveMs,
    );
    const waking = new Set(planWakes(due, offline, replica.wall).waking);
    const failed: string[] = [];
    for (const [node, row] of offline) {
      const isWanted = backlog.some(({ requirement }) =>
        nodeFits(requirement, node, row.wakeable!.capabilities),
      );
      const mayBeStarting =
        row.wakes > 0 && replica.stamp() - row.at < WAKE_AGAIN * baseStalledMs(context.timing);
      if (isWanted && row.wakes > WAKES_MAX) failed.push(row.name);
      if (mayBeStarting) continue;
      if (waking.has(node)) this.#attemptWake(node, row);
      else if (!isWanted && row.wakes > 0) this.#rows.put('sleepers', node, { ...row, wakes: 0 });
    }
    const text = `${failed.join(', ')} did not respond to ${WAKES_MAX} Wake-on-LAN attempts`;
    if (failed.length > 0)
      context.troubles.report('wake-ignored', text, baseStalledMs(context.timing));
    // A new node cannot take what is pinned to another.
    return planWakes(backlog, offline, replica.wall).left.filter(
      ({ requirement }) =>
        requirement.node === undefined && requiredNodeName(requirement.requires) === undefined,
    );
  }

  /** Counts an attempt. The one after the last sends nothing, and marks the node as given up. */
  #attemptWake(node: NodeId, row: Sleeper): void {
    const { context, sessions } = this.#init;
    const { transport } = context.ports;
    const { name, wakeable } = row;
    const { address } = wakeable!;
    this.#rows.put('sleepers', node, { ...row, wakes: row.wakes + 1 }, () => {
      if (row.wakes >= WAKES_MAX) return;
      const peers = Array.from(sessions.all(), ({ node: nodeId }) => ({
        nodeId,
        addresses: nodeId === context.self ? transport.addresses() : transport.addressesOf(nodeId),
      }));
      // The senders take turns, because two sites may use the same private subnet.
      const senders = sendersFor(context, address.network, peers);
      context.sendWork(senders[row.wakes % senders.length]!, { type: 'wake', name, address });
    });
  }

  /** Has one node run its `--on-backlog` command. They take turns, in case one is broken. */
  #requestMachines(backlog: readonly Demand[], now: number): void {
    const { context, replica, sessions } = this.#init;
    const { state, cell } = replica;
    const runners = [...sessions.all()]
      .filter((one) => one.elastic?.backlog !== undefined && isPresent(context, one))
      .filter(({ node }) => !isResting(state, node))
      .sort((a, b) => (a.node < b.node ? -1 : 1));
    const runner = runners.find(({ node }) => node > this.#lastRunner) ?? runners[0];
    if (runner === undefined || backlog.length === 0) return;
    const { afterMs, cooldownMs } = runner.elastic!.backlog!;
    const waitedMs = backlog.reduce((most, one) => Math.max(most, this.#waitedMs(one, now)), 0);
    const isCooling = (state.tables.backlogs.rows.get(BACKLOG_KEY) ?? [])
      .flatMap(({ versions }) => versions)
      .some(({ value }) => Math.abs(replica.stamp() - timeOf(value)) < cooldownMs);
    if (waitedMs < afterMs || isCooling) return;
    const facts = factsOf(backlog, waitedMs);
    this.#lastRunner = runner.node;
    this.#rows.put('backlogs', BACKLOG_KEY, {}, () =>
      context.sendWork(runner.node, { type: 'backlog', cell, facts }),
    );
  }
}

function timeOf(value: string): number {
  return decodeValue('backlogs', value)!.at;
}
