/** Draws the keys that decide whether a GitLab job is in the pipeline: `rules`, `only` and `except`. */
import type { Prng } from '../../../sim/kernel/prng.ts';

export type Keys = Record<string, unknown>;

/** Values that a loose comparison would confuse with each other or with an unset variable. */
export const VALUES = ['fast', 'Fast', 'slow', '', '0', '1', '1.0', 'true', 'false', "it's on"];

/** No pattern matches the empty text: GitLab matches an unset variable as empty, and gitlab-ci-local never matches it. */
const VALUE_PATTERNS = ['/^fast$/', '/^FAST$/i', '/as|lo/', '/^[01]$/', '/^1.0/', '/^(true|1)$/'];
const REF_PATTERNS = [
  '/^main$/',
  '/^MAIN$/i',
  String.raw`/^feature\/.+/`,
  String.raw`/^v\d+\.\d+/`,
  '/^(main|release-.*)$/',
  '/-rc/',
];
const REF_TESTS = [
  '$CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH',
  '$CI_COMMIT_BRANCH != $CI_DEFAULT_BRANCH',
  '$CI_COMMIT_BRANCH == "main"',
  '$CI_COMMIT_REF_NAME != "main"',
  '$CI_COMMIT_BRANCH',
  '$CI_COMMIT_TAG',
  '$CI_COMMIT_TAG == null',
  '$CI_COMMIT_TAG == ""',
  '$CI_COMMIT_BRANCH != null',
  '$CI_PIPELINE_SOURCE == "push"',
  '$CI_PIPELINE_SOURCE == "merge_request_event"',
  '$CI_PIPELINE_SOURCE != "schedule"',
];
const REF_VARIABLES = ['$CI_COMMIT_BRANCH', '$CI_COMMIT_TAG', '$CI_COMMIT_REF_NAME'];

/** The entries of `only:refs` and `except:refs`, each with the condition that it stands for. */
const REFS: readonly (readonly [string, string])[] = [
  ['branches', '$CI_COMMIT_BRANCH'],
  ['tags', '$CI_COMMIT_TAG'],
  ['pushes', '$CI_PIPELINE_SOURCE == "push"'],
  ['schedules', '$CI_PIPELINE_SOURCE == "schedule"'],
  ['merge_requests', '$CI_PIPELINE_SOURCE == "merge_request_event"'],
  ['main', '$CI_COMMIT_REF_NAME == "main"'],
  ['v1.2.0', '$CI_COMMIT_REF_NAME == "v1.2.0"'],
  ...REF_PATTERNS.map((pattern) => [pattern, `$CI_COMMIT_REF_NAME =~ ${pattern}`] as const),
];

/**
 * Draws the text of an `if`. It has at most one pattern, because gitlab-ci-local misreads an
 * expression with two if one of their variables is unset.
 *
 * @param names The variables that it may read, apart from the predefined ones.
 */
export function drawCondition(random: Prng, names: readonly string[]): string {
  const first = random.chance(0.3) ? drawMatch(random, names) : drawComparison(random, names);
  if (random.chance(0.6)) return first;
  const operator = (): string => random.pick(['&&', '||', '||']);
  const pair = random.shuffle([first, drawComparison(random, names)]).join(` ${operator()} `);
  if (random.chance(0.6)) return pair;
  const operands = [random.chance(0.5) ? `(${pair})` : pair, drawComparison(random, names)];
  return random.shuffle(operands).join(` ${operator()} `);
}

function drawMatch(random: Prng, names: readonly string[]): string {
  const operator = random.pick(['=~', '=~', '!~']);
  return random.chance(0.5)
    ? `${random.pick(REF_VARIABLES)} ${operator} ${random.pick(REF_PATTERNS)}`
    : `$${random.pick(names)} ${operator} ${random.pick(VALUE_PATTERNS)}`;
}

