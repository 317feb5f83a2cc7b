/** Lists the nodes for `--skip-unplaceable`, after they have searched for the tools of a run. */
import { isProgramTool } from '../../core/cell/spec/builtin-tools.ts';
import { requiresOf } from '../../core/cell/spec/foreach-spec.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { WANTED_TOOLS_MAX, type FoundTools, type WantedTool } from '../../core/lib/wanted-tool.ts';
import { isSkeinError } from '../../errors.ts';
import type { ListedNode } from '../../pipeline/compile/skip-unplaceable.ts';
import type { Client } from './client.ts';

export async function probedNodes(client: Client, spec: RunSpec): Promise<ListedNode[]> {
  const answers = Map.groupBy(await search(client, programsOf(spec)), ({ nodeId }) => nodeId);
  const { nodes } = await client.call('GET /api/v1/nodes');
  return nodes.map(({ nodeId, version, capabilities }) => {
    const own = answers.get(nodeId) ?? [];
    const versions = own.flatMap(({ found }) =>
      found.map((tool) => [tool.name, tool.version] as const),
    );
    const tools = { ...capabilities.tools, ...Object.fromEntries(versions) };
    return {
      version,
      capabilities: { ...capabilities, tools },
      missingTools: own.flatMap(({ missing }) => missing),
    };
  });
}

function programsOf({ modules }: RunSpec): WantedTool[] {
  const wanted = new Map<string, boolean>();
  for (const { tools } of modules.flatMap((module) => requiresOf(module)))
    for (const [name, range] of Object.entries(tools))
      if (isProgramTool(name)) wanted.set(name, range !== '*' || wanted.get(name) === true);
  return Array.from(wanted, ([name, withVersion]) => ({ name, withVersion }));
}

async function search(client: Client, tools: readonly WantedTool[]): Promise<FoundTools[]> {
  const answers: FoundTools[] = [];
  try {
    for (let at = 0; at < tools.length; at += WANTED_TOOLS_MAX) {
      const body = { tools: tools.slice(at, at + WANTED_TOOLS_MAX) };
      answers.push(...(await client.call('POST /api/v1/nodes:probe', { body })).nodes);
    }
  } catch (error) {
    // An older node lacks the route, and a viewer may make a dry run but not probe. Only the tools
    // that the nodes have already reported count then.
    if (!isSkeinError(error, 'REQUEST_INVALID') && !isSkeinError(error, 'UNAUTHORISED'))
      throw error;
  }
  return answers;
}
