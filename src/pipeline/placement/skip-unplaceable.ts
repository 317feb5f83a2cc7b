/** `--skip-unplaceable`: takes the modules and items that no node can run out of a compiled run. */
import { requiredNodeName } from '../../core/cell/spec/builtin-tools.ts';
import { lacking, lackOfName, requirementOf } from '../../core/cell/spec/matching.ts';
import type {
  Capabilities,
  Condition,
  ModuleSpec,
  Requires,
  RunSpec,
} from '../../core/cell/spec/types.ts';
import { countingNeeds, FAILURE, SKIPPED, SUCCESS } from '../../core/cell/state/conditions.ts';
import { SkeinError, usageError } from '../../errors.ts';
import { UNPLACEABLE_MAX, UNPLACEABLE_TEXT_LENGTH_MAX } from '../../records/limits.ts';
import { functionsOf, parseCondition, referencesOf } from '../expressions/syntax.ts';
import { skipsEverything } from '../check/skipped-run.ts';
import { dependentsOf, reachable } from '../compile/dependents.ts';
import { itemTitles, withItems } from '../compile/partial-runs/only-items.ts';
import { withBuiltinTools } from '../compile/builtin-tools.ts';
import { compileCondition } from '../expressions/condition.ts';

export interface ListedNode {
  readonly name?: string;
  /** It is '' for an offline node of which only the platform and the slots are remembered. */
  readonly version: string;
  readonly capabilities: Capabilities;
  /** The tools that the node has searched for without finding them. */
  readonly missingTools?: readonly string[];
}

/** Says what is lacking for a module or an item, or returns '' if it is not to be skipped. */
export type LacksOf = (action: ModuleSpec['action'], requires: Requires) => string;

const NEVER = { text: 'false', under: 0, open: false, written: '' };

/**
 * @param nodes All nodes of the cluster, including those that are offline or drained.
 * @throws SkeinError LIMIT_EXCEEDED
 */
export function skipUnplaceable(spec: RunSpec, nodes: readonly ListedNode[]): RunSpec {
  return skipLacking(spec, lacksAmong(nodes));
}

