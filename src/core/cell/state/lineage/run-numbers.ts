/** Converts between log indexes and run numbers. See ../../batches/DESIGN.md. */
import type { CellId, LogIndex, RunNumber } from '../../../lib/ids.ts';
import type { CellState } from '../state.ts';
import type { ShiftMark } from './lineage-state.ts';

/** Beyond this number of marks, every second one of the older half is dropped. */
export const SHIFT_MARKS_MAX = 512;

/** No log can lose more jobs than this, so a command that leaps further states no valid shift. */
const SHIFT_LEAP_MAX = 2 ** 26;

type Numbered = Pick<CellState, 'appliedIndex' | 'lineage'>;

export function shiftOf({ lineage }: Pick<CellState, 'lineage'>): number {
  return lineage.shifts.at(-1)?.shift ?? 0;
}

/** Returns the highest number that a run can have. While an entry is applied, a new run gets it. */
export function lastNumber(state: Numbered): RunNumber {
  return state.appliedIndex + shiftOf(state);
}

/** Returns the number of the run that an entry will create, before that entry is applied. */
export function numberOfEntry(
  state: Numbered,
  index: LogIndex,
  { shift = 0 }: { readonly shift?: number | undefined },
): RunNumber {
  return index + (isRaise(state, shift) ? shift : shiftOf(state));
}

function isRaise(state: Numbered, shift: number): boolean {
  const leap = shift - shiftOf(state);
  return leap > 0 && leap <= SHIFT_LEAP_MAX;
}

/** Raises the shift for the entry that is being applied. A lower value changes nothing. */
export function raiseShift(state: CellState, shift: number): void {
  if (!isRaise(state, shift)) return;
  const { shifts } = state.lineage;
  if (shifts.at(-1)?.index === state.appliedIndex) shifts.pop();
  if (shifts.push({ index: state.appliedIndex, shift }) <= SHIFT_MARKS_MAX) return;
  const older = shifts.splice(0, SHIFT_MARKS_MAX / 2);
  shifts.unshift(...older.filter((_, position) => position % 2 === 1));
}

/** Returns the last number that the entries up to `index` have used, or a lower one. */
export function lastNumberAt(shifts: readonly ShiftMark[], index: LogIndex): RunNumber {
  return index + (shifts.findLast((mark) => mark.index <= index)?.shift ?? 0);
}

/** Does the same for the log of any cell. The marks say nothing about that of a merge source. */
export function lastNumberIn(state: CellState, cell: CellId, index: LogIndex): RunNumber {
  const isOwn = cell === state.cellId || state.lineage.former.some(({ id }) => id === cell);
  return lastNumberAt(isOwn ? state.lineage.shifts : [], index);
}

/** Returns the first number that no entry before `index` has used, or a higher one. */
export function firstNumberAt(state: Numbered, index: LogIndex): RunNumber {
  const next = state.lineage.shifts.find((mark) => mark.index >= index - 1);
  return index + (next?.shift ?? shiftOf(state));
}

/** Returns the index of the entry that has used a number, or a lower one. */
export function entryOfNumber(state: Numbered, number: RunNumber): LogIndex {
  const { shifts } = state.lineage;
  const position = shifts.findLastIndex(({ index, shift }) => index + shift < number);
  const { shift } = shifts[position + 1] ?? shifts[position] ?? { shift: 0 };
  return Math.max(number - shift, (shifts[position]?.index ?? -1) + 1);
}
