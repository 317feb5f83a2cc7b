/** Runs the notifications that need no leader. It has no timer of its own. */
import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import type { CutOff } from '../../../runtime/takeover/cut-off.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import { Heartbeat } from './heartbeat.ts';
import { StallWatch } from './stall-watch.ts';
import { yieldsToPredecessor } from './yielding.ts';

/** The parts of `NodeRuntime` that notifications need. */
interface Node {
  readonly context: NodeContext;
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
    if (this.#node.context.init.isRehearsal === true) return;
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
