/** The live state of a sweep's items. It is newer than the fetched results. */
import type { RunProgressJson } from '../../../http/views/events.ts';
import { StatusIcon } from '../../ui/icon.tsx';
import type { Phase, RunModel } from '../run-model.ts';
import type { Row } from './sweep.ts';

export interface Items {
  readonly model: RunModel;
  /** The progress of the running modules, by name. */
  readonly reports: ReadonlyMap<string, RunProgressJson['modules'][number]>;
}

const statuses = {
  waiting: ['pending', 'Pending'],
  ready: ['queued', 'Queued'],
  claimed: ['running', 'Running'],
  running: ['running', 'Running'],
  succeeded: ['succeeded', 'Succeeded'],
  cached: ['succeeded', 'Cached'],
  failed: ['failed', 'Failed'],
  skipped: ['skipped', 'Skipped'],
  cancelled: ['cancelled', 'Cancelled'],
} as const satisfies Record<Phase, readonly [string, string]>;

export interface ItemStatus {
  readonly status: (typeof statuses)[Phase][0];
  readonly word: string;
  /** The progress that a running item has reported. */
  readonly percent: number | undefined;
  readonly message: string;
}

export function statusOf({ model, reports }: Items, row: Row): ItemStatus {
  const [status, word] = statuses[model.phases[model.positionOf(row.name) ?? -1] ?? row.phase];
  const { fraction = null, message = '' } =
    (status === 'running' ? reports.get(row.name) : undefined) ?? {};
  return {
    status,
    word,
    percent: fraction === null ? undefined : Math.round(100 * fraction),
    message,
  };
}

export function ItemIcon({ row, items }: { row: Row; items: Items }) {
  return <StatusIcon state={statusOf(items, row).status} />;
}
