/**
 * What a node does when its work lacks disk space. It evicts old blobs, tells the leader which runs
 * fill its disk, and drops the files that streaming runs have delivered.
 */
import type { Shortage, StreamNews } from '../../protocol/messages.ts';
import { NodeContext } from '../context.ts';
import { attempt, run, wait, type Flow } from '../flow.ts';
import { isSpentFile, type BlobUsage } from './eviction.ts';
import { Housekeeper } from './housekeeper.ts';
import type { SweepReport } from './sweeper.ts';
import {
  CROWDING_RUNS_MAX,
  CROWDING_SHARE,
  SHORTAGE_RECHECK_MS,
  SHORTAGE_SETTLE_MS,
  SPENT_SWEEP_REST_FACTOR,
} from './limits.ts';
import { runsOf } from './owners.ts';

export interface SpaceShortageInit {
  readonly context: NodeContext;
  readonly housekeeper: Housekeeper;
  /** Called when the leader should get a new report soon. */
  readonly changed: () => void;
  /** Called when space has been freed, so that the node can take work again. */
  readonly freed: () => void;
  /** Returns the sizes of the average item of a run, if its last item has found no space here. */
  readonly stuckItem?: (
    runId: string,
  ) => { readonly copiedBytes: number; readonly resultBytes: number } | undefined;
  /** Called whenever delivered files have been dropped. */
  readonly dropped?: () => void;
}

/** An execution that was requeued for lack of space. */
export interface SpaceFailure {
  /** Whether its own files filled the disk. Otherwise the store has refused an input or an output. */
  readonly hasFilledDisk: boolean;
  /** Set for a publisher that could not fetch its inputs, which are all results of its run. */
  readonly unfetched: { readonly runId: string; readonly bytes: number } | undefined;
  /** How long the node counts as short of space. */
  readonly forMs: number;
}

export class SpaceShortage {
  readonly #init: SpaceShortageInit;
  /** The monotonic time until which the node counts as short of space. */
  #until = -Infinity;
  #crowdedBy: readonly string[] = [];
  /** The size of each of those runs' files on this node. */
  #bytesByRun: ReadonlyMap<string, number> = new Map();
  #checkedAt = -Infinity;
  /** The last `revision` that the leader has sent, and the last that a sweep has followed. */
  #revision = 0;
  #sweptRevision = 0;
  #isSweeping = false;
  #hasWaitingRound = false;

  constructor(init: SpaceShortageInit) {
    this.#init = init;
  }

  /** Whether the node lacks space, and a publisher's round that would free some waits for a slot. */
  get takesRounds(): boolean {
    return this.#hasWaitingRound && this.#init.context.now() < this.#until;
  }

