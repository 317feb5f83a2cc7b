/**
 * Clients that add, edit, pause, resume, fire and remove triggers through random nodes. Once the
 * faults have stopped and the cells have merged, they clear all schedules and pauses, so that the work ends.
 */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import { triggerValueOf } from '../../src/core/cell/occasions/rows.ts';
import { encodeStoredRun } from '../../src/core/cell/occasions/stored-run.ts';
import type { ClientRequest } from '../../src/protocol/messages.ts';
import type { TriggerSettings, Withheld } from '../../src/records/automation/trigger.ts';
import { withAwkwardData } from '../awkward/runs.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import { every } from '../ports/schedule.ts';
import { modulesOf } from './modules.ts';
import type { SimNode } from '../sim-node.ts';

/** The share of seeds that have triggers. */
const SEED_RATE = 0.4;
const ACT_EVERY_MS = 2000;
const CLEAR_EVERY_MS = 500;
const NAMES = ['backup', 'report'];
const OVERLAPS = ['default', 'default', 'queue', 'replace', 'allow'] as const;

/** Returns a run of an ordinary module of `durationMs`, followed by an effectful one. */
export function scheduledRun(durationMs: number): RunSpec {
  const effect = { name: 'm1', needs: [0], effectful: true };
  const modules = [
    ...modulesOf(1, { kind: 'ok', durationMs }),
    ...modulesOf(1, { kind: 'ok', durationMs: 50 }, effect),
  ];
  return { name: 'scheduled', params: {}, env: {}, bundles: {}, modules };
}

/** Sends requests about triggers without waiting for the answers. */
export class TriggerClient {
  readonly #name: string;
  #writes = 0;

  /** @param name Keeps this client's write IDs apart from those of others. */
  constructor(name = 'trigger') {
    this.#name = name;
  }

  put(node: SimNode, name: string, on: Partial<TriggerSettings>, spec: RunSpec, row = ''): void {
    const settings = { schedule: [], overlap: 'default', catchUpMs: 0, ...on } as const;
    const value = encodeValue('triggers', { on: settings, spec: encodeStoredRun(spec), by: '' });
    this.#write(node, 'put', name, row, value);
  }

  /** Acts on the trigger at `position` among those that the node knows by this name. */
  change(node: SimNode, action: 'pause' | 'resume' | 'remove', name: string, position = 0): void {
    const row = node.replica?.state.tables.triggers.rows.get(name)?.at(position);
    const value = action === 'pause' ? encodeValue('triggerPauses', { reason: '', by: '' }) : '';
    if (row !== undefined) this.#write(node, action, name, row.id, value);
  }

  fire(
    node: SimNode,
    name: string,
    kind: 'webhook' | 'manual',
    occasion: string,
    withheld?: Withheld,
    parent?: string,
  ): void {
    const row = node.replica?.state.tables.triggers.rows.get(name)?.[0];
    if (row === undefined) return;
    const version = row.versions[0].id;
    send(node, {
      type: 'fire',
      name,
      row: row.id,
      version,
      kind,
      occasion,
      spec: '',
      ...(withheld && { withheld }),
      ...(parent !== undefined && { parent }),
    });
  }

  /** Edits every trigger that the node knows to have no schedule. */
  clearSchedules(node: SimNode): void {
    for (const [name, rows] of node.replica?.state.tables.triggers.rows ?? [])
      for (const { id, versions } of rows) {
        const value = triggerValueOf(versions[0]);
        if (value.on.schedule.length === 0) continue;
        const cleared = encodeValue('triggers', { ...value, on: { ...value.on, schedule: [] } });
        this.#write(node, 'put', name, id, cleared);
      }
  }

  /** Resumes every paused trigger that the node knows, so that its kept deliveries run. */
  resumeAll(node: SimNode): void {
    const tables = node.replica?.state.tables;
    for (const [name, rows] of tables?.triggers.rows ?? [])
      for (const { id } of rows)
        if (tables!.triggerPauses.rows.has(id)) this.#write(node, 'resume', name, id, '');
  }

