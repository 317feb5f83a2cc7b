/** Selects the parameters of a run that users know. */
import type { RunTableJson } from '../../http/views/runs.ts';
import { shareFilesText } from '../../core/cell/spec/shares/share-files.ts';
import { userParams } from '../../core/text/generated-runs.ts';

/**
 * Returns the parameters, with uploaded files shown by name. Names with a slash, such as
 * `source/`, belong to the run's source files and are omitted.
 */
export function shownParams({ run, params, spelledParams }: RunTableJson): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(userParams({ command: run.command, params: { ...params, ...spelledParams } }))
      .filter(([name]) => !name.includes('/'))
      .map(([name, value]) => {
        const file = (value ?? {}) as {
          readonly cid?: string;
          readonly name?: string;
          readonly share?: Parameters<typeof shareFilesText>[0];
        };
        if (file.cid !== undefined && file.share !== undefined)
          return [name, shareFilesText(file.share)];
        return [name, file.cid === undefined ? value : file.name || file.cid];
      }),
  );
}
