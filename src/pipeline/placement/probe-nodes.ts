/** Lists the nodes for `--skip-unplaceable`, after they have searched for the tools of a run. */
import { isProgramTool } from '../../core/cell/spec/builtin-tools.ts';
import { requiresOf } from '../../core/cell/spec/lists/foreach-spec.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { WANTED_TOOLS_MAX, type FoundTools, type WantedTool } from '../../core/lib/wanted-tool.ts';
import type { ListedNode } from './skip-unplaceable.ts';

export interface NodeSource {
  nodes(): Promise<readonly (ListedNode & { readonly nodeId: string })[]>;
  findTools(tools: WantedTool[]): Promise<readonly FoundTools[]>;
}

export async function probeNodes(source: NodeSource, spec: RunSpec): Promise<ListedNode[]> {
  const programs = programsOf(spec);
  const searches: FoundTools[] = [];
  for (let at = 0; at < programs.length; at += WANTED_TOOLS_MAX)
    searches.push(...(await source.findTools(programs.slice(at, at + WANTED_TOOLS_MAX))));
  const answers = Map.groupBy(searches, ({ nodeId }) => nodeId);
  const nodes = await source.nodes();
  return nodes.map(({ nodeId, name, version, capabilities }) => {
    const own = answers.get(nodeId) ?? [];
    const versions = own.flatMap(({ found }) =>
      found.map((tool) => [tool.name, tool.version] as const),
    );
    const tools = { ...capabilities.tools, ...Object.fromEntries(versions) };
    return {
      ...(name !== undefined && { name }),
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
