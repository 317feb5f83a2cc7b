/** Warns about nodes that would accept a module, but run it differently than this version does. */
import { sharesInstalls } from '../../../core/cell/spec/builtin-tools.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Client } from '../../../client/client.ts';

/** Never rejects: the warning is no reason to fail for a token that may not list the nodes. */
export async function olderNodeWarnings(client: Client, { modules }: RunSpec): Promise<string[]> {
  if (!modules.some(({ temporaryHome }) => temporaryHome === true)) return [];
  const { nodes } = await client.call('GET /api/v1/nodes').catch(() => ({ nodes: [] }));
  const older = nodes.filter(({ capabilities }) =>
    modules.some((module) => capabilities.slots > 0 && sharesInstalls(module, capabilities)),
  );
  if (older[0] === undefined) return [];
  const others = older.length > 1 ? ` and ${older.length - 1} more` : '';
  return [sentence('sharedInstalls', { node: older[0].name + others })];
}
