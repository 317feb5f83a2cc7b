/** Remembers the latest claims, so that a request for one file does not list all of them again. */
import { setTimeout as sleep } from 'node:timers/promises';
import { hasOpaque } from '../../../core/lib/values/output-values.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { Claim } from '../runtime/api.ts';
import type { CallerApi } from './caller-api.ts';
import { describeClaim, type ClaimDescription } from './claim.ts';
import { isComputed } from '../../../core/lib/paths/output-pattern.ts';

const REMEMBERED_MAX = 64;

export class KnownClaims {
  /** The descriptions by caller and claim ID, least recently used first. */
  readonly #known = new Map<string, ClaimDescription>();

  /** Describes a new claim. If that is impossible, it fails the module and returns undefined. */
  async add(caller: CallerApi, { id, execution }: Claim): Promise<ClaimDescription | undefined> {
    // The turn that has just recorded large values is long enough without parsing them.
    if (Object.values(execution.needs).some(hasOpaque)) await sleep(0);
    try {
      return this.#remember(caller, id, describeClaim(execution));
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      const { code, message } = error;
      await caller.call('fail', id, { code, message });
      return undefined;
    }
  }

  /**
   * Returns the description of a claim, which may have ended since it was remembered.
   * @throws SkeinError CLAIM_NOT_FOUND, CLAIM_STALE, WORKER_FORBIDDEN
   */
  async get(caller: CallerApi, id: string): Promise<ClaimDescription> {
    const known = this.#known.get(keyOf(caller, id));
    if (known !== undefined) return this.#remember(caller, id, known);
    const { execution } = await caller.call('claim', id).catch((error: unknown) => {
      if (!isSkeinError(error, 'INPUT_MISSING')) throw error;
      throw new SkeinError(error.code, error.message, {
        status: 503,
        hint: 'Repeat the request.',
      });
    });
    return this.#remember(caller, id, describeClaim(execution));
  }

  /** Returns the outputs of a claim. Unless they have expressions, its inputs need not exist. */
  async outputs(caller: CallerApi, id: string): Promise<ClaimDescription['outputs']> {
    const known = this.#known.get(keyOf(caller, id));
    if (known !== undefined) return known.outputs;
    const declared = await caller.call('outputs', id);
    const isPlain = !declared.some(({ pattern }) => isComputed(pattern));
    return isPlain ? declared : (await this.get(caller, id)).outputs;
  }

  /**
   * Counts as a heartbeat.
   * @throws SkeinError CLAIM_STALE unless the claim is live.
   */
  async assertLive(caller: CallerApi, id: string): Promise<void> {
    const reply = await caller.call('progress', id, {});
    if (reply.cancelled)
      throw new SkeinError('CLAIM_STALE', `the claim has ended: ${reply.reason}`);
  }

  #remember(caller: CallerApi, id: string, description: ClaimDescription): ClaimDescription {
    const key = keyOf(caller, id);
    this.#known.delete(key);
    this.#known.set(key, description);
    if (this.#known.size > REMEMBERED_MAX) this.#known.delete(this.#known.keys().next().value!);
    return description;
  }
}

function keyOf({ owner }: CallerApi, id: string): string {
  return `${owner} ${id}`;
}
