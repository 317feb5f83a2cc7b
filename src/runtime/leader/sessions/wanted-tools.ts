/**
 * Collects the tools that unfinished runs require, so that nodes can check whether they have them.
 */
import type { CellState } from '../../../core/cell/state/state.ts';
import { requiresOf } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { absenceTool, isOwnTool } from '../../../core/cell/spec/builtin-tools.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { WANTED_TOOLS_MAX, type WantedTool } from '../../../core/lib/wanted-tool.ts';

/**
 * Caches the required tools for each run's immutable module list. Each tool name maps to whether
 * any module needs to know the tool's version.
 */
const toolsByModules = new WeakMap<readonly ModuleSpec[], ReadonlyMap<string, boolean>>();

export function wantedTools({ live }: Pick<CellState, 'live'>): WantedTool[] {
  const wanted = new Map<string, boolean>();
  for (const { spec } of live) {
    for (const [name, withVersion] of toolsOf(spec.modules)) {
      if (wanted.size >= WANTED_TOOLS_MAX && !wanted.has(name)) continue;
      wanted.set(name, withVersion || wanted.get(name) === true);
    }
  }
  return Array.from(wanted, ([name, withVersion]) => ({ name, withVersion }));
}

function toolsOf(modules: readonly ModuleSpec[]): ReadonlyMap<string, boolean> {
  const known = toolsByModules.get(modules);
  if (known !== undefined) return known;
  const tools = new Map<string, boolean>();
  for (const module of modules)
    for (const [name, range] of requiresOf(module).flatMap(({ tools: all }) => Object.entries(all)))
      // Skip Skein's built-in tools, because they cannot change while a node runs.
      if (!isOwnTool(name))
        // A cached result is valid only for the same tool version, so cached modules need the
        // version too.
        tools.set(name, range !== '*' || module.cache === true || tools.get(name) === true);
  for (const { requires } of modules)
    for (const program of requires.programs ?? []) tools.set(absenceTool(program), false);
  toolsByModules.set(modules, tools);
  return tools;
}