  /** Returns the field for a keepalive, or undefined if the node has enough space. */
  report(): Shortage | undefined {
    if (this.#init.context.now() >= this.#until) return undefined;
    const filledBy = this.#crowdedBy.filter((runId) => this.#isFilledBy(runId));
    return { crowdedBy: this.#crowdedBy, ...(filledBy.length > 0 && { filledBy }) };
  }

  /** Whether a run's items find no space here, and would find none if all other blobs were gone. */
  #isFilledBy(runId: string): boolean {
    const item = this.#init.stuckItem?.(runId);
    if (item === undefined) return false;
    const { recentCapacity, accounts } = this.#init.housekeeper;
    // The quota does not apply to working copies.
    const copiedBytes = recentCapacity < accounts.quotaBytes ? item.copiedBytes : 0;
    return (this.#bytesByRun.get(runId) ?? 0) + item.resultBytes + copiedBytes > recentCapacity;
  }

  /** Call this if a result did not fit, or the next one is not expected to. */
  resultsLackSpace(): void {
    const { context } = this.#init;
    if (context.now() < this.#until) return;
    this.executionFailed({
      hasFilledDisk: false,
      unfetched: undefined,
      forMs: SHORTAGE_RECHECK_MS,
    });
  }

  executionFailed(failure: SpaceFailure): void {
    const { context } = this.#init;
    if (context.now() >= this.#until) this.#crowdedBy = [];
    this.#until = Math.max(this.#until, context.now() + failure.forMs);
    context.after(SHORTAGE_SETTLE_MS, () => run(this.#afterFailure(failure)));
  }

  /** Call this at every check that finds the disk too full to take work. */
  diskIsLow(): void {
    const now = this.#init.context.now();
    if (now >= this.#until) this.#crowdedBy = [];
    this.#until = Math.max(this.#until, now + SHORTAGE_RECHECK_MS);
    if (now - this.#checkedAt < SHORTAGE_RECHECK_MS) return;
    this.#checkedAt = now;
    // An execution that is about to fail may be what fills the disk, and eviction may help it.
    this.#init.context.after(SHORTAGE_RECHECK_MS / 2, () => {
      if (this.#until - this.#init.context.now() > 0.75 * SHORTAGE_RECHECK_MS)
        run(this.#findRuns());
    });
  }

  /** Takes the leader's news about streaming runs from a keepalive reply. */
  answered(streams: StreamNews | undefined): void {
    const tookRounds = this.takesRounds;
    this.#hasWaitingRound = streams?.hasWaitingRound === true;
    if (this.takesRounds !== tookRounds) this.#init.context.defer(this.#init.changed);
    this.#revision = streams?.revision ?? this.#revision;
    if (!this.#isSweeping && this.#revision !== this.#sweptRevision) run(this.#dropSpent());
  }

  *#afterFailure({ hasFilledDisk, unfetched }: SpaceFailure): Flow {
    if (hasFilledDisk && (yield* this.#init.housekeeper.evictForExecution()))
      return this.#relieved();
    const isLarge =
      (unfetched?.bytes ?? 0) >= CROWDING_SHARE * this.#init.housekeeper.recentCapacity;
    yield* this.#findRuns(isLarge ? unfetched?.runId : undefined);
  }

  *#findRuns(also?: string): Flow {
    const { housekeeper, changed } = this.#init;
    const usages = yield* housekeeper.sweeper.usagesWithOwners();
    const runs = usages instanceof Error ? [] : crowdingRuns(usages, housekeeper.recentCapacity);
    this.#bytesByRun = usages instanceof Error ? new Map() : liveBytesByRun(usages);
    this.#crowdedBy = [...new Set([also ?? [], runs].flat())].slice(0, CROWDING_RUNS_MAX);
    changed();
  }

  /** Ends the shortage if its runs were abandoned, because new work can evict their files. */
  *#checkAbandoned(): Flow {
    const { housekeeper } = this.#init;
    const crowdedBy = this.#crowdedBy;
    const usages = yield* housekeeper.sweeper.usagesWithOwners();
    if (usages instanceof Error) return;
    const isAbandoned = (usage: BlobUsage): boolean => {
      const owner = usage.need?.owner;
      return (
        isSpentFile(usage) &&
        owner?.reason !== 'unfinished-run' &&
        crowdedBy.includes(owner?.runId ?? '')
      );
    };
    if (!usages.some(isAbandoned)) return;
    housekeeper.tidy();
    this.#relieved();
  }

  *#dropSpent(): Flow {
    const { context, housekeeper } = this.#init;
    this.#isSweeping = true;
    const [revision, startedAt] = [this.#revision, context.now()];
    const report = yield* attempt<SweepReport | undefined>((done) =>
      housekeeper.sweeper.sweep({ dryRun: false, bytes: 0 }, done),
    );
    if (!(report instanceof Error)) {
      this.#sweptRevision = revision;
      if (report!.bytes > 0) this.#init.dropped?.();
      const isShort = context.now() < this.#until;
      if (isShort && report!.bytes > 0) this.#relieved();
      else if (isShort && this.#crowdedBy.length > 0) yield* this.#checkAbandoned();
    }
    const restMs = SPENT_SWEEP_REST_FACTOR * (context.now() - startedAt);
    yield* wait((done) => void context.after(Math.min(restMs, SHORTAGE_RECHECK_MS), done));
    this.#isSweeping = false;
  }

  #relieved(): void {
    this.#until = -Infinity;
    this.#init.freed();
  }
}

/**
 * Returns the IDs of the unfinished runs whose files fill a node, largest first. If they are small
 * beside the space that it has had, something else is the cause, and may soon be gone.
 */
export function crowdingRuns(usages: readonly BlobUsage[], capacity: number): string[] {
  const bytesByRun = new Map<string, number>();
  let total = 0;
  for (const { blob, need } of usages) {
    if (need?.owner?.reason !== 'unfinished-run' || !need.live) continue;
    for (const runId of runsOf(need.owner))
      bytesByRun.set(runId, (bytesByRun.get(runId) ?? 0) + blob.size);
    total += blob.size;
  }
  if (total < CROWDING_SHARE * capacity) return [];
  const runs = [...bytesByRun].sort(([, a], [, b]) => b - a);
  return runs.filter(([, bytes]) => 2 * bytes >= runs[0]![1]).map(([runId]) => runId);
}

/** Credits each blob to one unfinished run, so a run's size is a lower bound. */
function liveBytesByRun(usages: readonly BlobUsage[]): Map<string, number> {
  const bytes = new Map<string, number>();
  for (const { blob, need } of usages)
    if (need?.owner?.reason === 'unfinished-run' && need.live)
      bytes.set(need.owner.runId, (bytes.get(need.owner.runId) ?? 0) + blob.size);
  return bytes;
}
