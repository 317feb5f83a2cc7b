/** Translates a job's `runs-on` into node requirements. */
import { isSkeinError } from '../../../errors.ts';
import type { Json } from '../../../records/json.ts';
import { evaluateOverParams } from '../../../pipeline/expressions/expressions.ts';
import { asExpression, literal, namesIn, renamed } from '../../../pipeline/expressions/renaming.ts';
import {
  ExpressionProblem,
  hasExpression,
  onlyExpression,
} from '../../../pipeline/expressions/syntax.ts';
import { matrixAsItem } from '../../../pipeline/fields/module/items/foreach.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { at, has, itemsOf, peek, textOf, type YamlMap } from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';
import { scalarAt, scalarsAt, shown } from '../typed-values.ts';
import type { Strategy } from './strategy.ts';

export interface Placement {
  readonly requires: YamlMap;
  /** Whether the job may run on a machine that is thrown away afterwards. */
  readonly isDisposable: boolean;
  /** Whether it always runs on Windows, where the default shell is PowerShell. */
  readonly isWindows: boolean;
  /** Whether `requires` reads a parameter, which is allowed only in a module with a list. */
  readonly needsList: boolean;
}

interface Runner {
  readonly os: string | undefined;
  readonly arch: string | undefined;
  readonly labels: readonly string[];
  readonly isSelfHosted: boolean;
}

/** The labels of GitHub's own runners, as patterns by architecture. */
const HOSTED = {
  x64: 'ubuntu-(latest|slim|[0-9.]+)|windows-(latest|[0-9]{4}(-vs[0-9]+)?)|macos-(1[0-3][0-9.]*|[a-z0-9]+-(large|intel))',
  arm64: '(ubuntu|windows)-[0-9.]+-arm|macos-(latest|1[4-9]|[2-9][0-9]|[a-z0-9]+-xlarge)',
};
const SYSTEMS = { ubuntu: 'linux', macos: 'darwin', windows: 'win32' };
/** The labels that GitHub gives every self-hosted runner. */
const OWN_SYSTEMS = new Map([
  ['linux', 'linux'],
  ['macos', 'darwin'],
  ['windows', 'win32'],
]);
const OWN_ARCHITECTURES = ['x64', 'arm64', 'arm'];
const LABEL = /^\w[\w./-]{0,62}(?:=\P{Cc}{0,63})?$/u;
const ANY = "fromJSON('[]')";
const ANYWHERE: Placement = {
  requires: {},
  isDisposable: true,
  isWindows: false,
  needsList: false,
};

/** @param mayAddList Whether a module without a matrix can get a list of one item. */
export function readRunsOn(
  scope: JobScope,
  strategy: Strategy | undefined,
  mayAddList: boolean,
): Placement {
  const { job, notes } = scope;
  const node = at(job, 'runs-on');
  if (node === undefined) {
    notes.info(job, 'the job has no `runs-on`', 'it runs on any node');
    return ANYWHERE;
  }
  const labels =
    node.kind === 'map'
      ? [...scalarsAt(node, 'labels', notes), ...[scalarAt(node, 'group', notes) ?? []].flat()]
      : scalarsAt(job, 'runs-on', notes);
  const isKnown = strategy?.isKnownAtSubmission ?? true;
  const limits = { contexts: isKnown ? ['params', 'matrix'] : [] };
  const templates = labels.map((label) =>
    hasExpression(textOf(label)!) ? scope.template(label, limits) : textOf(label),
  );
  if (!templates.every((template) => template !== undefined)) return ANYWHERE;
  const placement =
    ofListed(templates, strategy?.combinations ?? [{}], node, scope) ??
    (strategy !== undefined || mayAddList
      ? ofUnlisted(templates, strategy, node, scope)
      : undefined);
  if (placement !== undefined) return placement;
  notes.attention(
    node,
    `\`runs-on\` cannot be converted: ${shown(node)}`,
    'say under `requires` which nodes may run the module',
  );
  return ANYWHERE;
}

/** Places a job whose labels follow from the file, for every combination of its matrix. */
function ofListed(
  templates: readonly string[],
  combinations: readonly Json[],
  node: InputNode,
  { job, notes }: JobScope,
): Placement | undefined {
  const varying = templates.filter(hasExpression).map((template) => asExpression(template));
  const [first = "''"] = varying;
  const runners = new Map<string, Runner>();
  let hasLists = varying.length > 1;
  const names = new Set<string>();
  for (const combination of combinations) {
    const values = varying.map((expression) => valueFor(expression, combination));
    const labels = [...templates.filter((each) => !hasExpression(each)), ...values.flat()];
    if (labels.length === 0 || !labels.every(isLabel)) return undefined;
    hasLists ||= values.some(Array.isArray);
    runners.set(values.flat().filter(isLabel).join(' '), runnerOf(labels));
    for (const label of labels) names.add(label);
  }
  const joined = varying.map((expression) => `join(${expression}, ' ')`);
  const form = literal(joined.map((_, index) => `{${index}}`).join(' '));
  const list = joined.length === 1 ? joined[0]! : `format(${form}, ${joined.join(', ')})`;
  const choose = (pick: (runner: Runner) => Json | undefined): Json | undefined =>
    choice(hasLists ? list : first, runners, pick);
  const all = [...runners.values()];
  const requires = {
    os: choose(({ os }) => os),
    arch: choose(({ arch }) => arch),
    labels: choose(({ labels }) => (labels.length === 0 ? undefined : labels)),
  };
  notes.info(
    node,
    `the job runs on a node instead of the runner ${[...names].join(', ')}`,
    requires.labels === undefined
      ? "the programs that it uses must be installed there, because the runner's image is not used"
      : 'start the nodes that may run it with `--label`, as its `requires` says',
  );
  const windows = all.filter(({ os }) => os === 'win32').length;
  const usesDefault =
    peek(job, 'defaults', 'run', 'shell') === undefined &&
    itemsOf(peek(job, 'steps')).some((step) => has(step, 'run') && !has(step, 'shell'));
  if (windows > 0 && windows < all.length && usesDefault)
    notes.info(
      node,
      'steps without `shell` run in bash on Windows too, not in PowerShell',
      'give Windows a module of its own if they need PowerShell',
    );
  return {
    requires: Object.fromEntries(
      Object.entries(requires).filter(([, value]) => value !== undefined),
    ) as YamlMap,
    isDisposable: all.some(({ isSelfHosted }) => !isSelfHosted),
    isWindows: windows === all.length,
    needsList: false,
  };
}

