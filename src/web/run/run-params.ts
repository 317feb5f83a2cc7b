/** Selects the parameters of a run that users know. */
import type { RunTableJson } from '../../http/views/runs.ts';

/**
 * Returns the parameters, with uploaded files shown by name. Names with a slash, such as
 * `source/`, belong to the run's source files and are omitted.
 */
export function shownParams({ params }: RunTableJson): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(params)
      .filter(([name]) => !name.includes('/'))
      .map(([name, value]) => {
        const file = (value ?? {}) as { readonly cid?: string; readonly name?: string };
        return [name, file.cid === undefined ? value : file.name || file.cid];
      }),
  );
}
