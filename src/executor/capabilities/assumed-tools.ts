/**
 * Returns the required tools that no node has looked for yet. Planning assumes that these tools
 * exist, because nodes look for most tools only when a run requires them.
 */
import { requiresOf } from '../../core/cell/spec/lists/foreach-spec.ts';
import { isOwnTool } from '../../core/cell/spec/builtin-tools.ts';
import type { Capabilities, ModuleSpec, Requires } from '../../core/cell/spec/types.ts';
import { standardTools } from './tools.ts';

export function assumedTools(
  modules: readonly Pick<ModuleSpec, 'requires' | 'foreach'>[],
  nodes: readonly { readonly capabilities: Pick<Capabilities, 'tools'> }[],
): ReadonlySet<string> {
  const known = new Set<string>([
    ...standardTools,
    ...nodes.flatMap(({ capabilities }) => Object.keys(capabilities.tools)),
  ]);
  const wanted = modules.flatMap(requiresOf).flatMap(({ tools }) => Object.keys(tools));
  return new Set(wanted.filter((tool) => !known.has(tool) && !isOwnTool(tool)));
}

export function withoutTools(module: ModuleSpec, left: ReadonlySet<string>): ModuleSpec {
  const without = (requires: Requires): Requires => ({
    ...requires,
    tools: Object.fromEntries(Object.entries(requires.tools).filter(([tool]) => !left.has(tool))),
  });
  const { requires, foreach } = module;
  const plain = { ...module, requires: without(requires) };
  if (foreach?.source.type !== 'list' || foreach.source.requires === undefined) return plain;
  const source = { ...foreach.source, requires: foreach.source.requires.map(without) };
  return { ...plain, foreach: { ...foreach, source } };
}
