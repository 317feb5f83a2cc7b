/** Points out an unfinished run of the same work, such as the one that Ctrl-C has left behind. */
import { jsonText } from '../../../core/lib/json-text.ts';
import type { Client } from '../../../client/client.ts';

/** Only this many of the pipeline's newest runs are considered. */
const RUNS_LISTED_MAX = 20;
/** The specs of at most this many of them are fetched. */
const RUNS_COMPARED_MAX = 3;
/** The search delays the output of the new run by at most this long. */
const SEARCH_MS_MAX = 3000;

/**
 * Never rejects: a notice is no reason to stop following a run that has been accepted.
 * @param name The name of the pipeline.
 */
export async function sameWorkWarnings(
  client: Client,
  name: string,
  runId: string,
): Promise<string[]> {
  const other = await findSameWork(client, name, runId).catch(() => undefined);
  if (other === undefined) return [];
  const [own] = runId.split('-');
  return [
    `run ${other} of the same work is still in progress. Cancel it with \`skein runs cancel ${other}\`, or go back to it with \`skein runs cancel ${own}\` and \`skein runs watch ${other}\`.`,
  ];
}

/** Returns the short ID of the run. This takes one request unless a similar run is unfinished. */
async function findSameWork(
  client: Client,
  name: string,
  runId: string,
): Promise<string | undefined> {
  const options = { isOptional: true, signal: AbortSignal.timeout(SEARCH_MS_MAX) } as const;
  const workOf = async (run: string): Promise<string> => {
    const { modules, params, env, trigger } = await client.call('GET /api/v1/runs/{run}/spec', {
      run,
      ...options,
    });
    return jsonText([modules, params, env, trigger ?? null]);
  };
  const query = { name, limit: RUNS_LISTED_MAX };
  const { runs } = await client.call('GET /api/v1/runs', { query, ...options });
  // A follower may not list the new run yet.
  const own = runs.find((run) => run.runId === runId);
  const similar = runs
    .filter((run) => run !== own && run.finishedAt === null)
    .filter((run) => own === undefined || run.paramSummary === own.paramSummary);
  if (similar.length === 0) return undefined;
  const work = await workOf(runId);
  for (const run of similar.slice(0, RUNS_COMPARED_MAX))
    if ((await workOf(run.runId)) === work) return run.shortId;
  return undefined;
}
