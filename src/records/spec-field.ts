/**
 * Declares the fields that were added to the specification of a run or a module. A cell of an older
 * level cannot store such a field, so each one says whether the cell refuses the run or drops the
 * field. `core/cell/spec/versioned-fields.ts` derives the refusals from these declarations.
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
  olderLevels: OlderLevels<NoInfer<T>>,
): AddedShape<T | undefined> {
  return { ...shapes.added<T>(since, shape), olderLevels };
}

/**
 * Declares a module field that is copied unchanged from the pipeline key of the same name. Older
 * levels drop it.
 */
export function passthrough<T>(
  since: number,
  shape: AnyShape & Typed<T>,
  help: string,
): PassthroughShape<T> {
  return { ...added<T>(since, shape, drop('it only describes the module')), help };
}

/**
 * An older cell refuses a run that sets the field. A flag that is false counts as not set. Two runs
 * that differ in the field are different requests.
 * @param feature The subject of the message "… needs a newer version on every node".
 * @param identity Returns the part of the value that tells requests apart. The default is all of it.
 */
export function refuse<T>(feature: string, identity?: (value: T) => unknown): OlderLevels<T> {
  return { type: 'refuse', feature, ...(identity && { identity }) };
}

/**
 * An older cell refuses a run if the hand-written rule for `feature` in `versioned-fields.ts` says
 * so, and otherwise drops the field. Use this if the answer depends on other fields too.
 */
export function refuseByRule(feature: string): OlderLevels {
  return { type: 'rule', feature };
}

/**
 * An older cell runs the pipeline without the field.
 * @param reason Why that is safe.
 */
export function drop(reason: string): OlderLevels {
  return { type: 'drop', reason };
}

/** The field is as old as the added field that contains it, whose decision covers both. */
export const withParent: OlderLevels = { type: 'parent' };