/** @throws SkeinError LIMIT_EXCEEDED */
export function skipLacking(spec: RunSpec, lacksOf: LacksOf): RunSpec {
  const unplaceable: { name: string; lacks: string }[] = [];
  const causes = new Map<number, string>();
  const placeable = spec.modules.map((module, position): ModuleSpec => {
    const { name, action, foreach, wait, condition } = module;
    if (wait !== undefined || action.type === 'worker' || condition?.under === 0) return module;
    const list = foreach?.source.type === 'list' ? foreach.source : undefined;
    const unmet = (list?.requires ?? [module.requires]).map((each) => lacksOf(action, each));
    const kept = unmet.flatMap((lacks, at) => (lacks === '' ? [at] : []));
    if (kept.length === unmet.length) return module;
    const titles = list === undefined ? [] : itemTitles(module, list);
    // What may fail without consequences may also be skipped without them.
    const excused = new Set(module.excusedItems);
    const first = unmet.findIndex((lacks, at) => lacks !== '' && !excused.has(at));
    if (first !== -1 && module.continueOnError !== true)
      causes.set(position, clipped(`${unmet[first]!} for ${titles[first] ?? name}`));
    if (kept.length === 0) {
      unplaceable.push({ name, lacks: unmet[0]! });
      return { ...module, condition: NEVER };
    }
    for (const [at, title] of titles.entries())
      if (unmet[at] !== '') unplaceable.push({ name: clipped(title), lacks: unmet[at]! });
    // Later modules must skip the same rows, which only a run with conditions can do.
    const conditional = module.rows && {
      condition: condition ?? compileCondition('success()', {}),
    };
    return withBuiltinTools(withItems({ ...module, ...conditional }, list!, kept));
  });
  const held = heldBack(placeable, causes);
  const modules = placeable.map((module, at) => {
    const lacks = held.get(at);
    if (lacks === undefined) return module;
    unplaceable.push({ name: module.name, lacks });
    return { ...module, condition: NEVER };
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
 * Returns the modules that would run as if the skipped ones had passed, each with the cause. A
 * matrix that lost items still succeeds, and `!failure()` holds after a skip.
 * @param causes What is lacking, by the position of each module that is skipped wholly or in part.
 */
function heldBack(
  modules: readonly ModuleSpec[],
  causes: ReadonlyMap<number, string>,
): Map<number, string> {
  const dependents = dependentsOf(modules, countingNeeds);
  const behind = (starts: readonly (readonly [number, string])[]): Map<number, string> =>
    reachable(
      new Map(starts.flatMap(([at, cause]) => dependents(at).map((next) => [next, cause]))),
      dependents,
    );
  const behindAny = behind([...causes]);
  const behindWhole = behind([...causes].filter(([at]) => modules[at]!.condition === NEVER));
  const unaffected = new Set(
    modules.flatMap(({ name }, at) => (causes.has(at) || behindAny.has(at) ? [] : [name])),
  );
  return new Map(
    [...behindAny].filter(([at]) => {
      const { condition, publishes } = modules[at]!;
      // A publisher takes whatever has succeeded.
      if (publishes !== undefined) return false;
      const under = condition?.under ?? SUCCESS;
      const mayRun = (under & (behindWhole.has(at) ? SKIPPED : SUCCESS | SKIPPED)) !== 0;
      return mayRun && !runsAfterFailure(condition, unaffected);
    }),
  );
}

/**
 * Whether a condition would also let its module run if the skipped modules had failed.
 * @param unaffected The names of the modules whose results do not depend on the skipped ones.
 */
function runsAfterFailure(
  condition: Condition | undefined,
  unaffected: ReadonlySet<string>,
): boolean {
  if (condition === undefined || (condition.under & FAILURE) === 0) return false;
  if (!condition.open) return true;
  const expression = parseCondition(condition.text);
  return (
    !functionsOf(expression).some((name) => name === 'success' || name === 'failure') &&
    referencesOf(expression, condition.text).every(
      ({ context, path: [name = ''] }) => context !== 'needs' || unaffected.has(name),
    )
  );
}

/**
 * Refuses a run that would succeed only because all its modules were skipped.
 * @param warn If given, a run in which only dependents of skipped modules remain gets a warning
 * instead. `skein run` accepts such a run.
 * @throws SkeinError OPTION_INVALID
 */
export function assertSomethingRuns(
  { modules, unplaceable }: RunSpec,
  warn?: (warning: string) => void,
): void {
  const [first] = unplaceable ?? [];
  if (first === undefined || !skipsEverything(modules)) return;
  const hasDependents = modules.some(
    ({ condition, publishes }) => condition?.under !== 0 && !publishes,
  );
  if (warn !== undefined && hasDependents)
    return warn(
      '--skip-unplaceable leaves no module to run, so the run succeeds without doing anything',
    );
  throw usageError(
    `--skip-unplaceable would skip every module; for example, ${first.name} needs ${first.lacks}`,
    'Add a node that meets the requirements, or change `requires`.',
  );
}

/**
 * Returns a function that says what the closest worker lacks. It returns '' if a worker may fit, or
 * if there is none to judge by. A tool counts only if the worker has reported its version or its
 * absence, because a node looks for most tools only on request.
 */
export function lacksAmong(nodes: readonly ListedNode[]): LacksOf {
  const workers = nodes.filter(({ capabilities }) => capabilities.slots > 0);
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
    const name = requiredNodeName(requires);
    const candidates = workers.filter((worker) => name === undefined || worker.name === name);
    const isUnknown = name !== undefined && workers.length > 0 && candidates.length === 0;
    if (isUnknown) return clipped(lackOfName(name));
    const [closest = []] = candidates
      .map(({ version, capabilities, missingTools = [] }) => {
        if (version === '') return lacking(remembered, capabilities);
        const reported = Object.entries(requires.tools).filter(([tool]) =>
          Object.hasOwn(capabilities.tools, tool)
            ? capabilities.tools[tool] !== ''
            : missingTools.includes(tool),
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
