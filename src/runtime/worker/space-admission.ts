/**
 * Decides whether this node has the disk space for a further item, and offers no more slots than it
 * has space for. See src/core/cell/streams/DESIGN.md.
 */
import type { ModuleError, Outcome } from '../../core/cell/spec/types.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid, Fence } from '../../core/lib/ids.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { sizeText } from '../../core/text/size.ts';
import { refusedSpaceText, spaceShortageOf } from '../../ports/disk.ts';
import type { Execution } from '../../ports/executor.ts';
import type { Housekeeper } from '../blobs/housekeeper.ts';
import type { Reservation } from '../blobs/reserved-space.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import { ItemSizes, type ItemInputs } from './item-sizes.ts';

/** The worker requeues an item with this code. It does not count against the item or the node. */
export const SPACE_TAKEN = 'SPACE_TAKEN';

/** The time between two checks for more space, while the node offers fewer slots than it has. */
const RECHECK_MS = 500;
/** Such a check evicts this rarely, because that asks the leader about every blob. */
const RECHECK_EVICTION_MS = 10_000;
/** The number of modules, and of items that have filled the disk, whose sizes are remembered. */
const REMEMBERED_MAX = 256;

export interface ItemRequest extends ItemInputs {
  /** The inputs that this node has yet to fetch. */
  readonly absent: readonly { readonly cid: Cid; readonly size: number }[];
}

export interface SpaceAdmissionInit {
  readonly context: NodeContext;
  readonly housekeeper: Housekeeper;
  readonly hasBlob: (cid: Cid) => boolean;
  /** Called when `itemSlots` has changed. */
  readonly changed: () => void;
  /** Called when not even one item is expected to fit. */
  readonly isShort: () => void;
}

interface Admitted extends Reservation {
  readonly request: ItemRequest;
  /** Whether not even its working copies seemed to fit. A file system that clones needs no space for them. */
  readonly lacksCopySpace: boolean;
}

/** The item that the node has last declined, which stands for those that will follow. */
interface Declined {
  readonly bytes: number;
  readonly cpu: number;
  /** How many such items fit beside the running ones. */
  fitting: number;
  evictedAt: number;
}

const NO_INPUTS: ItemRequest = { copiedBytes: 0, ownBytes: 0, guessedBytes: 0, absent: [] };

export class SpaceAdmission {
  readonly #init: SpaceAdmissionInit;
  readonly #admitted = new Map<Fence, Admitted>();
  /** By run and `foreach` module. */
  readonly #sizes = new Map<string, ItemSizes>();
  /** By run and item, the space that was not enough for it. */
  readonly #usedUp = new Map<string, number>();
  /** By run, the usual need of an item, if the run's last item has found no space here. */
  readonly #stuck = new Map<string, number>();
  #declined: Declined | undefined;
  #isRechecking = false;

  constructor(init: SpaceAdmissionInit) {
    this.#init = init;
  }

