/**
 * Finds out whether a result of levels 0 to 5 was made with `SKEIN_MEMORY` or several Python
 * threads. Its key does not show that, but the stored spec of the run that executed it does.
 */
import { Hasher } from '../../../core/lib/hash.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { runToCompletion } from '../../../core/lib/slice.ts';
import { wholeBytes } from '../../../core/lib/patched-bytes.ts';
import { resourceParts, subjectOf } from '../../../core/cell/cache/parts.ts';
import { requiresOf } from '../../../core/cell/spec/lists/foreach-spec.ts';
import type { ModuleAction } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';

/** For each run, the resource that its cached modules were given, by the digest of their action. */
const resourcesByRun = new WeakMap<RunRecord, ReadonlyMap<string, string>>();
const digests = new WeakMap<ModuleAction, string>();

/**
 * Names a resource that an execution of `action` may have been given. A result does not record
 * which module made it, so all modules with that action count.
 * @param origin The run that executed it, if that is still retained.
 */
export function earlierResource(
  state: CellState,
  origin: RunRecord | undefined,
  action: ModuleAction,
): string | undefined {
  if (action.type === 'bundle') return undefined;
  const resources = origin && resourcesOf(state, origin);
  return resources === undefined ? '`requires`' : resources.get(digestOf(action));
}

function resourcesOf(state: CellState, run: RunRecord): ReadonlyMap<string, string> | undefined {
  const known = resourcesByRun.get(run);
  if (known !== undefined) return known;
  const { summary, source } = run;
  const spec = summary
    ? source && runToCompletion((slice) => state.hooks.decodeSubmit(wholeBytes(source), slice))
    : run.spec;
  if (!spec) return undefined;
  const resources = new Map<string, string>();
  for (const module of spec.modules) {
    if (module.cache !== true) continue;
    const [given] = requiresOf(module).flatMap((requires) => resourceParts(module, requires));
    if (given !== undefined) resources.set(digestOf(module.action), subjectOf(given));
  }
  resourcesByRun.set(run, resources);
  return resources;
}

function digestOf(action: ModuleAction): string {
  const digest = digests.get(action) ?? new Hasher().text(jsonText(action)).hex();
  digests.set(action, digest);
  return digest;
}
