/** The state of a log below `FROZEN_LEVEL`, which the frozen reducer keeps. See ../DESIGN.md. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { Config, Entry } from '../../core/raft/types.ts';
import type { NodeRuntimeInit } from '../../runtime/init.ts';
import { restoreSnapshot } from '../../runtime/member/snapshot-image.ts';
import type { DiskReader } from '../../runtime/storage/names.ts';
import type { Evidence } from './evidence-file.ts';
import { frozenReducer, withOwnErrors, type FrozenCell, type Sections } from './frozen-reducer.ts';
import { MissedEffects } from './missed-effects.ts';
import { isOldLevel } from './old-data.ts';

type Mutants = NodeRuntimeInit['mutants'];

/** What today's reducer continues with after the last old entry. */
export interface ChangedOver {
  readonly state: CellState;
  readonly missedEffects: MissedEffects;
}

export interface OldSnapshot {
  /** Undefined for a log that has no snapshot. */
  readonly sections: Sections | undefined;
  readonly level: number;
}

/** The generators of this class throw SkeinError LOG_DAMAGED if they cannot read the data. */
export class OldLog {
  readonly #disk: DiskReader;
  /** The snapshot is restored when it is first needed, because that can take many turns. */
  #base: OldSnapshot | { readonly cell: FrozenCell };

  /** @param disk The directory of the log, which may have evidence of missed effects. */
  constructor(snapshot: OldSnapshot, disk: DiskReader) {
    this.#base = snapshot;
    this.#disk = disk;
  }

  get level(): number {
    return 'cell' in this.#base ? this.#base.cell.level() : this.#base.level;
  }

  /** Whether the last entry has raised the level so far that today's reducer must continue. */
  get hasEnded(): boolean {
    return !isOldLevel(this.level);
  }

  /** See `FrozenCell.apply`. */
  *apply(entry: Entry, config: Config | undefined, slice: Slice): Generator<undefined, void> {
    const cell = yield* this.#cell(slice);
    yield* withOwnErrors(cell.apply(entry, config, slice));
  }

  /** Encodes the state at its own level. Only this form may be stored or sent as a snapshot. */
  *encode(slice: Slice): Generator<undefined, Sections> {
    return yield* (yield* this.#cell(slice)).encode(slice);
  }

  /** Returns the state as today's code reads it, raised to `FROZEN_LEVEL` if it is lower. */
  *copy(mutants: Mutants, slice: Slice): Generator<undefined, CellState> {
    return (yield* restoreSnapshot(yield* this.encode(slice), mutants, slice)).state;
  }

  *changeOver(mutants: Mutants, slice: Slice): Generator<undefined, ChangedOver> {
    const missedEffects = new MissedEffects((yield* this.#cell(slice)).runsToPause());
    return { state: yield* this.copy(mutants, slice), missedEffects };
  }

  *evidence(slice: Slice): Generator<undefined, Evidence> {
    return (yield* this.#cell(slice)).evidence();
  }

  *#cell(slice: Slice): Generator<undefined, FrozenCell> {
    if ('cell' in this.#base) return this.#base.cell;
    const cell = yield* withOwnErrors(frozenReducer().open(this.#base.sections, this.#disk, slice));
    this.#base = { cell };
    return cell;
  }
}
