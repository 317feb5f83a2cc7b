/**
 * Clients that pause runs or the queue, or drain nodes, and resume them later. They retry a resume
 * on random nodes until it is answered. A pause whose reply was lost may take effect after its
 * resume, so `resumeAll` resumes anything that is still paused, as an operator would.
 */
import type { CellState } from '../../src/core/cell/state/state.ts';
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { SkeinError } from '../../src/errors.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import { flagWriteId } from '../checkers/tables.ts';
import type { Cluster } from '../cluster.ts';
import { numberAt, type KnownRun } from '../history/sim-client.ts';
import type { PolicyMix } from './policies.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

/** The target of a pause: a run, a node to drain, or undefined for the whole queue. */
type Target = KnownRun | NodeId | undefined;

const RETRY_MS = 1000;
/** Minimum interval between two rounds of `resumeAll`. */
const RESUME_AGAIN_MS = 5000;
/** The run to pause is picked from this many most recent runs. */
const AMONG = 4;
/** The probability that a node is drained together with a pause. */
const DRAIN_RATE = 0.3;

type PauseMix = Pick<PolicyMix, 'pauseEveryMs' | 'pauseMeanMs' | 'queueRate'>;

/** Pauses nothing, but still resumes the runs that a merge has paused. */
export const NO_PAUSES: PauseMix = { pauseEveryMs: 0, pauseMeanMs: 0, queueRate: 0 };

export class Pausing {
  readonly #cluster: Cluster;
  readonly #mix: PauseMix;
  readonly #random: Prng;
  readonly #known: readonly KnownRun[];
  #stopped = false;
  #writes = 0;
  #resumedAt = -Infinity;
  /** Counts of acknowledged pauses and resumes. */
  pauses = 0;
  resumes = 0;

  /** @param known The acknowledged runs, newest last. The caller keeps appending to it. */
  constructor(cluster: Cluster, mix: PauseMix, random: Prng, known: readonly KnownRun[]) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
    this.#known = known;
  }

  start(): void {
    if (this.#mix.pauseEveryMs === 0) return;
    this.#after(this.#random.exponential(this.#mix.pauseEveryMs), () => {
      if (this.#stopped) return;
      const run = this.#random.chance(this.#mix.queueRate)
        ? undefined
        : this.#known.at(-this.#random.int(1, AMONG));
      if (run !== undefined || this.#mix.queueRate > 0)
        this.#pauseFor(run, this.#random.exponential(this.#mix.pauseMeanMs));
      if (this.#random.chance(DRAIN_RATE))
        this.#pauseFor(
          this.#random.pick(this.#cluster.nodes).id,
          this.#random.exponential(this.#mix.pauseMeanMs),
        );
      this.start();
    });
  }

  /** Stops issuing new pauses. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Resumes everything that is paused or drained in the leader's state. Called while waiting for
   * all runs to end.
   */
  resumeAll(state: CellState, nodes: readonly SimNode[]): void {
    const { now } = this.#cluster.kernel;
    const runs = [...state.runs.values()].filter(
      (run) => run.paused !== null && run.phase === 'paused',
    );
    if (
      (state.queuePaused === null && runs.length + state.drained.size === 0) ||
      now < this.#resumedAt + RESUME_AGAIN_MS
    )
      return;
    this.#resumedAt = now;
    const node = this.#random.pick(nodes);
    if (state.queuePaused !== null) this.#ask(node, undefined, false, () => undefined);
    for (const drained of state.drained) this.#ask(node, drained, false, () => undefined);
    for (const { runId, number } of runs)
      this.#ask(node, { runId, run: number }, false, () => undefined);
  }

  #pauseFor(target: Target, ms: number): void {
    this.#ask(this.#random.pick(this.#cluster.nodes), target, true, (error) => {
      if (error === undefined) this.pauses += 1;
    });
    this.#after(ms, () => this.#resume(target));
  }

  /** Retries a resume until it is answered or the clients are stopped. */
  #resume(target: Target): void {
    let done = false;
    this.#ask(this.#random.pick(this.#cluster.nodes), target, false, (error) => {
      if (error === undefined) this.resumes += 1;
      done ||= error === undefined || error.code === 'RUN_FINAL' || error.code === 'RUN_NOT_FOUND';
    });
    this.#after(RETRY_MS * this.#random.between(0.8, 1.2), () => {
      if (!done && !this.#stopped) this.#resume(target);
    });
  }

  #ask(
    node: SimNode,
    target: Target,
    on: boolean,
    done: (error: SkeinError | undefined) => void,
  ): void {
    const { incarnation } = node;
    const request = this.#request(node, target, on);
    if (request !== undefined)
      incarnation?.process.run(() => incarnation.runtime.write(request, done));
  }

  #request(node: SimNode, target: Target, on: boolean): WriteRequest | undefined {
    const reason = 'a client wants it';
    const serial = ++this.#writes;
    if (target === undefined)
      return { type: 'pauseQueue', on, reason, write: flagWriteId(serial, on, 'queue') };
    if (typeof target === 'string')
      return { type: 'drain', node: target, on, write: flagWriteId(serial, on, `node ${target}`) };
    const run = numberAt(node, target);
    const write = flagWriteId(serial, on, `run ${target.runId}`);
    return run === undefined ? undefined : { type: 'pauseRun', run, on, reason, write };
  }

  #after(delayMs: number, callback: () => void): void {
    this.#cluster.kernel.after(delayMs, undefined, callback);
  }
}
