/** Describes output values that are missing from a view, because their pack cannot be read. */
import { SkeinError } from '../../../../errors.ts';

/** A module, or a row of results. */
export interface ValuesOwner {
  readonly name: string;
  readonly valuesUnavailable?: true;
}

/** Returns undefined if no values are missing. */
export function unavailableText(modules: readonly ValuesOwner[]): string | undefined {
  const [first, ...others] = modules.filter(({ valuesUnavailable }) => valuesUnavailable === true);
  if (first === undefined) return undefined;
  const more = others.length === 0 ? '' : ` and ${others.length} more`;
  return `The output values of ${first.name}${more} are unavailable, because no reachable node has them`;
}

/** @throws SkeinError BLOB_NOT_FOUND if any of these modules lacks its values. */
export function requireValues(modules: readonly ValuesOwner[]): void {
  const text = unavailableText(modules);
  if (text !== undefined)
    throw new SkeinError('BLOB_NOT_FOUND', text, {
      hint: 'Start the nodes that are offline. To read the rest of the run, use `skein runs view`, or `partial=true` in the API.',
    });
}
