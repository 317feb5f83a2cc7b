/** `--skip-unplaceable`: takes the modules and items that no node can run out of a compiled run. */
import { lacking, requirementOf } from '../../core/cell/spec/matching.ts';
import type { Capabilities, ModuleSpec, Requires, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { UNPLACEABLE_MAX, UNPLACEABLE_TEXT_LENGTH_MAX } from '../../records/limits.ts';
import { itemTitles, withItems } from './only-items.ts';

export interface ListedNode {
  /** It is '' for an offline node of which only the platform and the slots are remembered. */
  readonly version: string;
  readonly capabilities: Capabilities;
}

const NEVER = { text: 'false', under: 0, open: false, written: '' };

/**
 * @param nodes All nodes of the cluster, including those that are offline or drained.
 * @throws SkeinError LIMIT_EXCEEDED
 */
export function skipUnplaceable(spec: RunSpec, nodes: readonly ListedNode[]): RunSpec {
  const lacksOf = unmetRequirements(nodes.filter(({ capabilities }) => capabilities.slots > 0));
  const unplaceable: { name: string; lacks: string }[] = [];
  const modules = spec.modules.map((module): ModuleSpec => {
    const { name, action, foreach, wait, condition } = module;
    if (wait !== undefined || condition?.under === 0) return module;
    const list = foreach?.source.type === 'list' ? foreach.source : undefined;
    const unmet = (list?.requires ?? [module.requires]).map((each) => lacksOf(action, each));
    const kept = unmet.flatMap((lacks, at) => (lacks === '' ? [at] : []));
    if (kept.length === unmet.length) return module;
    if (kept.length === 0) {
      unplaceable.push({ name, lacks: unmet[0]! });
      return { ...module, condition: NEVER };
    }
    for (const [at, title] of itemTitles(name, list!).entries())
      if (unmet[at] !== '') unplaceable.push({ name: clipped(title), lacks: unmet[at]! });
    return withItems(module, list!, kept);
  });
  if (unplaceable.length > UNPLACEABLE_MAX)
    throw new SkeinError(
      'LIMIT_EXCEEDED',
      `--skip-unplaceable would skip ${unplaceable.length} modules and items; the limit is ${UNPLACEABLE_MAX}`,
      { hint: 'Select the modules to run with --only.' },
    );
  return unplaceable.length === 0 ? spec : { ...spec, modules, unplaceable };
}

/**
 * Refuses a run that would succeed only because all its modules were skipped.
 * @throws SkeinError OPTION_INVALID
 */
export function assertSomethingRuns({ modules, unplaceable }: RunSpec): void {
  const [first] = unplaceable ?? [];
  if (first === undefined || modules.some(({ condition }) => condition?.under !== 0)) return;
  throw new SkeinError(
    'OPTION_INVALID',
    `--skip-unplaceable would skip every module; for example, ${first.name} needs ${first.lacks}`,
    { hint: 'Add a node that meets the requirements, or change `requires`.' },
  );
}

/**
 * Returns a function that says what the closest worker lacks. It returns '' if a worker may fit, or
 * if there is none to judge by. A tool counts only if the worker has reported its version, because a
 * node looks for most tools only while a run requires them.
 */
function unmetRequirements(
  workers: readonly ListedNode[],
): (action: ModuleSpec['action'], requires: Requires) => string {
  const known = new Map<string, string>();
  return (action, requires) => {
    const { key } = requirementOf({ action, requires });
    const earlier = known.get(key);
    if (earlier !== undefined) return earlier;
    const { cpu, os, arch } = requires;
    const remembered = {
      ...requirementOf({ action, requires: { cpu, os, arch, memory: 0, labels: [], tools: {} } }),
      function: '',
    };
    const [closest = []] = workers
      .map(({ version, capabilities }) => {
        if (version === '') return lacking(remembered, capabilities);
        const reported = Object.entries(requires.tools).filter(
          ([tool]) => Object.hasOwn(capabilities.tools, tool) && capabilities.tools[tool] !== '',
        );
        const tools = Object.fromEntries(reported);
        return lacking(requirementOf({ action, requires: { ...requires, tools } }), capabilities);
      })
      .sort((a, b) => a.length - b.length);
    const lacks = clipped(closest.map((text) => text.replace(/ \(has .*\)$/, '')).join(', '));
    known.set(key, lacks);
    return lacks;
  };
}

function clipped(text: string): string {
  return text.slice(0, UNPLACEABLE_TEXT_LENGTH_MAX).toWellFormed();
}
