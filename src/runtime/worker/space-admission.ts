/**
 * Decides whether this node has the disk space for a further item.
 * See src/core/cell/streams/DESIGN.md.
 */
import type { ModuleError, Outcome } from '../../core/cell/spec/types.ts';
import { backoffMs } from '../../core/lib/backoff.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid, Fence } from '../../core/lib/ids.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { sizeText } from '../../core/text/size.ts';
import { OVERSIZED_ITEM, spaceShortageOf } from '../../ports/disk.ts';
import type { Execution } from '../../ports/executor.ts';
import type { Housekeeper } from '../blobs/housekeeper.ts';
import type { Reservation } from '../blobs/reserved-space.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import { ItemSizes, type ItemInputs, type MeanItem } from './item-sizes.ts';
import { ItemSlots } from './item-slots.ts';

/** The worker requeues an item with this code, and keeps offering its slots for other work. */
export const SPACE_TAKEN = 'SPACE_TAKEN';

/** The number of modules, and of items that have filled the disk, whose sizes are remembered. */
const REMEMBERED_MAX = 256;
/** A refused item would come back at once, so it first waits in its slot. The wait doubles each time. */
const REFUSAL_FIRST_MS = 5000;
const REFUSAL_MS_MAX = 120_000;
/** An idle node waits this long for the space of an item, and measures it at this interval. */
const SPACE_WAIT_MS = 5000;
const SPACE_CHECK_MS = 250;
/** The wait counts towards an item's timeout, and may take at most 1 % of it. */
const WAITING_TIMEOUT_MS_MIN = 100 * SPACE_WAIT_MS;
/** Directories and logs take space too, so an item cannot have used quite all that was free. */
const USED_UP_FACTOR = 1.01;

export interface ItemRequest extends ItemInputs {
  /** The inputs that this node has yet to fetch. */
  readonly absent: readonly { readonly cid: Cid; readonly size: number }[];
}

export interface Refusal {
  readonly error: ModuleError;
  /** Whether it counts against the item, which then fails in the end. */
  readonly counts: boolean;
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

/** An item that has started. What it may write follows the results of the others. */
class Admitted implements Reservation {
  readonly request: ItemRequest;
  writtenBytes = 0;
  hasExited = false;
  readonly #sizes: ItemSizes;
  /** The space that the node had for it. */
  readonly #bytesMax: number;

  constructor(request: ItemRequest, sizes: ItemSizes, bytesMax: number) {
    this.request = request;
    this.#sizes = sizes;
    this.#bytesMax = bytesMax;
  }

