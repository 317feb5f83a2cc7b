/** Runs the parts of a node that send notifications. It has no timer of its own. */
import { leavesSchedules } from '../../core/cell/occasions/rows.ts';
import type { CutOff } from '../cluster/cut-off.ts';
import type { Discovery } from '../cluster/discovery.ts';
import type { NodeContext } from '../context.ts';
import type { Leader } from '../leader/leader.ts';
import type { Replica } from '../member/replica.ts';
import { Alerts } from './alerts.ts';
import { Delivery } from './delivery.ts';
import { Heartbeat } from './heartbeat.ts';
import { StallWatch } from './stall-watch.ts';
import { StatusDelivery } from './status-delivery.ts';
import { SummaryTimer } from './summary-timer.ts';
import { TriggerWatch } from './trigger-watch.ts';
import { yieldsToPredecessor } from './yielding.ts';

/** The parts of `NodeRuntime` that notifications need. */
interface Node {
  readonly context: NodeContext;
  readonly discovery: Discovery;
  readonly host: { readonly leader: Leader | undefined };
  readonly replica: Replica | undefined;
  readonly phase: string;
  readonly cell: string;
  readonly hasQuorum: boolean;
  readonly isCutOff: boolean;
  readonly cutOff: Pick<CutOff, 'absent'>;
  readonly shown: Pick<Replica, 'state'> | undefined;
}

export class Notifications {
  readonly stalls: StallWatch;
  readonly #node: Node;
  #leading:
    | {
        leader: Leader;
        delivery: Delivery;
        statuses: StatusDelivery;
        alerts: Alerts;
        triggers: TriggerWatch;
        summaries: SummaryTimer;
      }
    | undefined;
  readonly #heartbeat: Heartbeat;

  constructor(node: Node) {
    this.#node = node;
    this.#heartbeat = new Heartbeat(node.context, () => isWorking(node));
    this.stalls = new StallWatch(node.context, {
      state: () => (node.shown ?? node.replica)?.state,
      isCutOff: () => node.isCutOff,
      cutOffFrom: () => node.cutOff.absent,
      lacksLeader: () => node.cell !== '' && !node.hasQuorum && node.phase !== 'stopping',
    });
  }

  tick(): void {
    const { context, discovery, host, replica } = this.#node;
    if (context.init.isRehearsal === true) return;
    if (this.#leading?.leader !== host.leader) {
      this.#leading?.delivery.stop();
      this.#leading?.statuses.stop();
      this.#leading = host.leader &&
        replica && {
          leader: host.leader,
          delivery: new Delivery(context, replica),
          statuses: new StatusDelivery(context, replica),
          alerts: new Alerts(context, replica, discovery),
          triggers: new TriggerWatch(context, replica),
          summaries: new SummaryTimer(context, replica),
        };
    }
    this.#leading?.alerts.tick();
    this.#leading?.triggers.tick();
    this.#leading?.summaries.tick();
    this.#leading?.delivery.tick();
    this.#leading?.statuses.tick();
    this.stalls.tick();
    this.#heartbeat.tick();
  }
}

/** Whether the node has a leader, and is not known to be on a side that leaves work to another. */
function isWorking({ hasQuorum, isCutOff, replica }: Node): boolean {
  if (!hasQuorum || isCutOff) return false;
  if (replica === undefined) return true;
  return !leavesSchedules(replica.state) && !yieldsToPredecessor(replica.state);
}
