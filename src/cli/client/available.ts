/** Reads a run although some of its output values are only on unreachable nodes. */
import { isSkeinError } from '../../errors.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { line, type CliIo } from '../io.ts';
import type { Call, Client } from './client.ts';
import { unavailableText, type ValuesOwner } from '../../core/cell/state/packs/unavailable.ts';

/** Gets a run, its modules or its results, without the values that are unavailable. */
export async function getAvailable<T>(client: Client, path: string, call?: Call): Promise<T> {
  try {
    return await client.get<T>(path, call);
  } catch (error) {
    // Older nodes reject the parameter, but they never return this error.
    if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
    return await client.get<T>(`${path}${path.includes('?') ? '&' : '?'}partial=true`, call);
  }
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
