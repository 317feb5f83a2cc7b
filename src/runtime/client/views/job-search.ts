/** Finds the newest stored jobs of some lanes, and skips the blocks of the backlog that have none. */
import type { Backlog } from '../../../core/cell/state/backlog/backlog.ts';
import type { Lane, StoredJob } from '../../../core/cell/state/backlog/lane.ts';
import { versionOf, type Block } from '../../../core/lib/collections/sorted-blocks.ts';

export interface JobSearch {
  readonly lanes: ReadonlySet<Lane>;
  /** The earliest and the latest time of acceptance, in whole ms. */
  readonly period?: readonly [from: number, to: number];
  readonly numberMax?: number;
  readonly countMax: number;
}

/** A merge can import old jobs under new numbers, so the blocks are not sorted by time. */
interface Summary {
  readonly lanes: readonly Lane[];
  readonly earliest: number;
  readonly latest: number;
}

/** By the version of a block. */
const summaries = new WeakMap<object, Summary>();

/** Returns the matching jobs with the highest numbers, highest first. */
export function newestJobs(backlog: Backlog, search: JobSearch): StoredJob[] {
  const { lanes, period: [from, to] = [-Infinity, Infinity], numberMax = Infinity } = search;
  const found: StoredJob[] = [];
  for (const block of backlog.jobs.blocks.toReversed()) {
    if (block.items[0]!.number > numberMax) continue;
    const summary = summaryOf(block);
    if (summary.latest < from || summary.earliest > to) continue;
    if (!summary.lanes.some((lane) => lanes.has(lane))) continue;
    for (const job of block.items.toReversed()) {
      const at = Math.floor(job.at);
      if (job.number > numberMax || at < from || at > to || !lanes.has(job.lane)) continue;
      if (found.push(job) === search.countMax) return found;
    }
  }
  return found;
}

function summaryOf(block: Block<StoredJob>): Summary {
  const version = versionOf(block);
  let summary = summaries.get(version);
  if (summary === undefined) {
    const times = block.items.map(({ at }) => Math.floor(at));
    const lanes = [...new Set(block.items.map(({ lane }) => lane))];
    summary = { lanes, earliest: Math.min(...times), latest: Math.max(...times) };
    summaries.set(version, summary);
  }
  return summary;
}
