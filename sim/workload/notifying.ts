/**
 * Clients that add and remove receivers of notifications and list receivers in their runs, and the
 * faults of those receivers. One seed in three uses them.
 */
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { valueOf } from '../../src/features/notifications/core/rows.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import { eventNames, type EventName } from '../../src/records/automation/notifications.ts';
import { keyIdOf, sealText } from '../../src/runtime/secrets/sealed-text.ts';
import { urlOf } from '../checkers/automation/notifications.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import { DELIVERED, type Reaction } from '../ports/notifier.ts';
import type { SimNode } from '../sim-node.ts';

const SEED_RATE = 1 / 3;
const CHANGE_EVERY_MS = 5000;
const RECEIVERS_AT_ONCE_MAX = 3;
/** The probability that a run lists a receiver. */
const LISTED_RATE = 0.3;
/** The probability that an attempt goes wrong. */
const FAULT_RATE = 0.15;
/** Time allowed to empty the outbox. It covers a hanging attempt and the longest backoff. */
const DRAIN_MS = 600_000;

const faults: readonly Reaction[] = [
  { type: 'retry', error: 'HTTP 503' },
  { type: 'retry', error: 'HTTP 429', afterMs: 3000 },
  { type: 'refused', error: 'HTTP 404' },
  { type: 'replyLost' },
];

/** Returns the request that adds a receiver through `node`. Its address is `urlOf(name)`. */
export function addReceiver(
  node: SimNode,
  name: string,
  on: readonly EventName[],
  pipeline = '',
): WriteRequest {
  const sealed = sealText(node.sealer, { table: 'receivers', key: name }, urlOf(name));
  const row = { sealed, display: name, format: 'json', on, pipeline, by: '' } as const;
  const value = encodeValue('receivers', row);
  return { type: 'put', table: 'receivers', key: name, row: '', value, write: `add ${name}` };
}

export class Notifying {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #names: string[] = [];
  #isActive: boolean;
  #added = 0;

  constructor(cluster: Cluster, random: Prng) {
    this.#cluster = cluster;
    this.#random = random;
    this.#isActive = random.chance(SEED_RATE);
  }

  start(): void {
    if (!this.#isActive) return;
    this.#cluster.receivers.react = () => {
      if (!this.#random.chance(FAULT_RATE)) return DELIVERED;
      return this.#random.chance(0.05) ? { type: 'hangs' } : this.#random.pick(faults);
    };
    this.#change();
  }

  /** Stops the changes, and heals the receivers. */
  stop(): void {
    this.#isActive = false;
    this.#cluster.receivers.react = () => DELIVERED;
  }

  /** Returns the run, sometimes with a receiver of its own. */
  withReceiver(spec: RunSpec): RunSpec {
    if (!this.#isActive || !this.#random.chance(LISTED_RATE)) return spec;
    const on = ['failure', 'success', 'approval'] as const;
    return { ...spec, notify: [{ url: 'https://listed.test/', format: 'json', on }] };
  }

  /**
   * Requires that the healed cluster empties its outbox, and has lost nothing that was owed (L24).
   * @param isWhole Whether every cell has merged into the leader's, and no log was lost.
   */
  finish(isWhole: boolean): void {
    const cluster = this.#cluster;
    if (this.#added === 0 || cluster.violation !== undefined) return;
    const state = () => cluster.leader()?.replica?.state;
    this.#addUnreadableAgain();
    if (!cluster.runUntil(() => state()?.tables.outbox.rows.size === 0, DRAIN_MS, 250))
      return cluster.report('L24', `the outbox is not empty after ${DRAIN_MS} ms`);
    if (isWhole) cluster.checkers.notifications.finish(state()!);
  }

  /** Follows the advice for an address whose key only an absent node has. */
  #addUnreadableAgain(): void {
    const leader = this.#cluster.leader();
    if (leader === undefined) return;
    const { sealer, incarnation, replica } = leader;
    const { tables, sessionOfNode } = replica!.state;
    const online = this.#cluster.nodes.filter(({ id }) => sessionOfNode.has(id));
    const keys = new Set([leader, ...online].flatMap((node) => node.sealer.keys));
    for (const [key, rows] of tables.receivers.rows)
      for (const row of rows) {
        const place = { table: 'receivers', key } as const;
        const receiver = valueOf('receivers', row);
        if (keys.has(keyIdOf(receiver.sealed))) continue;
        const sealed = sealText(sealer, place, urlOf(key));
        const value = encodeValue('receivers', { ...receiver, sealed });
        const request = {
          type: 'put',
          ...place,
          row: row.id,
          value,
          write: `again ${row.id}`,
        } as const;
        incarnation!.process.run(() => incarnation!.runtime.write(request, () => undefined));
      }
  }

  #change(): void {
    if (!this.#isActive) return;
    const random = this.#random;
    const { nodes, kernel } = this.#cluster;
    const isRemoval = this.#names.length >= RECEIVERS_AT_ONCE_MAX;
    const name = isRemoval ? this.#names.shift()! : `receiver${++this.#added}`;
    if (!isRemoval) this.#names.push(name);
    const on = eventNames.filter(() => random.chance(0.75));
    const pipeline = random.chance(0.25) ? `pipeline-${random.int(1, 5)}` : '';
    // The request goes to two nodes, which may be on different sides of a partition.
    for (const node of [random.pick(nodes), random.pick(nodes)]) {
      const request: WriteRequest = isRemoval
        ? { type: 'delete', table: 'receivers', key: name, row: '', write: `remove ${name}` }
        : addReceiver(node, name, on, pipeline);
      const { incarnation } = node;
      incarnation?.process.run(() => incarnation.runtime.write(request, () => undefined));
    }
    kernel.after(random.exponential(CHANGE_EVERY_MS), undefined, () => this.#change());
  }
}
