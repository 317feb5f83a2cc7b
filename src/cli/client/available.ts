/** Reads a run although some of its output values are only on unreachable nodes. */
import { hiddenFilesError } from '../../api/hidden-files.ts';
import { isSkeinError } from '../../errors.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { line, type CliIo } from '../io.ts';
import type { Client, CallInput } from '../../client/client.ts';
import { unavailableText, type ValuesOwner } from '../../core/cell/state/packs/unavailable.ts';
import type { Answer } from '../../http/operations.ts';

type RunRead = `GET /api/v1/runs/{run}${'' | '/modules' | '/modules/{module}' | '/results'}`;

/** Gets a run, its modules or its results, without the values that are unavailable. */
export async function getAvailable<N extends RunRead>(
  client: Client,
  name: N,
  input: CallInput<N>,
): Promise<Answer<N>> {
  const get = (given: CallInput<RunRead>) =>
    client.call<RunRead>(name, given) as Promise<Answer<N>>;
  const given = input as unknown as CallInput<RunRead>;
  try {
    return await get(given);
  } catch (error) {
    if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
    return await get({ ...given, query: { ...given.query, partial: 'true' } });
  }
}

export function availableRun(
  client: Client,
  run: string,
  input: Omit<CallInput<'GET /api/v1/runs/{run}'>, 'run'> = {},
): Promise<RunJson> {
  return getAvailable(client, 'GET /api/v1/runs/{run}', { run, ...input });
}

/**
 * Gets the current state of a run whose files are needed.
 * @throws SkeinError UNAUTHORISED if they are hidden from this client.
 */
export async function runWithFiles(client: Client, run: string): Promise<RunJson> {
  const found = await availableRun(client, run, { query: { consistency: 'strong' } });
  if (found.filesHidden) throw hiddenFilesError();
  return found;
}

/** Reports the missing values of a run that was printed for a program, and returns whether it did. */
export function printedIncomplete(io: CliIo, format: string, { moduleList }: RunJson): boolean {
  return ['json', 'yaml', 'jsonl'].includes(format) && reportUnavailable(io, moduleList);
}

/** Says which modules lack their values, and returns whether there are any. */
export function reportUnavailable(
  io: CliIo,
  modules: readonly ValuesOwner[],
  consequence = 'Start the nodes that are offline, or run the pipeline again.',
): boolean {
  const text = unavailableText(modules);
  if (text !== undefined) line(io.stderr, `${text}. ${consequence}`);
  return text !== undefined;
}
