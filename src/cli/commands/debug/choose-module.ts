/** Chooses the module that `skein debug` reproduces. */
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { usageError } from '../../../errors.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { getAvailable } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';

/**
 * Returns the module to reproduce, followed by the other failures that the user may have meant. The
 * name of a `foreach` module stands for its failed items.
 */
export async function chooseModules(
  client: Client,
  { runId, shortId, moduleList }: RunJson,
  name: string | undefined,
): Promise<readonly ModuleJson[]> {
  const expanded = new Set(moduleList.map(({ item }) => item?.of));
  let candidates = moduleList.filter((module) => !expanded.has(module.name));
  if (name !== undefined) {
    const input = { run: runId, module: name };
    const named = await getAvailable(client, 'GET /api/v1/runs/{run}/modules/{module}', input);
    if (!expanded.has(named.name)) return [named];
    candidates = candidates.filter(({ item }) => item?.of === named.name);
  }
  const failed = candidates.filter(({ phase }) => phase === 'failed');
  if (failed.length === 0)
    throw usageError(
      `No ${name === undefined ? 'module' : `item of ${name}`} has failed in run ${shortId}`,
      `Name the one to reproduce: skein debug ${shortId} ${shellQuote(candidates[0]?.name ?? 'MODULE')}`,
    );
  const isTolerated = ({ continueOnError }: ModuleJson): boolean => continueOnError === true;
  return [...failed.filter((module) => !isTolerated(module)), ...failed.filter(isTolerated)];
}
