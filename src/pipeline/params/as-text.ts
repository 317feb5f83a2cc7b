import { SkeinError } from '../../errors.ts';
import type { Json } from '../../records/json.ts';

/**
 * Returns parameters as they are written after `-p`, for a pipeline whose types are not known yet.
 * @throws SkeinError PARAM_INVALID
 */
export function paramsAsText(params: Readonly<Record<string, Json>>): Record<string, string> {
  const entries = Object.entries(params).map(([name, value]) => {
    if (typeof value !== 'object') return [name, String(value)] as const;
    throw new SkeinError(
      'PARAM_INVALID',
      `parameter \`${name}\` must be a single value, because each commit declares its type`,
      { hint: 'Give it once. For several files, use a directory or a pattern.' },
    );
  });
  return Object.fromEntries(entries);
}
