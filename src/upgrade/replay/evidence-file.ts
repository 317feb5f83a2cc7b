/**
 * Stores the evidence of `MissedEffects` before a snapshot replaces the entries that it came from.
 * It cannot be part of the snapshot, whose format is frozen at the levels that need it.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import type { CellId, Fence, LogIndex, RunNumber } from '../../core/lib/ids.ts';
import type { Disk, DiskDone } from '../../ports/disk.ts';
import type { DiskReader } from '../../runtime/storage/names.ts';
import { readSmall, writeSmall } from '../../runtime/storage/small-file.ts';

const FILE = 'missed-effects';

export interface RunEvidence {
  readonly run: RunNumber;
  readonly isMissed: boolean;
  readonly refused: readonly Fence[];
  /** The indexes of the modules that still await their condition. */
  readonly undecided: readonly number[];
}

export interface Evidence {
  readonly cell: CellId | '';
  readonly index: LogIndex;
  readonly runs: readonly RunEvidence[];
}

export function writeEvidence(disk: Disk, evidence: Evidence, done: DiskDone): void {
  if (evidence.runs.length === 0) done();
  else writeSmall(disk, FILE, evidence, true, done);
}

/**
 * Returns the evidence for the state of a snapshot. A file that is older than the snapshot is
 * obsolete. A newer one counts, because a crash can come between the two writes.
 */
export function readEvidence(disk: DiskReader, state: CellState): readonly RunEvidence[] {
  const stored = readSmall(disk, FILE) as Evidence | undefined;
  return stored?.cell === state.cellId && stored.index >= state.appliedIndex ? stored.runs : [];
}
