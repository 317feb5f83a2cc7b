/** Recognises the results that are invalid without their leading byte order marks. */
import type { Outcome } from '../../src/core/cell/spec/types.ts';
import { plainValues } from '../../src/core/lib/values/output-values.ts';

/** Whether a file would be left without a valid name, or two keys of a map would become equal. */
export function needsMarks({ files = {}, values }: Outcome): boolean {
  return (
    Object.values(files).some(({ name }) => /^\uFEFF+\.{0,2}$/.test(name)) ||
    hasCollidingKeys(plainValues(values))
  );
}

function hasCollidingKeys(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const keys = Object.keys(value).map((key) => key.replace(/^\uFEFF+/, ''));
  return new Set(keys).size < keys.length || Object.values(value).some(hasCollidingKeys);
}
