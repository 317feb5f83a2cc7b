/** An HTTP worker for scenarios. Each method runs the simulation until the node has replied. */
import type { ModuleSpec } from '../../src/core/cell/spec/types.ts';
import type { SkeinError } from '../../src/errors.ts';
import { WORKER_SILENCE_MS_MIN } from '../../src/records/http-workers.ts';
import type {
  Claim,
  Done,
  WorkerRegistration,
} from '../../src/features/http-workers/runtime/api.ts';
import type { SentResult } from '../checkers/scheduling/http-workers.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Scene } from '../scenarios/scene.ts';
import type { SimNode } from '../sim-node.ts';
import { WorkerClient } from './client.ts';
import { forWorkers } from './fleet.ts';

export const SILENCE_MS = WORKER_SILENCE_MS_MIN;
const POLL_MS = 1000;

/** Returns `count` independent modules for HTTP workers. */
export function workerModules(
  count: number,
  change: Partial<ModuleSpec> = {},
  type = 'a',
): ModuleSpec[] {
  return modulesOf(count, { kind: 'ok', durationMs: 0 }, change).map((one) =>
    forWorkers(one, type),
  );
}

export class ScriptedWorker {
  readonly client: WorkerClient;
  readonly #scene: Scene;
  #keys = 0;

  /** Registers the worker through `node`. */
  constructor(scene: Scene, node: SimNode, registration: WorkerRegistration) {
    this.#scene = scene;
    this.client = new WorkerClient(scene.cluster, { silenceMs: SILENCE_MS, ...registration });
    this.#demand('register', (done) => this.client.register(node, done));
    scene.cluster.checkers.httpWorkers.expectRegistered.set(registration.id, true);
  }

  remove(node: SimNode): void {
    this.#demand<void>('be removed', (done) => this.client.remove(node, done));
    this.#scene.cluster.checkers.httpWorkers.expectRegistered.set(this.client.id, false);
  }

  poll(node: SimNode, key = `poll-${++this.#keys}`): Claim | null {
    return this.#demand('poll', (done) => this.client.poll(node, { key, waitMs: POLL_MS }, done));
  }

  /** Polls, and asserts that there is work. */
  claim(node: SimNode, key?: string): Claim {
    const claim = this.poll(node, key);
    this.#scene.demand('L2', claim !== null, `${this.client.id} got no claim from ${node.name}`);
    return claim!;
  }

  /** Reports progress. @returns Whether the reply says that the claim has ended. */
  isCancelled(node: SimNode, claim: Claim): boolean {
    return this.#demand<{ readonly cancelled: boolean }>('report progress', (done) =>
      this.client.progress(node, claim, done),
    ).cancelled;
  }

  /** Sends a result, and asserts how it is recorded, or the code with which it is refused. */
  demandReply(node: SimNode, result: SentResult, expected: string): void {
    const [error, value] = this.#reply<{ readonly recorded: string }>((done) =>
      this.client.send(node, result, done),
    );
    const reply = error?.code ?? value!.recorded;
    this.#scene.demand(
      expected === 'CLAIM_STALE' ? 'S94' : 'S93',
      reply === expected,
      `the result of ${this.client.id} got the reply ${reply} instead of ${expected}`,
    );
  }

  #demand<T>(action: string, send: (done: Done<T>) => void): T {
    const [error, value] = this.#reply(send);
    const message = `${this.client.id} could not ${action}: ${error?.message}`;
    this.#scene.demand('L9', error === undefined, message);
    return value as T;
  }

  #reply<T>(send: (done: Done<T>) => void): readonly [SkeinError | undefined, T | undefined] {
    let reply: readonly [SkeinError | undefined, T | undefined] | undefined;
    send((error, value) => (reply = [error, value]));
    this.#scene.until(`a reply to ${this.client.id}`, () => reply !== undefined, 10_000, 1);
    return reply!;
  }
}
