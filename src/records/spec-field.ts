/**
 * Declares new fields in the specification of a run or a module. A cell that is still at the level
 * of the previous release cannot store such a field, so each one says whether the cell refuses the
 * run or drops the field. `core/cell/spec/versioned-fields.ts` applies these declarations.
 */
import * as shapes from './shape.ts';
import type { AddedShape, AnyShape, OlderLevels, PassthroughShape, Typed } from './shape.ts';

/**
 * Declares an optional field that exists from level `since` on.
 * @param shape Any shape except `optional` and `mark`.
 * @param olderLevels What a cell below that level does with a run that sets the field.
 */
export function added<T>(
  since: number,
  shape: AnyShape & Typed<T>,
  olderLevels: OlderLevels,
): AddedShape<T | undefined> {
  return { ...shapes.added<T>(since, shape), olderLevels };
}

/** Marks a module field that is copied unchanged from the pipeline key of the same name. */
export function passthrough<T>(
  field: AddedShape<T | undefined>,
  help: string,
): PassthroughShape<T> {
  return { ...field, help };
}

/**
 * An older cell refuses a run that sets the field. A flag that is false counts as not set. Two runs
 * that differ in the field are different requests.
 * @param feature The subject of the message "… needs a newer version on every node".
 */
export function refuse(feature: string): OlderLevels {
  return { type: 'refuse', feature };
}

/**
 * An older cell runs the pipeline without the field.
 * @param reason Why that is safe.
 */
export function drop(reason: string): OlderLevels {
  return { type: 'drop', reason };
}
