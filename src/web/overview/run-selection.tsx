/** The checkboxes with which a user selects runs on one page of a list. */
import { useSignal } from '@preact/signals';
import { bulkActionOf, shownState } from '../../core/text/run-states.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { can } from '../api/viewer.ts';

export interface Selection {
  /** The selected runs. A run that has left the page is not among them. */
  readonly runs: readonly RunSummaryJson[];
  /** The runs of the page that can be cancelled or rerun. */
  readonly selectable: readonly RunSummaryJson[];
  readonly set: (runs: readonly RunSummaryJson[]) => void;
  readonly clear: () => void;
}

/** @param key Identifies the filters and the page. A change clears the selection. */
export function useSelection(listed: readonly RunSummaryJson[], key: string): Selection {
  const chosen = useSignal({ key, ids: new Set<string>() });
  const selectable = listed.filter((run) => can('runner') && bulkActionOf[shownState(run)]);
  const set = (runs: readonly RunSummaryJson[]): void => {
    chosen.value = { key, ids: new Set(runs.map(idOf)) };
  };
  if (chosen.peek().key !== key) set([]);
  const runs = selectable.filter((run) => chosen.value.ids.has(idOf(run)));
  return { runs, selectable, set, clear: () => set([]) };
}

/** A run is no longer selected once its state has changed, as when a job starts. */
function idOf(run: RunSummaryJson): string {
  return `${run.runId} ${shownState(run)}`;
}

export function SelectAll({ selection: { runs, selectable, set } }: { selection: Selection }) {
  const isAll = runs.length > 0 && runs.length === selectable.length;
  return (
    <input
      type="checkbox"
      aria-label="Select the runs on this page"
      disabled={selectable.length === 0}
      checked={isAll}
      indeterminate={runs.length > 0 && !isAll}
      onChange={() => set(isAll ? [] : selectable)}
    />
  );
}

export function SelectRun({ run, selection }: { run: RunSummaryJson; selection: Selection }) {
  const { runs, selectable, set } = selection;
  if (!selectable.includes(run)) return null;
  const isSelected = runs.includes(run);
  return (
    <input
      type="checkbox"
      aria-label={`Select run ${run.shortId}`}
      checked={isSelected}
      onChange={() => set(isSelected ? runs.filter((one) => one !== run) : [...runs, run])}
    />
  );
}
