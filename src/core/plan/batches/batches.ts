/** Keeps what the planner knows about each batch, which is all the items of one `foreach`. */
import { runPolicy } from '../../cell/spec/policy.ts';
import { expansionOf, itemsOf, listedFile } from '../../cell/state/foreach.ts';
import { limitsOf } from '../../cell/state/scheduling/permits.ts';
import type { ModuleRecord } from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { trimOldest } from '../../lib/collections/trim-oldest.ts';
import type { NodeId, RunNumber } from '../../lib/ids.ts';
import { MEASURED_KINDS_MAX } from '../limits.ts';
import { averageFileBytes } from '../locality.ts';
import { kindOfModule } from '../module-kinds.ts';
import type { FileSources } from './file-sources.ts';
import { OUTLIER_BYTES_MIN, outliersOf } from './outliers.ts';
import { addSample, Speeds, type Samples } from './speeds.ts';

/** A batch's speeds are learned again after this long for each of its nodes, which bounds the cost. */
const LEARN_EVERY_MS_PER_NODE = 50;
/** The longest list with several producers that is searched for outliers. That takes one turn. */
const GATHERED_FILES_MAX = 10_000;
/** The longest time for which items wait for the sizes of their files. */
const SIZES_WAIT_MS_MAX = 500;

export interface Batch {
  /** Batches of the same kind share it. */
  readonly speeds: Speeds;
  readonly samples: Samples;
  learnAt: number;
  /** The size of each item's file. */
  sizes: Float64Array | undefined;
  /** The size that is assumed without `sizes`. */
  readonly averageBytes: number;
  /** The items wait for their sizes until this time, so that outliers can start first. */
  heldUntil: number;
  firstClaimAt?: number;
  /** Since when the batch has passed over free nodes without getting a claim. */
  stalledSince?: number | undefined;
}

export class Batches {
  private readonly sources: FileSources;
  /** The batches of each live run, by the index of their `foreach` module. */
  private readonly batches = new Map<RunNumber, Map<number, Batch>>();
  private readonly kinds = new Map<string, Speeds>();
  private outliers: ModuleRecord[][] = [];

  constructor(sources: FileSources) {
    this.sources = sources;
  }

  clear(): void {
    this.batches.clear();
    this.kinds.clear();
    this.outliers = [];
  }

  /** Returns the batch of an item, if `open` was called for it. */
  of({ item, run, template }: ModuleRecord): Batch | undefined {
    return item === -1 ? undefined : this.batches.get(run.number)?.get(template);
  }

  /** Begins to track the batch of an item. */
  open(item: ModuleRecord, now: number): void {
    if (this.of(item) !== undefined) return;
    const speeds = getOrCreate(this.kinds, kindOfModule(item), () => new Speeds());
    trimOldest(this.kinds, MEASURED_KINDS_MAX);
    speeds.expire(now);
    const batch: Batch = {
      speeds,
      samples: new Map(),
      learnAt: 0,
      sizes: undefined,
      averageBytes: averageFileBytes(item),
      heldUntil: 0,
    };
    getOrCreate(this.batches, item.run.number, () => new Map<number, Batch>()).set(
      item.template,
      batch,
    );
    this.readSizes(batch, item, now);
  }

  /** Forgets the batches of a run, but not what they have shown. */
  drop(run: RunNumber, now: number): void {
    for (const { speeds, samples } of this.batches.get(run)?.values() ?? [])
      if (samples.size > 0) speeds.learn(samples, now);
    this.batches.delete(run);
  }

  /** Returns the outliers of each batch whose sizes have become known since the last call. */
  takeOutliers(): readonly ModuleRecord[][] {
    return this.outliers.splice(0);
  }

  /** Returns the size of an item's own file, or 0 if it has none. */
  bytesOf(module: ModuleRecord): number {
    const batch = this.of(module);
    return batch?.sizes?.[module.item] ?? batch?.averageBytes ?? 0;
  }

  /** Returns the size of an item's file as a multiple of the average. */
  relativeSize(item: ModuleRecord): number {
    return (this.bytesOf(item) + 1) / ((this.of(item)?.averageBytes ?? 0) + 1);
  }

  /** Returns how many times as long as the fastest nodes a node takes for this module. */
  slownessOf(module: ModuleRecord, node: NodeId): number {
    return this.of(module)?.speeds.slownessOf(node) ?? 1;
  }

  succeeded(module: ModuleRecord, node: NodeId, now: number): void {
    const batch = this.of(module);
    const { outcome, reusedFrom, attempt } = module;
    // A later attempt may have resumed from a checkpoint.
    if (batch === undefined || outcome === null || reusedFrom !== 0 || attempt > 1) return;
    let resultBytes = 0;
    for (const name in outcome.files) resultBytes += outcome.files[name]!.size;
    const ms = Math.max(1, outcome.durationMs);
    addSample(batch.samples, node, { ms, bytes: this.bytesOf(module), resultBytes });
    if (now < batch.learnAt) return;
    batch.speeds.learn(batch.samples, now);
    batch.learnAt = now + LEARN_EVERY_MS_PER_NODE * batch.samples.size;
  }

  private readSizes(batch: Batch, item: ModuleRecord, now: number): void {
    const file = listedFile(item);
    if (file === undefined || file.files.share !== undefined) return;
    const { run } = item;
    const expansion = expansionOf(item);
    const done = (sizes?: Float64Array): void => {
      batch.heldUntil = 0;
      if (sizes?.length !== expansion.count || this.of(item) !== batch) return;
      batch.sizes = sizes;
      if (!keepsOrder(item))
        this.outliers.push(outliersOf(sizes).map((at) => run.modules[expansion.first + at]!));
    };
    const { count, size, cid } = file.files;
    if (count < expansion.count) {
      if (expansion.count <= GATHERED_FILES_MAX)
        done(Float64Array.from(itemsOf(run, expansion), averageFileBytes));
    } else if (count > 1 && size >= OUTLIER_BYTES_MIN) {
      const origin = file.producer === undefined ? this.sources.originOf(run) : undefined;
      batch.heldUntil = now + SIZES_WAIT_MS_MAX;
      this.sources.readSizes(cid, origin === undefined ? file.holders : [origin], done);
    }
  }
}

/** A user who limits how many items run at once may rely on their order. */
export function keepsOrder(item: ModuleRecord): boolean {
  const { spec, slotsMax } = item.run;
  return limitsOf(item).length > 0 || runPolicy(spec).parallelMax > 0 || slotsMax > 0;
}
