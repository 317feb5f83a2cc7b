/**
 * Removes the blobs that have expired, and evicts others on request. Only the cell's state shows
 * which blobs are needed, so nothing is removed while the leader is unreachable.
 */
import { mutant } from '../../core/lib/mutants.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { sizeText } from '../../core/text/size.ts';
import type { BlobStore, StoredPart } from '../../ports/blobs.ts';
import { all, attempt, errorFirst, run, wait, type Flow } from '../flow.ts';
import { EXPIRY_RECHECK_MS, PART_KEPT_MS } from './limits.ts';
import { recentMsOf } from './quota.ts';
import { blobUsages, type BlobUsageInit } from './blob-usage.ts';
import {
  expiresAt,
  isPinned,
  isSpentFile,
  selectEvictions,
  type BlobUsage,
  type Eviction,
  type RetentionTimes,
} from './eviction.ts';
import { formatCount } from '../../core/text/count.ts';

export interface Sweep {
  /** Whether to only report what would be removed. */
  readonly dryRun: boolean;
  /** The number of bytes to free, by evicting unexpired blobs if necessary. */
  readonly bytes: number;
  /** Whether to evict what can be, even if that is less than `bytes`. */
  readonly isPartial?: boolean;
}

export interface SweepReport {
  readonly removed: readonly Eviction[];
  /** The total size of the removed blobs and partial downloads. */
  readonly bytes: number;
  /** The number of abandoned partial downloads that were removed. */
  readonly parts: number;
  /** Whether the requested number of bytes was freed. */
  readonly enough: boolean;
}

/**
 * The retention status of a blob. `pinned`: a user pinned it. `live`: an unfinished or kept run
 * refers to it. `kept`: it has not expired. `expired`: the next sweep will remove it.
 */
export type RetentionStatus = 'pinned' | 'live' | 'kept' | 'expired';

export type SweepDone = (error: Error | undefined, report?: SweepReport) => void;

export interface SweeperInit extends BlobUsageInit {
  readonly store: BlobStore;
  readonly retentionMs: number;
}

export interface SweeperHooks {
  /** Returns how many bytes an eviction frees beyond those that were requested. */
  slack(): number;
  /** Called after each real sweep, with the bytes that it has freed. */
  swept(bytes: number): void;
}

export class Sweeper {
  readonly #init: SweeperInit;
  readonly #hooks: SweeperHooks;
  /** Sweeps waiting for the current one to finish. */
  readonly #queue: (() => void)[] = [];
  #sweeping = false;
  /** The earliest wall time at which a blob can expire, in milliseconds. */
  #expiryAt = 0;

  constructor(init: SweeperInit, hooks: SweeperHooks) {
    this.#init = init;
    this.#hooks = hooks;
  }

  get times(): RetentionTimes {
    const { context, retentionMs } = this.#init;
    return { retentionMs, recentMs: recentMsOf(context) };
  }

  /** Whether a blob may have expired since the last sweep. */
  get isDue(): boolean {
    const { context, blobs } = this.#init;
    const { retentionMs, recentMs } = this.times;
    const [oldest] = blobs.list();
    const now = context.ports.clock.wall();
    return (
      oldest !== undefined &&
      oldest.usedAt + Math.max(retentionMs, recentMs) <= now &&
      this.#expiryAt <= now
    );
  }

  /** Discards the cached expiry time after a wall clock change. */
  clockSet(): void {
    this.#expiryAt = 0;
  }

  sweep(sweep: Sweep, done: SweepDone): void {
    run(
      this.alone(() => this.remove(sweep)),
      { done: errorFirst(done) },
    );
  }

