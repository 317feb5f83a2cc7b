import type { CellState } from '../../../core/cell/state/state.ts';
import { commaList } from '../../../core/text/list.ts';

const NAMED_MAX = 3;

/** Describes, for the cluster's health, the triggers that both sides of a partition wrote. */
export function triggerConflicts(state: CellState | undefined): string[] {
  const names: string[] = [];
  for (const [name, rows] of state?.tables.triggers.rows ?? [])
    if (rows.length > 1 || rows[0]!.versions.length > 1) names.push(name);
  if (names.length === 0) return [];
  const shown = commaList(names.sort(), NAMED_MAX);
  const subject = names.length === 1 ? `trigger ${shown} has` : `triggers ${shown} have`;
  return [`${subject} conflicting definitions (see \`skein trigger list\`)`];
}