  /** How many slots the node can offer beside those in use. An idle node always offers one. */
  get itemSlots(): number {
    if (this.#declined === undefined) return Infinity;
    const { fitting, cpu } = this.#declined;
    return Math.max(fitting, this.#admitted.size === 0 ? 1 : 0) * cpu;
  }

  /** Returns the usual need of an item of a run, if its last item has found no space here. */
  stuckBytes(runId: string): number | undefined {
    return this.#stuck.get(runId);
  }

  /** Whether an item is so small beside the free space that it need not be measured. */
  isNegligible(execution: Execution, inputBytes: number): boolean {
    const bytes = 3 * inputBytes + this.#sizesOf(execution).needOf(NO_INPUTS);
    return this.#init.housekeeper.isAmple(bytes) && !this.#usedUp.has(itemKey(execution));
  }

  /** Reserves the space for an item, evicting if necessary, or returns why it must not start. */
  *admit(execution: Execution, request: ItemRequest): Flow<ModuleError | undefined> {
    const { housekeeper, isShort } = this.#init;
    const sizes = this.#sizesOf(execution);
    const usedUp = this.#usedUp.get(itemKey(execution)) ?? 0;
    const bytes = Math.max(sizes.needOf(request), usedUp);
    const wanted = (): number => bytes + this.#absentBytes(request);
    // The caller may abandon this flow, whereas a sweep must run to its end.
    const excess = yield* wait<string>((done) => run(housekeeper.freeForWork(wanted), { done }));
    if (excess !== '') return { code: 'NODE_EXHAUSTED', message: excess };
    const free = Math.max(0, housekeeper.workBytes - this.#absentBytes(request));
    const fits = bytes <= free;
    if (!fits && this.#admitted.size > 0) {
      this.#decline(execution, bytes + totalSize(request.absent));
      const message = `it may write ${sizeText(bytes)}, and the running items leave ${sizeText(free)}`;
      return { code: SPACE_TAKEN, message };
    }
    if (usedUp > 0 && free <= usedUp) {
      const message = `${refusedSpaceText('this item')}: it needs more than ${sizeText(usedUp)} for its working directory, and the node has ${sizeText(free)}`;
      return { code: 'NODE_EXHAUSTED', message };
    }
    if (!fits && sizes.isMeasured) isShort();
    // A guess must not keep all other files off the node.
    const known = sizes.isMeasured ? bytes : request.copiedBytes;
    const admitted: Admitted = {
      request,
      lacksCopySpace: request.copiedBytes > free,
      bytes: fits ? bytes : Math.min(known, free),
      writtenBytes: 0,
    };
    this.#admitted.set(execution.fence, admitted);
    housekeeper.reserved.add(execution.fence, admitted);
    if (this.#declined !== undefined) this.#declined.fitting = this.#countFitting(this.#declined);
    return undefined;
  }

  /** Releases the space of an execution whose processes have ended. */
  exited(fence: Fence): void {
    if (this.#admitted.has(fence)) this.#init.housekeeper.release(fence);
  }

  /**
   * Learns from the end of an item, whether or not it was measured before it started.
   * @param usedBytes The space that it had taken when the disk was full.
   */
  ended(execution: Execution, outcome: Outcome, usedBytes: number | undefined): void {
    const { fence, runId } = execution;
    const admitted = this.#admitted.get(fence);
    this.exited(fence);
    this.#admitted.delete(fence);
    const inputs = admitted?.request ?? NO_INPUTS;
    const sizes = this.#sizesOf(execution);
    const { ok, error, files = {} } = outcome;
    if (ok) {
      sizes.used(inputs, admitted?.writtenBytes ?? 0);
      sizes.finished(inputs, totalSize(Object.values(files)));
      this.#stuck.delete(runId);
    } else if (error?.code === 'NODE_EXHAUSTED' && spaceShortageOf(error.message) !== undefined) {
      // An item that has filled the disk alone says nothing about the others.
      if (this.#admitted.size > 0) sizes.used(inputs, usedBytes ?? 0);
      const usedUp = usedBytes ?? (admitted?.lacksCopySpace ? inputs.copiedBytes : undefined);
      if (usedUp !== undefined) remember(this.#usedUp, itemKey(execution), usedUp);
      const earlier = this.#stuck.get(runId);
      remember(this.#stuck, runId, sizes.meanBytes ?? usedUp ?? earlier ?? 0);
    }
    if (admitted !== undefined) this.recheck();
  }

  /** Offers more slots if more items fit now. */
  recheck(): void {
    if (this.#declined !== undefined && !this.#isRechecking) run(this.#recheck(this.#declined));
  }

  #decline({ cpu, spec }: Execution, bytes: number): void {
    const { context } = this.#init;
    if (this.#declined === undefined) this.#recheckLater();
    const slots = Math.max(1, cpu ?? spec.requires.cpu);
    this.#declined = { bytes, cpu: slots, fitting: 0, evictedAt: context.now() };
  }

  #recheckLater(): void {
    const { context, changed } = this.#init;
    context.after(RECHECK_MS, () => {
      const { fitting, cpu } = this.#declined!;
      if (this.#admitted.size > 0 && fitting * cpu < context.capabilities.slots) {
        this.recheck();
        return this.#recheckLater();
      }
      this.#declined = undefined;
      changed();
    });
  }

  *#recheck(declined: Declined): Flow {
    const { context, housekeeper, changed } = this.#init;
    const mayEvict = context.now() - declined.evictedAt >= RECHECK_EVICTION_MS;
    if (mayEvict) declined.evictedAt = context.now();
    this.#isRechecking = true;
    yield* housekeeper.freeForWork(() => declined.bytes + this.#absentBytes(), mayEvict);
    this.#isRechecking = false;
    const before = declined.fitting;
    declined.fitting = this.#countFitting(declined);
    if (declined.fitting !== before) changed();
  }

  #countFitting({ bytes }: Declined): number {
    const free = this.#init.housekeeper.workBytes - this.#absentBytes();
    return Math.max(0, Math.floor(free / bytes));
  }

  /** Returns the size of the inputs that the admitted items, and a further one, have yet to fetch. */
  #absentBytes(further = NO_INPUTS): number {
    const sizes = new Map<Cid, number>();
    for (const { absent } of [further, ...Array.from(this.#admitted.values(), (a) => a.request)])
      for (const { cid, size } of absent) if (!this.#init.hasBlob(cid)) sizes.set(cid, size);
    return [...sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  #sizesOf({ runId, spec: { name } }: Execution): ItemSizes {
    trimOldest(this.#sizes, REMEMBERED_MAX);
    // An item is named after its module, such as `encode[7]`.
    const key = `${runId} ${name.slice(0, name.lastIndexOf('['))}`;
    return getOrCreate(this.#sizes, key, () => new ItemSizes());
  }
}

function itemKey({ runId, module }: Execution): string {
  return `${runId} ${module}`;
}

function remember(sizes: Map<string, number>, key: string, bytes: number): void {
  trimOldest(sizes.set(key, bytes), REMEMBERED_MAX);
}
