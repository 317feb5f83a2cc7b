/** Loads one module of a run, even if no reachable node has its values. */
import { useQuery } from '../api/use-query.ts';

/** @param version A change repeats the request. */
export function useModule(run: string, module: string, version = '') {
  return useQuery('runs/{run}/modules/{module}', { run, module, partial: 'true' }, { version });
}
