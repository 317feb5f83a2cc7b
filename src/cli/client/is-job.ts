/** Recognises a job, for the hints that differ from those of a pipeline. */
import type { Client } from '../../client/client.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import type { RunJson } from '../../http/views/runs.ts';

/** Only the spec shows that a run is of tasks. It may be large, so it is read last. */
export async function isJob(
  client: Client,
  { runId, name, moduleList }: RunJson,
): Promise<boolean> {
  if (!moduleList.some((module) => module.name === name)) return false;
  const spec = await client
    .call('GET /api/v1/runs/{run}/spec', { run: runId })
    .catch(() => undefined);
  return spec !== undefined && submittedTaskOf(spec) !== undefined;
}

export async function isFailedJob(client: Client, run: RunJson): Promise<boolean> {
  return run.phase === 'failed' && run.command === undefined && (await isJob(client, run));
}

/** A file of tasks lacks the inputs of a `map`. */
export function canResumeJob({ name, params, moduleList }: RunJson): boolean {
  return params['input'] !== undefined || !moduleList.some(({ item }) => item?.of === name);
}