  #write(
    node: SimNode,
    action: Extract<ClientRequest, { type: 'trigger' }>['action'],
    name: string,
    row: string,
    value: string,
  ): void {
    send(node, {
      type: 'trigger',
      action,
      name,
      row,
      value,
      write: `${this.#name}:${++this.#writes}`,
    });
  }
}

function send({ incarnation }: SimNode, request: ClientRequest): void {
  incarnation?.process.run(() => incarnation.runtime.request(request, () => undefined));
}

export class Triggering {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #awkward: Prng;
  readonly #awkwardRate: number;
  readonly #client = new TriggerClient();
  #serial = 0;
  #state: 'off' | 'on' | 'stopped' = 'off';

  /** @param awkwardRate Probability that the run of a trigger has awkward data. */
  constructor(cluster: Cluster, awkwardRate = 0) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork('triggers');
    this.#awkward = this.#random.fork('awkward');
    this.#awkwardRate = awkwardRate;
  }

  start(): void {
    if (!this.#random.chance(SEED_RATE)) return;
    this.#state = 'on';
    const node = this.#random.pick(this.#cluster.nodes);
    // Nothing edits or resumes this trigger, so every one of its times must be accounted for (L20).
    this.#client.put(node, 'steady', { schedule: [every(4000)] }, scheduledRun(300));
    this.#put(node, NAMES[0]!);
    this.#actLater();
  }

  /** @param mustMerge Whether all nodes will end up in one cell. */
  stop(mustMerge: boolean): void {
    if (this.#state !== 'on') return;
    this.#state = 'stopped';
    this.#clearLater(mustMerge);
  }

  #actLater(): void {
    this.#cluster.kernel.after(this.#random.exponential(ACT_EVERY_MS), undefined, () => {
      if (this.#state !== 'on') return;
      this.#act();
      this.#actLater();
    });
  }

  #act(): void {
    const random = this.#random;
    const { nodes } = this.#cluster;
    const [node, name] = [random.pick(nodes), random.pick(NAMES)];
    const action = random.pick([
      'put',
      'put',
      'twins',
      'hook',
      'hook',
      'manual',
      'pause',
      'resume',
      'resume',
      'remove',
    ] as const);
    const serial = String(++this.#serial);
    if (action === 'put') this.#put(node, name);
    else if (action === 'twins')
      for (const one of nodes)
        this.#client.put(one, 'twins', { schedule: [every(9000)] }, scheduledRun(10));
    else if (action === 'hook') {
      this.#client.fire(node, name, 'webhook', serial);
      // The second node that gets the delivery may still be fetching its source, or have failed to.
      const reason = ([undefined, undefined, 'fetching', 'failed'] as const)[this.#serial % 4];
      this.#client.fire(
        random.pick(nodes),
        name,
        'webhook',
        serial,
        reason && { reason, detail: '' },
      );
    } else if (action === 'manual') this.#client.fire(node, name, 'manual', serial);
    else this.#client.change(node, action, name, random.int(-1, 0));
  }

  #put(node: SimNode, name: string): void {
    const random = this.#random;
    const schedule = [every(random.pick([3000, 6000]), String(++this.#serial))];
    const run = scheduledRun(random.pick([20, 500, 4000]));
    const isAwkward = this.#awkward.chance(this.#awkwardRate);
    const spec = isAwkward ? withAwkwardData(this.#awkward, run) : run;
    this.#client.put(node, name, { schedule, overlap: random.pick(OVERLAPS) }, spec);
  }

  #clearLater(mustMerge: boolean): void {
    const nodes = this.#cluster.remaining();
    this.#cluster.kernel.after(CLEAR_EVERY_MS, undefined, () => {
      for (const node of nodes) {
        const { replica } = node;
        if (replica?.leads !== true) continue;
        if (!mustMerge || nodes.every(({ runtime }) => runtime?.cell === replica.cell)) {
          this.#client.clearSchedules(node);
          this.#client.resumeAll(node);
        }
      }
      this.#clearLater(mustMerge);
    });
  }
}
