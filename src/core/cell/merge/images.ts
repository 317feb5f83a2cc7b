/** Merges the image pins of a run that two cells have. See src/core/cell/merge/DESIGN.md. */
import { addUsers, imagesUsedBy, pinOf } from '../images/pins.ts';
import { failIfMixed } from '../rules/results.ts';
import type { CellEvent } from '../spec/types.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';

/**
 * Adds the pins of `other` to `own`, which fails if it then has results from two images of one name.
 * Call this before importing the results.
 */
export function mergePins(
  state: CellState,
  own: RunRecord,
  other: RunRecord,
  events: CellEvent[],
): void {
  // A run that has succeeded here takes only the results that `keepPinsOf` accounts for.
  if (own.phase === 'succeeded') return;
  for (const image of other.images)
    if (image.users.size > 0 || pinOf(own, image) === undefined)
      addUsers(state, own, image, image.users);
  failIfMixed(state, own, own.images, events);
}

/** Lists the images of a result that `own` has recorded from `other` for a module that had ended. */
export function keepPinsOf(state: CellState, own: ModuleRecord, other: RunRecord): void {
  for (const image of imagesUsedBy(other, own.template))
    addUsers(state, own.run, image, [own.template]);
}
