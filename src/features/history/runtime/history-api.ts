/** Reads the history of runs. */
import { SkeinError } from '../../../errors.ts';
import type { ReadOptions } from '../../../runtime/api.ts';
import type { HistoryPage, HistoryQuery, HistoryRun } from '../../../runtime/api/history.ts';
import {
  STRONG,
  type ClusterClient,
  type Resource,
} from '../../../runtime/client/cluster-client.ts';

export function historyApi(client: ClusterClient) {
  return {
    history: (query: HistoryQuery, options?: ReadOptions) => readHistory(client, query, options),
  } satisfies Resource;
}

async function readHistory(
  client: ClusterClient,
  query: HistoryQuery,
  options?: ReadOptions,
): Promise<HistoryPage> {
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  return client.read('history', Object.fromEntries(given) as HistoryQuery, options);
}

/**
 * Finds the summary of an expired run by its whole short ID, or by a longer prefix of its ID.
 * @throws SkeinError BLOB_NOT_FOUND if it may be among summaries that cannot be read.
 */
export async function findExpiredRun(
  client: ClusterClient,
  name: string,
): Promise<HistoryRun | undefined> {
  const id = name.trim();
  const run = id.includes('-') ? id : `${id}-`;
  const page = await readHistory(client, { run, limit: 2 }, STRONG);
  const [found, another] = page.runs;
  if (another !== undefined && another.runId !== found!.runId)
    throw new SkeinError(
      'RUN_NOT_FOUND',
      `several runs have an id that begins with ${JSON.stringify(id)}, such as ${found!.runId} and ${another.runId}`,
    );
  if (found === undefined && page.gaps.some(({ cause }) => cause === 'unavailable'))
    throw new SkeinError(
      'BLOB_NOT_FOUND',
      `run ${JSON.stringify(id.slice(0, 200))} is not retained, and no reachable node has the part of the history that may hold its summary`,
    );
  return found?.hasDetails === false ? found : undefined;
}