function drawComparison(random: Prng, names: readonly string[]): string {
  if (random.chance(0.35)) return random.pick(REF_TESTS);
  const variable = `$${random.pick(names)}`;
  if (random.chance(0.2)) return variable;
  const text = `"${random.pick(VALUES)}"`;
  const other = random.pick([text, text, text, "'fast'", 'null', '""', `$${random.pick(names)}`]);
  const operands = random.chance(0.15) ? [other, variable] : [variable, other];
  return operands.join(random.pick([' == ', ' != ']));
}

export function drawRules(random: Prng, names: readonly string[]): Keys[] {
  const rules = Array.from({ length: random.int(1, 2) }, () => ({
    if: drawCondition(random, names),
    ...drawOutcome(random, ['never', 'never', 'never', 'always', 'on_failure', 'manual']),
  }));
  if (random.chance(0.4)) return rules;
  return [...rules, { when: 'on_success', ...drawOutcome(random, ['always', 'manual']) }];
}

function drawOutcome(random: Prng, whens: readonly string[]): Keys {
  const when = random.chance(0.45) ? random.pick(whens) : undefined;
  if (when === 'never') return { when };
  return {
    ...(when !== undefined && { when }),
    ...(random.chance(0.15) && { allow_failure: random.chance(0.7) }),
    ...(random.chance(0.3) && { variables: { [random.pick(['MODE', 'NOTE'])]: drawWord(random) } }),
  };
}

/** The rules read `MODE` and set `LEVEL` or `NOTE`, so they have the same outcome when a job evaluates them again. */
export function drawWorkflowRules(random: Prng): Keys[] {
  const variables = (): Keys => ({ [random.pick(['LEVEL', 'NOTE'])]: drawWord(random) });
  const rules = Array.from({ length: random.int(1, 2) }, () => ({
    if: drawCondition(random, ['MODE']),
    ...(random.chance(0.2) ? { when: 'never' } : random.chance(0.7) && { variables: variables() }),
  }));
  return random.chance(0.8) ? [...rules, { when: 'always' }] : rules;
}

function drawWord(random: Prng): string {
  return random.pick(['fast', 'slow', '1', 'ruled']);
}

/**
 * Draws `only` and `except`, and the `rules` that mean the same, because gitlab-ci-local ignores both
 * keys. By "only / except" in doc/ci/yaml/deprecated_keywords.md, a job needs a match in every key of
 * `only`, and is removed by a match in any key of `except`.
 */
export function drawPolicies(
  random: Prng,
  names: readonly string[],
): { keys: Keys; rules: Keys[] } {
  const [hasOnly, hasExcept] = random.pick([
    [true, false],
    [false, true],
    [true, true],
  ]);
  const only = hasOnly ? drawPolicy(random, names) : undefined;
  const except = hasExcept ? drawPolicy(random, names) : undefined;
  const excluded = (except?.conditions ?? []).flat().map((text) => ({ if: text, when: 'never' }));
  // Each alternative is a rule of its own, so that no expression has two patterns.
  const [first = ['$CI'], second = ['$CI']] = only?.conditions ?? [];
  const included = first.flatMap((a) => second.map((b) => ({ if: `(${a}) && (${b})` })));
  return {
    keys: { ...(only && { only: only.value }), ...(except && { except: except.value }) },
    rules: [...excluded, ...included],
  };
}

/** Returns the value of `only` or `except`, and the alternatives of each of its keys. */
function drawPolicy(
  random: Prng,
  names: readonly string[],
): { value: unknown; conditions: string[][] } {
  const entries = random.shuffle(REFS).slice(0, random.int(1, 3));
  const refs = entries.map(([entry]) => entry);
  const meanings = entries.map(([, meaning]) => meaning);
  const variables = Array.from({ length: random.int(1, 2) }, () => drawComparison(random, names));
  return random.pick([
    { value: refs, conditions: [meanings] },
    { value: refs, conditions: [meanings] },
    { value: { variables }, conditions: [variables] },
    { value: { refs, variables }, conditions: [meanings, variables] },
  ]);
}
