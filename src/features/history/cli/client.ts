/** Reads the history of runs. */
import { formatCount } from '../../../core/text/count.ts';
import { isSkeinError } from '../../../errors.ts';
import type { HistoryJson, HistoryRunJson } from '../http/views.ts';
import { localTime } from '../../../cli/output/format.ts';
import type { Client } from '../../../client/client.ts';

export interface ExpiredRun {
  readonly run: HistoryRunJson | undefined;
  /** The periods whose summaries could not be searched. */
  readonly gaps: HistoryJson['gaps'];
}

/** Looks for an expired run by its whole short ID, or by a longer prefix of its ID. */
export async function findExpiredRun(client: Client, name: string): Promise<ExpiredRun> {
  const id = name.trim();
  const query = { run: id.includes('-') ? id : `${id}-`, limit: 2 };
  try {
    const { runs, gaps } = await client.call('GET /api/v1/history', { query });
    const isOnly = runs.length === 1 && !runs[0]!.hasDetails;
    return { run: isOnly ? runs[0] : undefined, gaps };
  } catch (error) {
    // The caller already has an error to report.
    if (!isSkeinError(error)) throw error;
    return { run: undefined, gaps: [] };
  }
}

/** Returns one sentence for each cause of missing summaries. */
export function gapLines(gaps: HistoryJson['gaps']): string[] {
  return Array.from(
    Map.groupBy(gaps, ({ cause }) => cause),
    ([cause, all]) => {
      const times = all.flatMap(({ from, to }) => [from ?? '', to ?? '']).sort();
      const count = all.reduce((sum, { runs }) => sum + runs, 0);
      const runs = `${formatCount(count, 'run')} from ${localTime(times[0]!)} to ${localTime(times.at(-1)!)}`;
      return cause === 'dropped'
        ? `The history lacks ${runs}, which a limit forced out.`
        : `The history is incomplete: no reachable node has the summaries of ${runs}. Start the nodes that are offline.`;
    },
  );
}