  /** Reports whether each local blob is needed or pinned. */
  usages(done: (error: Error | undefined, standings?: readonly BlobUsage[]) => void): void {
    run(blobUsages(this.#init), { done: errorFirst(done) });
  }

  /** Like `usages`, but also names the owners. */
  usagesWithOwners(): Flow<readonly BlobUsage[] | Error> {
    return this.alone(() => blobUsages(this.#init, 'blobOwners'));
  }

  /** Returns the retention status of a blob as shown to users. */
  retentionStatusOf(standing: BlobUsage): RetentionStatus {
    if (standing.blob.pinned) return 'pinned';
    if (isPinned(standing)) return 'live';
    return expiresAt(standing, this.times) > this.#init.context.ports.clock.wall()
      ? 'kept'
      : 'expired';
  }

  /** Runs sweeps one at a time, so that each sees the result of the previous one. */
  *alone<T>(sweep: () => Flow<T>): Flow<T> {
    if (this.#sweeping) yield* wait((done) => this.#queue.push(done));
    this.#sweeping = true;
    const result = yield* sweep();
    const next = this.#queue.shift();
    this.#sweeping = next !== undefined;
    if (next !== undefined) this.#init.context.defer(next);
    return result;
  }

  /** Removes the expired blobs, and evicts more as requested. Call it through `alone`. */
  *remove({ dryRun, bytes, isPartial = false }: Sweep): Flow<SweepReport | Error> {
    const { context, blobs } = this.#init;
    const { pinned } = blobs;
    const parts = yield* this.dropParts(dryRun);
    context.init.probe?.sweeping?.(context.self);
    const standings = yield* blobUsages(this.#init);
    if (standings instanceof Error) return standings;
    const chosen = this.#choose(standings, bytes, parts.bytes, isPartial);
    const report = (removed: readonly Eviction[]): SweepReport => {
      const freed = removed.reduce((sum, { blob }) => sum + blob.size, parts.bytes);
      return { removed, bytes: freed, parts: parts.count, enough: freed >= bytes };
    };
    if (dryRun) return report(chosen);
    this.#expiryAt = this.#nextExpiry(standings);
    const done = report(yield* this.#removeChosen(chosen, pinned));
    this.#hooks.swept(done.bytes);
    // A streaming run would otherwise fill the log with a line for every item.
    const spent = new Set(standings.filter(isSpentFile).map(({ blob }) => blob));
    if (done.removed.length > 0 || done.parts > 0)
      context.note(
        done.parts === 0 &&
          done.removed.every(({ blob, why }) => why === 'expired' && spent.has(blob))
          ? 'debug'
          : 'info',
        'blobs-removed',
        `removed ${done.removed.length} unused blobs and ${done.parts} partial downloads, freeing ${sizeText(done.bytes)}`,
      );
    this.#warnOfLogs(done.removed, standings);
    return done;
  }

  #warnOfLogs(removed: readonly Eviction[], standings: readonly BlobUsage[]): void {
    const lasting = new Set(
      standings.filter(({ need }) => need?.lasting && !need.tree).map(({ blob }) => blob),
    );
    const count = removed.filter(({ blob }) => lasting.has(blob)).length;
    if (count > 0)
      this.#init.context.note(
        'warn',
        'retained-logs-evicted',
        `evicted ${formatCount(count, 'log')} of retained runs, because nothing else could free enough space; free disk space or raise --blob-quota`,
      );
  }

  /**
   * Selects the blobs to remove.
   * @param freed The part of `bytes` that has already been freed.
   */
  #choose(
    standings: readonly BlobUsage[],
    bytes: number,
    freed: number,
    isPartial: boolean,
  ): readonly Eviction[] {
    const { context } = this.#init;
    const judged = mutant(context.init, 'needs-ignored')
      ? standings.map((standing) => ({ ...standing, need: undefined }))
      : standings;
    return selectEvictions(judged, {
      now: context.ports.clock.wall(),
      ...this.times,
      bytes: Math.max(0, bytes - freed),
      slack: bytes > 0 && !isPartial ? this.#hooks.slack() : 0,
      isPartial,
    });
  }

  /**
   * Removes the selected blobs, except those used since the selection. Stops if any blob is pinned
   * in the meantime, because the selection may then be wrong.
   * @param pinned The pin counter at the time of the selection.
   */
  *#removeChosen(chosen: readonly Eviction[], pinned: number): Flow<readonly Eviction[]> {
    const { blobs, context } = this.#init;
    const removed: Eviction[] = [];
    for (const victim of chosen) {
      if (blobs.pinned !== pinned) break;
      const { cid, usedAt } = victim.blob;
      // The blob was used after it was selected, so leave it for the next sweep to evaluate.
      if (blobs.get(cid)?.usedAt !== usedAt) {
        yield* wait((done) => context.defer(done));
        continue;
      }
      const error = yield* wait<Error | undefined>((done) =>
        blobs.remove(cid, done, victim.why === 'expired'),
      );
      if (error === undefined) removed.push(victim);
      else
        context.note('warn', 'blob-not-removed', `${cid} could not be removed: ${error.message}`, {
          cid,
        });
    }
    return removed;
  }

  /** Returns when the next blob expires. Blobs that arrive later cannot expire sooner. */
  #nextExpiry(standings: readonly BlobUsage[]): number {
    const { context, retentionMs } = this.#init;
    const now = context.ports.clock.wall();
    let next = now + Math.min(retentionMs, EXPIRY_RECHECK_MS);
    for (const standing of standings) {
      const at = expiresAt(standing, this.times);
      if (at > now && !isPinned(standing)) next = Math.min(next, at);
    }
    return next;
  }

  /**
   * Removes abandoned partial downloads, and returns their number and total size.
   * @param which Whether to remove only those that are too old to be resumed.
   */
  *dropParts(
    dryRun: boolean,
    which: 'old' | 'all' = 'old',
  ): Flow<{ readonly count: number; readonly bytes: number }> {
    const { context, store, blobs } = this.#init;
    const parts = yield* attempt<readonly StoredPart[]>((done) => store.parts(done));
    const now = context.ports.clock.wall();
    // A node that has stopped wants nothing, but resumes its downloads at the next start.
    const chosen = (parts instanceof Error || context.stopped ? [] : parts).filter(
      ({ cid, usedAt }) =>
        !blobs.isWanted(cid) && (which === 'all' || usedAt + PART_KEPT_MS <= now),
    );
    const errors = dryRun
      ? []
      : yield* all(chosen.map(({ cid }) => attempt((done) => store.dropPart(cid, done))));
    const dropped = chosen.filter((_, at) => errors[at] === undefined);
    return { count: dropped.length, bytes: totalSize(dropped) };
  }
}
