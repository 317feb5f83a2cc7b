/** Asks what is running and why runs wait, for commands that also work without the answer. */
import { RUNS_ASKED_MAX, waitsByRun } from '../../../core/text/waits.ts';
import type { ActiveRunsJson, TaskListJson, WaitingGroupJson } from '../../../http/views/queue.ts';
import type { Client } from '../../../client/client.ts';

/** The answer needs the leader, which may just have failed. */
const ANSWER_WAIT_MS = 3000;

/**
 * Returns undefined if the node does not answer in time.
 * @param runs The IDs of the only runs to ask about.
 */
export function askActiveRuns(
  client: Client,
  runs?: readonly string[],
): Promise<ActiveRunsJson | undefined> {
  const query = { runs: runs?.join(',') };
  const signal = AbortSignal.timeout(ANSWER_WAIT_MS);
  return client
    .call('GET /api/v1/queue/runs', { query, signal, isOptional: true })
    .catch(() => undefined);
}

/** Returns the jobs of each task. The list is empty if the node does not answer in time. */
export function askTasks(client: Client): Promise<TaskListJson> {
  const signal = AbortSignal.timeout(ANSWER_WAIT_MS);
  return client.call('GET /api/v1/queue/tasks', { signal, isOptional: true }).catch(() => NO_TASKS);
}

/** Returns why each of these runs waits, by its ID. It omits runs that are about to start. */
export async function askWaits(
  client: Client,
  runs: readonly string[],
): Promise<ReadonlyMap<string, WaitingGroupJson>> {
  const groups: WaitingGroupJson[] = [];
  for (let from = 0; from < runs.length; from += RUNS_ASKED_MAX) {
    const active = await askActiveRuns(client, runs.slice(from, from + RUNS_ASKED_MAX));
    if (active === undefined) break;
    groups.push(...active.waiting.filter(({ code }) => code !== 'soon'));
  }
  return waitsByRun(groups);
}

export const NO_TASKS: TaskListJson = { tasks: [], warnings: [] };
