/**
 * The leader's knowledge of which HTTP workers and claims are alive. None of it is in the log, so a
 * new leader gives each of them a full silence limit.
 */
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { claimsOfWorker, workerOf } from '../core/registrations.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import { workerIdOf } from '../../../core/lib/worker-ids.ts';
import type { Progress } from '../../../ports/executor.ts';
import type { WorkerValue } from '../../../records/http-workers.ts';
import { FINISHING_EVERY_MS, HANDOVER_MS } from './limits.ts';
import { resolveClaimId } from './claim-id.ts';

/** The leader's record of one claim. All times are monotonic milliseconds. */
export interface ClaimPresence {
  /** When the claim was granted or last mentioned by its worker. */
  heardAt: number;
  /** The polls whose reply carries the claim, as far as this leader knows. */
  readonly polls: Set<string>;
  /** `granted`: no node has fetched it yet. `used`: the worker has proved that it has the claim. */
  stage: 'granted' | 'sent' | 'used';
  progress: Progress | undefined;
  /** When a node last reported that it is copying the files of the result. */
  finishingAt: number;
}

export class Presence {
  readonly #now: () => number;
  /** When this leader began, plus the time for which it could not listen. */
  #since: number;
  readonly #heardAt = new Map<string, number>();
  readonly #polledAt = new Map<string, number>();
  readonly #claims = new Map<Fence, ClaimPresence>();

  constructor(now: () => number) {
    this.#now = now;
    this.#since = now();
  }

  /** Restarts all silence limits, because workers could not reach this leader for a while. */
  restart(): void {
    this.#since = this.#now();
  }

  heard(worker: string): void {
    this.#heardAt.set(worker, this.#now());
  }

  polled(worker: string): void {
    this.heard(worker);
    this.#polledAt.set(worker, this.#now());
  }

  /** Returns Infinity if the worker has not contacted this leader. */
  heardAgoMs(worker: string): number {
    return this.#now() - (this.#heardAt.get(worker) ?? -Infinity);
  }

  polledAgoMs(worker: string): number {
    return this.#now() - (this.#polledAt.get(worker) ?? -Infinity);
  }

  isAlive(id: string, { silenceMs }: WorkerValue): boolean {
    return Math.min(this.heardAgoMs(id), this.#now() - this.#since) <= silenceMs;
  }

  /** Returns the record of a claim. One that this leader did not grant counts as sent. */
  claim(fence: Fence): ClaimPresence {
    return getOrCreate(this.#claims, fence, () => {
      const heardAt = this.#now();
      return {
        heardAt,
        polls: new Set(),
        stage: 'sent',
        progress: undefined,
        finishingAt: -Infinity,
      };
    });
  }

  progressOf(fence: Fence): Progress | undefined {
    return this.#claims.get(fence)?.progress;
  }

  isFinishing(fence: Fence): boolean {
    const at = this.#claims.get(fence)?.finishingAt ?? -Infinity;
    return this.#now() - at < 3 * FINISHING_EVERY_MS;
  }

  /**
   * Returns the claims that a worker has evidently dropped: it polls although its slots are taken,
   * and has not mentioned them for its silence limit. If more claims are that quiet than its
   * `polls` account for, the dropped ones cannot be told from the others, and their timeouts decide.
   */
  dropped(state: CellState, id: string, worker: WorkerValue, polls: number): ModuleRecord[] {
    const held = claimsOfWorker(state, id);
    const excess = Math.min(held.length, held.length + polls - worker.slots);
    if (excess <= 0) return [];
    const quietSince = this.#now() - worker.silenceMs;
    const quiet = held.filter(
      ({ fence }) => Math.max(this.#since, this.claim(fence).heardAt) < quietSince,
    );
    return quiet.length <= excess ? quiet : [];
  }

  /**
   * Returns the claims that a worker does not list among those it holds. A recent one is spared,
   * because it may have been on its way when the list was made.
   */
  unlisted(state: CellState, id: string, holding: readonly string[]): ModuleRecord[] {
    const listed = new Set(holding.map((claim) => resolveClaimId(state, claim)?.fence));
    const before = this.#now() - HANDOVER_MS;
    return claimsOfWorker(state, id).filter(
      ({ fence }) => !listed.has(fence) && this.claim(fence).heardAt < before,
    );
  }

  /** Returns the claims that must end, and forgets the claims and workers that are gone. */
  review(state: CellState): Record<'lost' | 'released', ModuleRecord[]> {
    const due = { lost: [] as ModuleRecord[], released: [] as ModuleRecord[] };
    const { claims } = state.workerSession;
    for (const fence of this.#claims.keys()) if (!claims.has(fence)) this.#claims.delete(fence);
    for (const [fence, module] of claims) {
      const id = workerIdOf(module.nodeId)!;
      const worker = workerOf(state, id);
      const { stage, heardAt } = this.claim(fence);
      const waitedMs = this.#now() - Math.max(heardAt, this.#since);
      if (worker === undefined || (stage === 'granted' && waitedMs > HANDOVER_MS))
        due.released.push(module);
      else if (stage !== 'granted' && !this.isAlive(id, worker)) due.lost.push(module);
    }
    if (this.#heardAt.size > state.tables.workers.rows.size)
      for (const id of this.#heardAt.keys())
        if (!state.tables.workers.rows.has(id)) {
          this.#heardAt.delete(id);
          this.#polledAt.delete(id);
        }
    return due;
  }
}
