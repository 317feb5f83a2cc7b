/** Tells whether a run holds a listing of files on a share, which is valid only for that run. */
import { filesOfParam } from '../files/files.ts';
import { hasShareRows } from '../lists/rows.ts';
import type { RunSpec } from '../types.ts';

export function usesShares(spec: Pick<RunSpec, 'modules' | 'params'>): boolean {
  const { params } = spec;
  return (
    Object.keys(params).some((name) => filesOfParam(params, name)?.share) || hasShareRows(spec)
  );
}