function isLabel(value: Json): value is string {
  return typeof value === 'string' && LABEL.test(value);
}

/** Evaluates an expression for one combination. Returns null if the file does not tell its value. */
function valueFor(expression: string, combination: Json): Json {
  if (namesIn(expression).some(({ context }) => context !== 'matrix')) return null;
  if (Object.keys(combination!).length === 0 && namesIn(expression).length > 0) return null;
  try {
    const item = { value: combination, index: 0 };
    return evaluateOverParams(renamed(expression, matrixAsItem()), {}, item).value;
  } catch (error) {
    if (error instanceof ExpressionProblem || isSkeinError(error, 'MODULE_SPAWN')) return null;
    throw error;
  }
}

function runnerOf(labels: readonly string[]): Runner {
  let os: string | undefined;
  let arch: string | undefined;
  const others = new Set<string>();
  for (const label of labels) {
    const lower = label.toLowerCase();
    const hosted = Object.entries(HOSTED).find(([, form]) => new RegExp(`^(${form})$`).test(lower));
    if (hosted !== undefined)
      [os, arch] = [SYSTEMS[lower.split('-')[0] as keyof typeof SYSTEMS], hosted[0]];
    else if (OWN_SYSTEMS.has(lower)) os = OWN_SYSTEMS.get(lower);
    else if (OWN_ARCHITECTURES.includes(lower)) arch = lower;
    else if (lower !== 'self-hosted') others.add(label);
  }
  const isSelfHosted = labels.some((label) => label.toLowerCase() === 'self-hosted');
  return { os, arch, labels: [...others], isSelfHosted };
}

/** Returns the value that all runners share, or an expression that picks it by `selector`. */
function choice(
  selector: string,
  runners: ReadonlyMap<string, Runner>,
  pick: (runner: Runner) => Json | undefined,
): Json | undefined {
  const groups = [
    ...Map.groupBy(runners.keys(), (name) => {
      const value = pick(runners.get(name)!) ?? [];
      return typeof value === 'string'
        ? literal(value)
        : `fromJSON(${literal(JSON.stringify(value))})`;
    }),
  ].toSorted(([, a], [, b]) => b.length - a.length);
  const [usual, ...others] = groups;
  if (others.length === 0) return pick(runners.get(usual![1][0]!)!);
  const cases = others.map(
    ([value, names]) =>
      `${names.map((name) => `${selector} == ${literal(name)}`).join(' || ')}, ${value}`,
  );
  return `\${{ case(${cases.join(', ')}, ${usual![0]}) }}`;
}

/** Places a job whose single label is known only when the run is submitted. */
function ofUnlisted(
  templates: readonly string[],
  strategy: Strategy | undefined,
  node: InputNode,
  { notes }: JobScope,
): Placement | undefined {
  const [template = ''] = templates;
  if (templates.length !== 1 || !hasExpression(template) || /fromJSON/i.test(template))
    return undefined;
  const label = onlyExpression(template)?.trim() ?? asExpression(template);
  const contexts = namesIn(label).map(({ context }) => context);
  if (strategy?.combinations !== undefined && !contexts.includes('params')) return undefined;
  const matching = (form: string): string => `matches(${label}, ${literal(`^(${form})$`)})`;
  const systems = Object.entries(SYSTEMS).map(([name, os]) => `${matching(`${name}-.*`)}, '${os}'`);
  const architectures = Object.entries(HOSTED).map(
    ([arch, form]) => `${matching(form)}, '${arch}'`,
  );
  notes.info(
    node,
    `the job runs on a node instead of the runner ${shown(node)}`,
    "a name that is not one of GitHub's runners must be a label of that node",
  );
  return {
    requires: {
      os: `\${{ case(${systems.join(', ')}, ${ANY}) }}`,
      arch: `\${{ case(${architectures.join(', ')}, ${ANY}) }}`,
      labels: `\${{ case(${matching(`self-hosted|${HOSTED.x64}|${HOSTED.arm64}`)}, ${ANY}, ${label}) }}`,
    },
    isDisposable: true,
    isWindows: false,
    needsList: strategy === undefined,
  };
}