  /** A guess from a film on a share could keep all other files off the node, so it reserves nothing. */
  get bytes(): number {
    const isBinding = this.#sizes.isMeasured || this.request.copiedBytes > 0;
    return isBinding ? Math.min(this.#sizes.needOf(this.request), this.#bytesMax) : 0;
  }

  /** What it may still write beyond its reservation. */
  get unreservedBytes(): number {
    const known = Math.max(this.bytes, this.writtenBytes);
    return this.hasExited ? 0 : Math.max(0, this.#sizes.needOf(this.request) - known);
  }
}

/** An item for which the disk was too small. */
interface Oversized {
  /** The space that was not enough. */
  readonly bytes: number;
  refusals: number;
}

const NO_INPUTS: ItemRequest = { copiedBytes: 0, ownBytes: 0, guessedBytes: 0, absent: [] };

export class SpaceAdmission {
  readonly #init: SpaceAdmissionInit;
  readonly #slots: ItemSlots;
  readonly #admitted = new Map<Fence, Admitted>();
  /** Those of them whose working copies did not seem to fit. A file system may still clone them. */
  readonly #lackingCopySpace = new WeakSet<Admitted>();
  /** By run and `foreach` module. */
  readonly #sizes = new Map<string, ItemSizes>();
  /** By run and item. */
  readonly #oversized = new Map<string, Oversized>();
  /** By run, the sizes of the module whose last item has found no space here. */
  readonly #stuck = new Map<string, ItemSizes>();
  /** Whether an item has waited for space in vain, and none has fitted since. */
  #hasWaitedInVain = false;
  /** The end of an item's wait for space. It is a time, because a cancel abandons the wait. */
  #waitEndsAt = -Infinity;

  constructor(init: SpaceAdmissionInit) {
    this.#init = init;
    this.#slots = new ItemSlots({
      context: init.context,
      changed: init.changed,
      isIdle: () => this.#isIdle,
      freeBytes: () => init.housekeeper.accounts.workBytes - this.#promisedBytes(),
      measure: (bytes, mayEvict) =>
        init.housekeeper.freeForWork(() => bytes() + this.#promisedBytes(), mayEvict),
    });
  }

  /** See `ItemSlots.count`. */
  get itemSlots(): number {
    return this.#slots.count;
  }

  /** Offers more slots if more items fit now. */
  recheck(): void {
    this.#slots.recheck();
  }

  /** Returns the average item of a run, if its last item has found no space here. */
  stuckItem(runId: string): MeanItem | undefined {
    return this.#stuck.get(runId)?.mean;
  }

  /** Whether an item is so small beside the free space that it need not be measured. */
  isNegligible(execution: Execution, inputBytes: number): boolean {
    const bytes = 3 * inputBytes + this.#sizesOf(execution).needOf(NO_INPUTS);
    return this.#init.housekeeper.isAmple(bytes) && !this.#oversized.has(itemKey(execution));
  }

  /** Reserves the space for an item, evicting if necessary, or returns why it must not start. */
  *admit(execution: Execution, request: ItemRequest): Flow<Refusal | undefined> {
    const { housekeeper, isShort } = this.#init;
    const sizes = this.#sizesOf(execution);
    const oversized = this.#oversized.get(itemKey(execution));
    const need = (): number => Math.max(sizes.needOf(request), oversized?.bytes ?? 0);
    const wanted = (): number => need() + this.#promisedBytes(request);
    // The caller may abandon this flow, whereas a sweep must run to its end.
    yield* wait((done) => run(housekeeper.freeForWork(wanted), { done }));
    const isWorthWaiting = sizes.isMeasured && oversized === undefined && this.#mayWait(execution);
    if (isWorthWaiting && wanted() > housekeeper.accounts.workBytes)
      yield* this.#waitForSpace(wanted);
    const excess = housekeeper.excessRefusal(sizes.resultOf(request));
    if (excess !== '') return { error: { code: 'NODE_EXHAUSTED', message: excess }, counts: true };
    const idleBytes = this.#idleBytes(request);
    if (oversized !== undefined && idleBytes <= USED_UP_FACTOR * oversized.bytes)
      return yield* this.#refuse(execution, oversized, idleBytes);
    const free = Math.max(0, housekeeper.accounts.workBytes - this.#promisedBytes(request));
    const fits = need() <= free;
    if (!fits && !this.#isIdle) {
      const cpu = Math.max(1, execution.cpu ?? execution.spec.requires.cpu);
      this.#slots.declined({ cpu, bytes: () => need() + totalSize(request.absent) });
      const message = `it may write ${sizeText(need())}, and the running items leave ${sizeText(free)}`;
      return { error: { code: SPACE_TAKEN, message }, counts: false };
    }
    if (fits) this.#hasWaitedInVain = false;
    else if (sizes.isMeasured) isShort();
    const admitted = new Admitted(request, sizes, free);
    if (request.copiedBytes > idleBytes) this.#lackingCopySpace.add(admitted);
    this.#admitted.set(execution.fence, admitted);
    housekeeper.reserved.add(execution.fence, admitted);
    this.#slots.recount();
    return undefined;
  }

  /** Releases the space of an execution whose processes have ended. */
  exited(fence: Fence): void {
    const admitted = this.#admitted.get(fence);
    if (admitted === undefined) return;
    admitted.hasExited = true;
    this.#init.housekeeper.release(fence);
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
      sizes.finished(inputs, totalSize(Object.values(files)), admitted?.writtenBytes);
      this.#stuck.delete(runId);
    } else if (error?.code === 'NODE_EXHAUSTED' && spaceShortageOf(error.message) !== undefined) {
      // An item that has filled the disk alone says nothing about the others.
      if (this.#admitted.size > 0) sizes.filledDisk(inputs, usedBytes ?? 0);
      const lacksCopySpace = admitted !== undefined && this.#lackingCopySpace.has(admitted);
      const bytes = usedBytes ?? (lacksCopySpace ? inputs.copiedBytes : undefined);
      if (bytes !== undefined)
        trimOldest(this.#oversized.set(itemKey(execution), { bytes, refusals: 0 }), REMEMBERED_MAX);
      trimOldest(this.#stuck.set(runId, sizes), REMEMBERED_MAX);
    }
    if (admitted !== undefined) this.recheck();
  }

  get #isIdle(): boolean {
    return this.#admitted.size === 0 && this.#init.context.now() >= this.#waitEndsAt;
  }

  #mayWait({ spec: { timeoutMs } }: Execution): boolean {
    const hasTime = timeoutMs === 0 || timeoutMs >= WAITING_TIMEOUT_MS_MIN;
    return hasTime && this.#isIdle && !this.#hasWaitedInVain;
  }

  /** Results that are being delivered free their space soon. An item would fill the disk before that. */
  *#waitForSpace(wanted: () => number): Flow {
    const { context, housekeeper, isShort } = this.#init;
    const lacksSpace = (): boolean =>
      this.#admitted.size === 0 && wanted() > housekeeper.accounts.workBytes;
    const endsAt = context.now() + SPACE_WAIT_MS;
    this.#waitEndsAt = endsAt;
    while (lacksSpace() && context.now() < endsAt) {
      isShort();
      yield* wait((done) => void context.after(SPACE_CHECK_MS, done));
      const measurement = housekeeper.freeForWork(wanted, context.now() >= endsAt);
      yield* wait((done) => run(measurement, { done }));
    }
    this.#waitEndsAt = -Infinity;
    this.#hasWaitedInVain ||= lacksSpace();
  }

  *#refuse({ spec }: Execution, item: Oversized, idleBytes: number): Flow<Refusal> {
    const { timeoutMs } = spec;
    const waitMs = backoffMs(REFUSAL_FIRST_MS, REFUSAL_MS_MAX, item.refusals++);
    const safeMs = timeoutMs === 0 ? waitMs : Math.min(waitMs, timeoutMs / 4);
    yield* wait((done) => void this.#init.context.after(safeMs, done));
    const message = `${OVERSIZED_ITEM}: it needs more than ${sizeText(item.bytes)} for its working directory, and the node has ${sizeText(idleBytes)}`;
    return { error: { code: SPACE_TAKEN, message }, counts: true };
  }

  /** Returns the most that an item could write once the running ones have ended. */
  #idleBytes({ absent }: ItemRequest): number {
    let bytes = this.#init.housekeeper.accounts.diskFreeBytes - this.#absentBytes([{ absent }]);
    for (const { writtenBytes } of this.#admitted.values()) bytes += writtenBytes;
    return Math.max(0, bytes);
  }

  /** Returns what the running items need beside their reservations, and a further one must fetch. */
  #promisedBytes(further = NO_INPUTS): number {
    const admitted = [...this.#admitted.values()];
    const unreserved = admitted.reduce((sum, item) => sum + item.unreservedBytes, 0);
    return unreserved + this.#absentBytes([further, ...admitted.map(({ request }) => request)]);
  }

  #absentBytes(requests: readonly Pick<ItemRequest, 'absent'>[]): number {
    const sizes = new Map<Cid, number>();
    for (const { absent } of requests)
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
