/**
 * What happens to the cluster of a `--triggers` seed, one thing after another. Nobody repairs what
 * is broken at the end, so only a notification can keep it from being silent.
 */
import type { Outage, Verdict } from '../../checkers/automation/silence.ts';
import { flagWriteId } from '../../checkers/tables.ts';
import type { Cluster } from '../../cluster.ts';
import type { Prng } from '../../kernel/prng.ts';
import { ScriptEnded } from '../../runner/stage.ts';
import type { SimNode } from '../../sim-node.ts';
import { FINITE_JOBS } from './jobs.ts';
import type { UnattendedMix } from './mix.ts';
import { Unattended } from './unattended.ts';

const MISHAP_EVERY_MS = 12_000;
const HOUR_MS = 3_600_000;
/** Outages within and beyond the catch-up windows, and beyond the quiet period of notifications. */
const OUTAGES_MS = [30_000, 100_000, 1.5 * HOUR_MS, 1.5 * HOUR_MS, 13 * HOUR_MS];
/** The time allowed for a node to leave, or for the cluster to elect a leader. */
const RECOVERY_MS = 60_000;
/** A new leader waits for the others' clocks before it fires a time. */
const CLOCK_POLL_MS = 6000;
const ANSWER_MS = 200;
/** A burst has more than 11 failures, and its summary names 20 of the others. */
const FLOOD_SIZES = [14, 14, 35];
/** This is longer than any notification may be put off. */
const LONG_WAIT_MS = 25 * HOUR_MS;
/** A run that ends after one wait may begin another burst, or let a hanging one start. */
const LONG_WAITS_MAX = 3;

/** @returns How often each mishap happened, and how the occasions ended. */
export function playUnattended(
  cluster: Cluster,
  mix: UnattendedMix,
  faultMs: number,
): Record<string, number> {
  const counts: Record<string, number> = {};
  let endings: Verdict['endings'] = {};
  try {
    const random = cluster.random.fork('mishaps');
    const workload = new Unattended(cluster, mix, cluster.random.fork('unattended'));
    const mishaps = new Mishaps(cluster, workload, random);
    workload.startArrivals();
    for (let left = faultMs / MISHAP_EVERY_MS; left > 0 && mishaps.hasLeader; left--) {
      workload.run(random.between(0, 2 * MISHAP_EVERY_MS));
      const name = random.pick(MISHAPS);
      counts[name] = (counts[name] ?? 0) + 1;
      mishaps[name]();
    }
    workload.run(2 * MISHAP_EVERY_MS);
    endings = mishaps.finish();
  } catch (error) {
    if (!(error instanceof ScriptEnded)) throw error;
  }
  for (const [ending, count] of Object.entries(endings)) counts[`ended-${ending}`] = count;
  return counts;
}

const MISHAPS = [
  'editJob',
  'editJob',
  'editJob',
  'drainOne',
  'drainAll',
  'undrain',
  'stopOrStartNode',
  'outage',
  'outage',
  'breakOrMendInbox',
  'flood',
  'pause',
  'cancel',
] as const;

export class Mishaps {
  readonly #cluster: Cluster;
  readonly #workload: Unattended;
  readonly #random: Prng;
  #writes = 0;

