/** Detects how a module uses the paths of the files that its `foreach` iterates over. */
import { isComputed } from '../../../lib/paths/output-pattern.ts';
import type { ModuleSpec } from '../types.ts';

function hasFileItems({ foreach }: ModuleSpec): boolean {
  return foreach?.source.type === 'files' || foreach?.source.type === 'param';
}

/** Whether the module's `if` reads a file item, so that the leader needs the exact paths. */
export function filtersFiles(module: ModuleSpec): boolean {
  const text = module.condition?.text.replaceAll(/'[^']*'/g, '') ?? '';
  return hasFileItems(module) && /(?<![\w.-])item\s*[.[]/i.test(text);
}

/** Whether any expression of the module reads `item.stem`, `.ext`, `.relpath` or `.dir`. */
export function readsPathParts(module: ModuleSpec): boolean {
  if (!hasFileItems(module)) return false;
  const { foreach: _foreach, action, description: _description, ...others } = module;
  // The expressions of a single command have been moved to `env`.
  const rest = action.type === 'run' ? others : [action, others];
  return /(?<![\w.-])item\s*(?:\.\s*|\[\s*')(?:stem|ext|relpath|dir)\b/i.test(JSON.stringify(rest));
}

/** Returns the patterns of the module's outputs that contain expressions. */
export function computedPatterns({ files }: Pick<ModuleSpec, 'files'>): string[] {
  return (files?.outputs ?? []).map(({ pattern }) => pattern).filter(isComputed);
}

/** Whether the module runs correctly only on a node that knows item paths and computed outputs. */
export function usesItemPaths(module: ModuleSpec): boolean {
  return (
    computedPatterns(module).length > 0 ||
    readsPathParts(module) ||
    filtersFiles(module) ||
    module.files?.outputs.some(({ listsPaths }) => listsPaths === true) === true
  );
}

/** Returns the leading directory of a module's file items that is not part of `item.relpath`. */
export function itemBase({ foreach }: Pick<ModuleSpec, 'foreach'>): string {
  return (foreach?.source.type === 'files' ? foreach.source.base : undefined) ?? '';
}

/** Whether the path of an output depends on the item's index in its list. */
export function outputsReadIndex(module: ModuleSpec): boolean {
  return computedPatterns(module).some((pattern) => /\bitem\b[^}]*\bindex\b/i.test(pattern));
}
