/** A node's own part in elastic capacity. The leader's part is `Scaler`. */
import type { CellId } from '../../../core/lib/ids.ts';
import type { WorkMessage } from '../../../protocol/messages.ts';
import type { BacklogFacts, ElasticReport } from '../../../records/automation/elastic.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { Availability } from './availability.ts';
import { IdleHook } from './idle-hook.ts';
import { FAILURE_SHOWN_MS } from './limits.ts';
import { sendWakePacket } from './wake-packets.ts';
import type { Worker } from '../../../runtime/worker/worker.ts';

/** The parts of `NodeRuntime` that are needed here. */
interface Node {
  readonly context: NodeContext;
  readonly worker: Worker;
  readonly cell: CellId | '';
}

export class Elastic {
  readonly idle: IdleHook;
  readonly #node: Node;
  readonly #availability: Availability;
  #wasOpen = true;
  #isScaling = false;

  constructor(node: Node) {
    this.#node = node;
    this.#availability = new Availability(node.context);
    this.idle = new IdleHook(node.context, () => node.worker);
  }

  /** Whether the node takes new work. */
  get isOpen(): boolean {
    return !this.idle.isResting && this.#availability.closed === '';
  }

  /** Returns the addition to a keepalive, or undefined if the node has none of the options. */
  report(): ElasticReport | undefined {
    const { elastic } = this.#node.context.init;
    if (elastic === undefined) return undefined;
    const { hours, wake, onBacklog, cooldownMs } = elastic;
    return {
      closed: this.#availability.closed,
      idle: this.idle.request,
      onBattery: this.#availability.onBattery,
      ...(hours && { hours }),
      ...(wake && { wake }),
      ...(onBacklog && { backlog: { afterMs: onBacklog.afterMs, cooldownMs } }),
    };
  }

  tick(): void {
    if (this.#node.context.init.elastic === undefined) return;
    this.#availability.tick();
    this.idle.tick();
    if (this.isOpen === this.#wasOpen) return;
    this.#wasOpen = !this.#wasOpen;
    this.#node.worker.offer();
  }

  suspended(): void {
    this.#availability.suspended();
    this.idle.suspended();
  }

  receive(message: Extract<WorkMessage, { type: 'backlog' | 'wake' }>): void {
    if (message.type === 'wake') sendWakePacket(this.#node.context, message.name, message.address);
    else if (message.cell === this.#node.cell) this.#runBacklogHook(message.facts);
  }

  #runBacklogHook(facts: BacklogFacts): void {
    const { context } = this.#node;
    const hook = context.init.elastic?.onBacklog;
    if (hook === undefined || this.#isScaling) return;
    this.#isScaling = true;
    const { modules } = facts;
    const message = `running the --on-backlog command; modules waiting for capacity: ${modules}`;
    context.note('info', 'backlog', message, { modules });
    hook.run(facts, (problem) => {
      this.#isScaling = false;
      context.troubles.clear('on-backlog-failed');
      const text = `the --on-backlog command ${problem}`;
      if (problem !== '') context.troubles.report('on-backlog-failed', text, FAILURE_SHOWN_MS);
    });
  }
}