  constructor(cluster: Cluster, workload: Unattended, random: Prng) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#random = random;
  }

  /** False once the cluster has failed to recover, because a node that it needs stays away. */
  get hasLeader(): boolean {
    return this.#workload.outages.at(-1)?.to !== Infinity;
  }

  editJob(): void {
    const job = this.#random.pick([...FINITE_JOBS, 'endless', 'endless'] as const);
    this.#workload.edit(this.#leader, this.#random.pick(this.#workload.schedules), job);
  }

  drainOne(): void {
    this.#drain([this.#random.pick(this.#cluster.nodes)], true);
  }

  drainAll(): void {
    this.#drain(this.#cluster.nodes, true);
  }

  undrain(): void {
    this.#drain(this.#cluster.nodes, false);
  }

  stopOrStartNode(): void {
    const { nodes } = this.#cluster;
    const away = nodes.find(({ state }) => state === 'down');
    if (away !== undefined) this.#interrupt(() => this.#boot(away));
    else if (nodes.length > 2) this.#interrupt(() => this.#stop([this.#random.pick(nodes)]));
  }

  /** Stops all nodes. Sometimes one of them does not return. */
  outage(ms = this.#random.pick(OUTAGES_MS)): void {
    const nodes = this.#random.shuffle(this.#cluster.up());
    const isWhole = nodes.length > 2 && nodes.length === this.#cluster.nodes.length;
    const lost = Number(isWhole && this.#random.chance(0.15));
    this.#interrupt((outage) => {
      this.#switchOff(nodes, outage, ms);
      this.#workload.stopArrivals();
      this.#workload.inbox.write(this.#random.pick(FINITE_JOBS));
      this.#workload.run(ms);
      for (const node of nodes.slice(lost)) this.#boot(node);
      this.#workload.startArrivals();
    });
  }

  breakOrMendInbox(): void {
    const { inbox } = this.#workload;
    inbox.isBroken = !inbox.isBroken;
    this.#cluster.line('world', `the inbox is ${inbox.isBroken ? 'unreadable' : 'readable'}`);
  }

  flood(size = this.#random.pick(FLOOD_SIZES)): void {
    for (let file = 0; file < size; file++) this.#workload.inbox.write('failing');
  }

  /**
   * Requires an ending for everything that is due by now. While it is too early for one, a day
   * passes with all nodes off, which costs nothing to simulate.
   */
  finish(withinMs?: number): Verdict['endings'] {
    const dueBy = this.#cluster.kernel.now;
    let endings = this.#workload.finish(dueBy, withinMs);
    for (let waits = 0; endings.unfinished && this.hasLeader && waits < LONG_WAITS_MAX; waits++) {
      const nodes = this.#cluster.up();
      this.#interrupt((outage) => {
        this.#switchOff(nodes, outage, LONG_WAIT_MS);
        this.#workload.run(LONG_WAIT_MS);
        for (const node of nodes) this.#boot(node);
      });
      endings = this.#workload.finish(dueBy, withinMs);
    }
    for (const exemption of ['repeated', 'occasional'] as const)
      for (let left = endings[exemption] ?? 0; left > 0; left--)
        this.#cluster.report('L27', 'an occasion has ended without a notification', exemption);
    return endings;
  }

  pause(): void {
    const { kernel } = this.#cluster;
    const { name, pauses } = this.#random.pick(this.#workload.triggers);
    const from = kernel.now;
    this.#cluster.line('world', `a user pauses ${name}`);
    this.#workload.client.change(this.#leader, 'pause', name);
    this.#workload.run(this.#random.between(ANSWER_MS, 2 * MISHAP_EVERY_MS));
    this.#cluster.line('world', `a user resumes ${name}`);
    this.#workload.client.change(this.#leader, 'resume', name);
    this.#workload.run(ANSWER_MS);
    pauses.push({ from, to: kernel.now });
  }

  cancel(): void {
    const running = this.#workload.triggers
      .flatMap(({ occasions }) => occasions)
      .filter(({ execution }) => execution?.end === 'running');
    if (running.length === 0) return;
    const occasion = this.#random.pick(running);
    const runs = [...this.#leader.replica!.state.runs.values()];
    const run = runs.find(({ runId }) => runId === occasion.runId)!.number;
    this.#workload.write({ type: 'cancel', run, reason: 'not needed' }, () => {
      occasion.isCancelled = true;
    });
    this.#workload.run(ANSWER_MS);
  }

  get #leader(): SimNode {
    return this.#cluster.leader()!;
  }

  #drain(nodes: readonly SimNode[], on: boolean): void {
    for (const { id: node, name } of nodes) {
      this.#cluster.line('world', `a user ${on ? 'drains' : 'undrains'} ${name}`);
      const write = flagWriteId(++this.#writes, on, `node ${node}`);
      this.#workload.write({ type: 'drain', node, on, write });
    }
    this.#workload.run(ANSWER_MS);
  }

  /** Cuts the power of the nodes, or shuts them down one by one. */
  #stop(nodes: readonly SimNode[]): void {
    const cluster = this.#cluster;
    const isClean = this.#random.chance(0.5);
    for (const node of nodes) {
      if (isClean) {
        cluster.leaveNode(node, true);
        cluster.runUntil(() => node.state === 'down', RECOVERY_MS, 100);
      }
      cluster.crashNode(node, 'power');
    }
  }

  #switchOff(nodes: readonly SimNode[], outage: Outage, ms: number): void {
    this.#stop(nodes);
    const { now } = this.#cluster.kernel;
    outage.off = { from: now, to: now + ms };
  }

  #boot(node: SimNode): void {
    this.#cluster.bootNode(node);
    this.#workload.inbox.attach(node);
  }

  /** Does something that may cost the cluster its leader, and waits until it works again. */
  #interrupt(act: (outage: Outage) => void): void {
    const cluster = this.#cluster;
    const outage: Outage = { from: cluster.kernel.now, to: Infinity };
    this.#workload.outages.push(outage);
    act(outage);
    const works = (): boolean => {
      const replica = cluster.leader()?.replica;
      return (
        replica?.mayPlan() === true &&
        [...replica.state.lineage.divergedCells.values()].every(({ over }) => over) &&
        cluster.up().every(({ runtime }) => runtime?.cell === replica.cell)
      );
    };
    cluster.runUntil(works, RECOVERY_MS, 250);
    this.#workload.run(CLOCK_POLL_MS);
    if (works()) outage.to = cluster.kernel.now;
    else if (cluster.up().length === cluster.nodes.length)
      cluster.report('L1', `all nodes are up, but have no common leader after ${RECOVERY_MS} ms`);
  }
}
