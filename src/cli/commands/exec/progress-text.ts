/** Words the progress of a batch, and its summary. */
import { grouped, groupedCount } from '../../../core/text/count.ts';
import { shortDuration, wholeDuration } from '../../../core/text/duration.ts';
import { commaList } from '../../../core/text/list.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { widthOf } from '../../../terminal/layout-libraries.ts';
import { fitColumns } from '../../../terminal/output.ts';
import { oneLine } from '../../output/format.ts';

const ITEM_COLUMNS_MIN = 12;
const NODES_SHOWN_MAX = 12;

export interface ActiveItem {
  readonly kind: 'running' | 'fetching' | 'preparing' | 'copying';
  readonly item: string;
  readonly node: string;
  readonly forMs: number;
}

/** What the batch is waiting for. */
export type Activity =
  | ActiveItem
  | { readonly kind: 'uploading'; readonly files: number; readonly sentBytes: number }
  | { readonly kind: 'downloading'; readonly items: number }
  | { readonly kind: 'queued' };

export interface Progress {
  readonly total: number;
  /** The items that have ended, including the failed ones. */
  readonly done: number;
  readonly failed: number;
  readonly leftMs: number | undefined;
  readonly activity: Activity;
}

const ITEM_WORDS: Record<ActiveItem['kind'], readonly [verb: string, preposition: string]> = {
  running: ['running', 'on'],
  fetching: ['sending', 'to'],
  copying: ['copying results of', 'from'],
  preparing: ['preparing', 'on'],
};

/** Returns a line such as `5/6 done, 20s left; running long.wav on tower (25s)`. */
export function progressText(
  { total, done, failed, leftMs, activity }: Progress,
  columns: number,
): string {
  const parts = [`${grouped(done)}/${grouped(total)} done`];
  if (failed > 0) parts.push(`${grouped(failed)} failed`);
  if (leftMs !== undefined) parts.push(`${wholeDuration(Math.max(1000, leftMs))} left`);
  const counts = `${parts.join(', ')}; `;
  return counts + activityText(activity, columns - counts.length);
}

function activityText(activity: Activity, columns: number): string {
  switch (activity.kind) {
    case 'uploading':
      return `uploading ${groupedCount(activity.files, 'file')} (${shortSize(activity.sentBytes)} sent)`;
    case 'downloading':
      return `downloading the results of ${groupedCount(activity.items, 'item')}`;
    case 'queued':
      return 'waiting for a node';
    default: {
      const [verb, preposition] = ITEM_WORDS[activity.kind];
      const end = ` ${preposition} ${oneLine(activity.node)} (${wholeDuration(activity.forMs)})`;
      const free = Math.max(ITEM_COLUMNS_MIN, columns - widthOf(`${verb} ${end}`));
      return `${verb} ${shortItem(oneLine(activity.item), free)}${end}`;
    }
  }
}

/** Drops the directories first, because the file's name tells the items apart. */
function shortItem(item: string, columns: number): string {
  if (widthOf(item) <= columns) return item;
  const name = item.replace(/^.*\/(?=.)/, '…/');
  return widthOf(name) <= columns ? name : `${fitColumns(name, columns - 1)}…`;
}

/** Returns a line such as `30 items in 1m12s: 20 on tower, 10 on desk`. */
export function summaryText(
  items: readonly Pick<ModuleJson, 'node' | 'phase'>[],
  elapsedMs: number,
): string {
  const ran = items.filter(
    ({ node, phase }) => node !== '' && (phase === 'succeeded' || phase === 'failed'),
  );
  const shares = [...Map.groupBy(ran, ({ node }) => node)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([node, own]) => `${grouped(own.length)} on ${node}`);
  const total = `${groupedCount(ran.length, 'item')} in ${shortDuration(elapsedMs)}`;
  return shares.length === 0 ? total : `${total}: ${commaList(shares, NODES_SHOWN_MAX)}`;
}
