/** Predicts which GPUs of a node are free. */
import { WITHDRAWN_FENCE, type GpuHolder, type GpuRequest } from '../../../records/gpus.ts';
import { gpusOn, type Requirement } from '../../cell/spec/matching.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../../cell/state/state.ts';
import { chooseGpus, suitableGpus, smallestFirst } from '../../lib/gpus/assignment.ts';

/** What the leader knows about a node's devices beyond the replicated state. */
export interface GpuOutlook {
  /** The devices in use, according to the node's last keepalive. */
  readonly holders?: readonly GpuHolder[] | undefined;
  /** The requirements of the claims that are planned or proposed, but not yet applied. */
  readonly pending?: readonly Requirement[] | undefined;
  /** Whether a module's result has been proposed. */
  readonly isEnding?: ((module: ModuleRecord) => boolean) | undefined;
}

/**
 * The free devices of one node. They are computed on first use, so a plan without GPU requests does
 * not pay for them. They only decrease.
 */
export class FreeGpus {
  readonly #state: CellState;
  readonly #session: SessionRecord;
  readonly #outlook: GpuOutlook;
  /** The positions of the free devices, least memory first. */
  #positions: readonly number[] | undefined;

  constructor(state: CellState, session: SessionRecord, outlook: GpuOutlook) {
    this.#state = state;
    this.#session = session;
    this.#outlook = outlook;
  }

  /** Returns the number of free devices that have enough memory for the request. */
  countFor(request: GpuRequest): number {
    return suitableGpus(this.#session.capabilities.gpuDevices ?? [], this.#free, request).length;
  }

  /** Whether the node could serve the request once its modules have ended. */
  canEverServe(request: GpuRequest): boolean {
    const devices = this.#session.capabilities.gpuDevices ?? [];
    const { holders = [] } = this.#outlook;
    const working = [...devices.keys()].filter(
      (at) => !holders.some(({ device, fence }) => device === at && fence === WITHDRAWN_FENCE),
    );
    return suitableGpus(devices, working, request).length >= request.count;
  }

  /** Takes the devices that the node would choose, or as many of them as are free. */
  take(request: GpuRequest): void {
    const devices = this.#session.capabilities.gpuDevices ?? [];
    const taken = suitableGpus(devices, this.#free, request).slice(0, request.count);
    this.#positions = this.#free.filter((at) => !taken.includes(at));
  }

  /** Counts the suitable devices that are held only while a result waits for a stop signal. */
  countSoonFreeFor(request: GpuRequest): number {
    const positions = (this.#outlook.holders ?? [])
      .filter(({ fence }) => this.#state.awaitingCopies.has(fence))
      .map(({ device }) => device);
    return suitableGpus(this.#session.capabilities.gpuDevices ?? [], positions, request).length;
  }

  get #free(): readonly number[] {
    return (this.#positions ??= this.#predict());
  }

  /**
   * A device that the node reports as held is busy even without a claim, because a cancelled
   * module's processes may still be exiting. Claims that the node has not reported yet get the
   * devices that it will choose for them.
   */
  #predict(): readonly number[] {
    const { capabilities, claims } = this.#session;
    const { holders = [], pending = [], isEnding } = this.#outlook;
    const devices = capabilities.gpuDevices ?? [];
    const busy = new Set(holders.map(({ device }) => device));
    const unreported: Requirement[] = [];
    for (const [fence, module] of claims) {
      if (!module.requirement.usesGpus) continue;
      const held = holders.filter((holder) => holder.fence === fence);
      if (isEnding?.(module) === true) for (const { device } of held) busy.delete(device);
      else if (held.length === 0 && !this.#state.awaitingCopies.has(fence))
        unreported.push(module.requirement);
    }
    let free = smallestFirst(devices).filter((at) => !busy.has(at));
    for (const requirement of [...unreported, ...pending]) {
      const request = gpusOn(requirement, capabilities);
      const chosen = request === undefined ? [] : chooseGpus(devices, free, request);
      // The node will decline this claim. Until then, the reducer may refuse any other.
      if (chosen === undefined) return [];
      free = free.filter((at) => !chosen.includes(at));
    }
    return free;
  }
}
