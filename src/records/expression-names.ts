/**
 * Finds the names in expressions, above all the contexts and functions that need a built-in tool. The
 * reducer never parses an expression, so this file only scans the text, in linear time.
 */
import type { ModuleSpec } from './module.ts';

/** The contexts that describe one execution. Only the node that runs it knows their values. */
export const executionContexts = ['paths', 'module', 'node'] as const;
/** The functions that GitHub's expression library does not have. */
export const ownFunctions: readonly string[] = ['equals', 'extract', 'matches', 'slug'];

/** Matches a name, with the dot before it and the property after it. */
const NAME = /(\.\s*)?([\w-]+)(?:\s*\.\s*([\w-]+))?/g;
const QUOTE_OR_END = /'|\}\}/g;

const namesByEnv = new WeakMap<ModuleSpec['env'], readonly string[]>();

/**
 * Returns the newer names that the node evaluates for a module. A context is followed by its
 * property if that is written with a dot, as in `node.os`.
 * @param env The variables of the pipeline.
 */
export function newerNamesOf(module: ModuleSpec, env: ModuleSpec['env']): readonly string[] {
  if (module.wait !== undefined) return [];
  const { action, container, serviceContainers, caches, files } = module;
  let shared = namesByEnv.get(env);
  if (shared === undefined) namesByEnv.set(env, (shared = [...new Set(newerNamesIn(env))]));
  const steps = action.type === 'steps' ? action : undefined;
  const own = newerNamesIn([
    module.env,
    steps,
    container,
    serviceContainers,
    module.packages,
    caches,
    files?.outputs,
  ]);
  return own.length === 0 ? shared : [...new Set([...shared, ...own])];
}

/** Whether the result of `newerNamesOf` includes a context or any of its properties. */
export function hasContext(names: readonly string[], context: string): boolean {
  return names.some((name) => name === context || name.startsWith(`${context}.`));
}

/** Returns the newer names in all templates of a value, at any depth. */
export function newerNamesIn(value: unknown): string[] {
  if (typeof value === 'string') return codeOf(value).flatMap(namesInCode);
  if (typeof value !== 'object' || value === null) return [];
  return Object.values(value).flatMap(newerNamesIn);
}

/** A context, function or literal in an expression, with the property that follows it after a dot. */
export interface Reference {
  /** The name in lower case. */
  readonly name: string;
  readonly property: string | undefined;
}

export function referencesIn(template: string): Reference[] {
  return codeOf(template)
    .flatMap((code) => [...code.matchAll(NAME)])
    .filter(([, dot]) => dot === undefined)
    .map(([, , name = '', property]) => ({ name: name.toLowerCase(), property }));
}

/** Returns the pieces of a template that are inside an expression and outside its strings. */
function codeOf(template: string): string[] {
  const pieces: string[] = [];
  let at = template.indexOf('${{');
  while (at !== -1) {
    QUOTE_OR_END.lastIndex = at + 1;
    const found = QUOTE_OR_END.exec(template);
    if (found === null) break;
    pieces.push(template.slice(at + 1, found.index));
    at = template.indexOf(found[0] === "'" ? "'" : '${{', found.index + 1);
  }
  return pieces;
}

function namesInCode(code: string): string[] {
  return [...code.matchAll(NAME)].flatMap(([, dot, name = '', property]) => {
    if (dot !== undefined) return [];
    if (ownFunctions.includes(name.toLowerCase())) return [name.toLowerCase()];
    if (!executionContexts.some((context) => context === name)) return [];
    return [property === undefined ? name : `${name}.${property}`];
  });
}
