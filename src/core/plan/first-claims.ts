/**
 * Tracks the claims of runs whose Submit is proposed but not yet applied. Each claim reserves
 * capacity until it is applied or abandoned.
 */
import { newRun } from '../cell/state/run-record.ts';
import { specProblem } from '../cell/spec/run-spec.ts';
import type { CellState, RunRecord } from '../cell/state/state.ts';
import { setStarter } from '../cell/state/users/user.ts';
import type { ClaimItem, Command } from '../cell/spec/types.ts';
import { type LogIndex, type RunNumber } from '../lib/ids.ts';
import type { Holding, Unapplied } from './unapplied.ts';
import { numberOfEntry } from '../cell/state/lineage/run-numbers.ts';

/**
 * A run with more modules than this gets no claims until its Submit is applied. Claiming early
 * would gain little, because the first claims are a small part of such a run.
 */
const FORESEEN_MODULES_MAX = 64;

/**
 * Builds the run that the Submit at `index` will create.
 * @returns undefined if the Submit may create no run, or the run is too large or may have to wait for
 * its concurrency group.
 */
export function predictedRun(
  state: CellState,
  { spec, requestKey, now, by, shift }: Extract<Command, { type: 'submit' }>,
  index: LogIndex,
): RunRecord | undefined {
  if (
    state.cellId === '' ||
    spec.modules.length > FORESEEN_MODULES_MAX ||
    spec.concurrency !== undefined ||
    spec.unique !== undefined ||
    state.requests.has(requestKey) ||
    specProblem(spec) !== undefined
  )
    return undefined;
  const number = numberOfEntry(state, index, { shift });
  const run = newRun({ cell: state.cellId, number }, number, spec, requestKey, now, index);
  if (by !== undefined) setStarter(run, by, '');
  return run;
}

export interface FirstClaim {
  readonly item: ClaimItem;
  readonly holding: Holding;
}

export class FirstClaims {
  private readonly unapplied: Unapplied;
  /** The pending claims, keyed by the number that their run will get when its Submit is applied. */
  private readonly runs = new Map<RunNumber, readonly FirstClaim[]>();

  constructor(unapplied: Unapplied) {
    this.unapplied = unapplied;
  }

  /** Records the first claims of a run. The caller must already have reserved their capacity. */
  add(run: RunNumber, claims: readonly FirstClaim[]): void {
    if (claims.length > 0) this.runs.set(run, [...(this.runs.get(run) ?? []), ...claims]);
  }

  /** Releases the reservations of the matching claims, once they have been applied or abandoned. */
  end(run: RunNumber, which: (item: ClaimItem) => boolean): void {
    const list = this.runs.get(run);
    if (list === undefined) return;
    const left = list.filter(({ item }) => !which(item));
    for (const { item, holding } of list) if (which(item)) this.unapplied.unclaim(holding);
    if (left.length === 0) this.runs.delete(run);
    else this.runs.set(run, left);
  }

  clear(): void {
    this.runs.clear();
  }
}
