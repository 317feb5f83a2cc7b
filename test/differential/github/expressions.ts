/** Generates random expressions of GitHub Actions over the values that are in scope. */
import type { Prng } from '../../../sim/kernel/prng.ts';

/** A value that an expression can read. */
export interface Value {
  readonly path: string;
  /** The literals to compare it with. They include other types and other cases on purpose. */
  readonly literals: readonly string[];
  /** Whether it may only be printed or tested for equality with its literals. */
  readonly isOpaque?: boolean;
  readonly isNumeric?: boolean;
}

export const WORDS = ['red', 'Red', 'blue', 'two words', 'true', 'false', '1', '10', '3.10'];
export const WORD_LITERALS = ["'red'", "'BLUE'", "'two words'", "'true'", "'1'", "'3.10'"];
export const LOOSE_LITERALS = [...WORD_LITERALS, "''", 'true', 'false', '1', '10', '3.1'];
export const RESULT_LITERALS = ["'success'", "'failure'", "'skipped'"];

export const GITHUB_VALUES: readonly Value[] = [
  {
    path: 'github.ref',
    literals: [
      "'refs/heads/main'",
      "'refs/heads/MAIN'",
      "'refs/tags/v1.2.0'",
      "'refs/tags/'",
      "'refs/heads/release/'",
    ],
  },
  { path: 'github.ref_name', literals: ["'main'", "'v1.2.0'", "'v'", "'release/1.x'", "'-rc1'"] },
  { path: 'github.ref_type', literals: ["'tag'", "'branch'"] },
  { path: 'github.event_name', literals: ["'push'", "'workflow_dispatch'", "'pull_request'"] },
];

const STATUS_CHECKS = [
  'always()',
  'always()',
  'failure()',
  'success()',
  '!cancelled()',
  'cancelled()',
  '!failure()',
  '!success()',
  'success() || failure()',
];

export function embed(expression: string): string {
  return `\${{ ${expression} }}`;
}

/** Returns the value of an `if` key. */
export function condition(random: Prng, values: readonly Value[]): string | boolean {
  if (random.chance(0.03)) return random.chance(0.5);
  const status = random.pick(STATUS_CHECKS);
  const check = test(random, values);
  const text = random.pick([
    status,
    status,
    check,
    check,
    `(${status}) && ${check}`,
    `${status} || ${check}`,
  ]);
  return random.chance(0.4) ? embed(text) : text;
}

/** Returns an expression without status functions whose truth is of interest. */
export function test(random: Prng, values: readonly Value[], depth = 0): string {
  if (depth < 2 && random.chance(0.25)) {
    const [left, right] = [test(random, values, depth + 1), test(random, values, depth + 1)];
    return `${random.chance(0.2) ? '!' : ''}(${left} ${random.pick(['&&', '||'])} ${right})`;
  }
  const value = random.pick(values);
  if (value.isOpaque !== true && random.chance(0.15))
    return `${random.pick(['', '!'])}${value.path}`;
  return comparison(random, value);
}

/** Returns an expression whose value is a boolean. */
export function comparison(random: Prng, { path, literals, isOpaque, isNumeric }: Value): string {
  const literal = random.pick(literals);
  if (random.chance(0.05)) return `${literal} == ${path.replace(/\.(\w+)$/, "['$1']")}`;
  if (isNumeric === true && random.chance(0.5))
    return `${path} ${random.pick(['<', '<=', '>', '>='])} ${random.pick(['1', '2', '9'])}`;
  if (isOpaque === true || !literal.startsWith("'") || random.chance(0.7))
    return `${path} ${random.pick(['==', '!='])} ${literal}`;
  if (random.chance(0.2)) {
    const list = [literal, random.pick(literals)].join(', ').replaceAll("'", '"');
    return `contains(fromJSON('[${list}]'), ${path})`;
  }
  return `${random.pick(['contains', 'startsWith', 'endsWith'])}(${path}, ${literal})`;
}

/** Returns an embedded expression whose text is safe in any kind of shell quotes. */
export function template(random: Prng, values: readonly Value[]): string {
  const value = random.pick(values);
  if (value.isOpaque === true) return embed(comparison(random, value));
  if (random.chance(0.6)) return embed(value.path);
  return embed(
    random.pick([
      comparison(random, value),
      `${value.path} || 'blue'`,
      `${test(random, values, 1)} && 'red' || 'blue'`,
      `format('{0}-{1}', ${value.path}, 'red')`,
    ]),
  );
}

/** Returns an `env` map with a random subset of `names`, or undefined. */
export function variables(
  random: Prng,
  values: readonly Value[],
  names: readonly string[],
): Record<string, unknown> | undefined {
  const entries = names
    .filter(() => random.chance(0.5))
    .map((name) => [
      name,
      random.chance(0.4) ? template(random, values) : random.pick([...WORDS, '', true, 10]),
    ]);
  return entries.length === 0
    ? undefined
    : (Object.fromEntries(entries) as Record<string, unknown>);
}
