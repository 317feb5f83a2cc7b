/** Translates GitLab's `rules`, `only` and `except` into `if` expressions. */
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { literal } from '../../expressions/renaming.ts';
import { allOf } from '../all-of.ts';
import { at, itemsOf, textAt, textOf, textsOf } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { variablesOf } from './variables.ts';

/** An expression, or a boolean if the result is known at import time. */
export type Condition = string | boolean;

/** Returns the expression for a GitLab variable. */
export type Lookup = (name: string, node: InputNode) => string;

export function both(a: Condition, b: Condition): Condition {
  if (a === false || b === false) return false;
  if (a === true) return b;
  return b === true ? a : allOf([a, b]);
}

export function either(a: Condition, b: Condition): Condition {
  if (a === true || b === true) return true;
  if (a === false) return b;
  return b === false ? a : `${a} || ${b}`;
}

export function not(a: Condition): Condition {
  return typeof a === 'boolean' ? !a : `!(${a})`;
}

export interface TranslatedRules {
  readonly condition: Condition;
  /** Whether the job is allowed to fail. Undefined if no rule sets `allow_failure`. */
  readonly tolerated: boolean | undefined;
  /**
   * For each variable that a rule sets, the condition and value of every rule, in order. The first
   * true condition wins, and an undefined value keeps the variable's default.
   */
  readonly variables: ReadonlyMap<string, readonly (readonly [Condition, string | undefined])[]>;
}

interface Rule {
  readonly node: InputNode;
  readonly fits: Condition;
  readonly runs: Condition;
}

/** Translates a job's `rules`. The first rule that matches decides whether the job runs. */
export function readRules(
  rules: InputNode,
  notes: Notes,
  lookup: Lookup,
  whenOf: (when: string, node: InputNode) => Condition,
): TranslatedRules {
  const all = itemsOf(rules)
    .flatMap((each) => itemsOf(each))
    .map((node): Rule => {
      const written = at(node, 'if');
      return {
        node,
        fits:
          written === undefined ? true : conditionOf(textOf(written) ?? '', written, notes, lookup),
        runs: whenOf(textAt(node, 'when') ?? 'on_success', node),
      };
    });
  let condition: Condition = false;
  // In general, each rule gives `(fits && runs) || (!fits && laterRules)`. If `runs` is true, this
  // simplifies to `fits || laterRules`.
  for (const { fits, runs } of all.toReversed())
    condition =
      runs === true
        ? either(fits, condition)
        : either(both(fits, runs), both(not(fits), condition));
  return { condition, tolerated: toleratedBy(all, notes), variables: variablesBy(all) };
}

function toleratedBy(rules: readonly Rule[], notes: Notes): boolean | undefined {
  const open = rules.filter(({ runs }) => runs !== false);
  const given = open.map(({ node }) => textAt(node, 'allow_failure'));
  if (given.every((value) => value === undefined)) return undefined;
  if (given.every((value) => value === 'true')) return true;
  if (given.includes('true'))
    notes.add(
      open.map(({ node }) => at(node, 'allow_failure')).find((node) => node !== undefined)!,
      '`allow_failure` differs between rules and was dropped',
      'set `continue-on-error: true` if the module is always allowed to fail',
    );
  return false;
}

function variablesBy(rules: readonly Rule[]): TranslatedRules['variables'] {
  const named = rules.map(({ node }) => variablesOf(at(node, 'variables')));
  const names = new Set(named.flatMap((variables) => [...variables.keys()]));
  return new Map(
    Array.from(names, (name) => [
      name,
      rules.map(({ fits }, index) => [fits, named[index]!.get(name)] as const),
    ]),
  );
}

const tokenPattern =
  /\s*(&&|\|\||==|!=|=~|!~|!|\(|\)|\$\{?\w+\}?|"[^"]*"|'[^']*'|\/(?:\\.|[^/\\])*\/i?|null|\S+)/y;

/** Translates the `if` of a rule. If that is not possible, adds a note and returns false. */
function conditionOf(written: string, node: InputNode, notes: Notes, lookup: Lookup): Condition {
  const parts: string[] = [];
  tokenPattern.lastIndex = 0;
  for (let found = tokenPattern.exec(written); found !== null; found = tokenPattern.exec(written))
    parts.push(found[1]!);
  const result: string[] = [];
  for (let index = 0; index < parts.length; index++) {
    const part = parts[index]!;
    const next = parts[index + 1];
    if (part.startsWith('$') && (next === '=~' || next === '!~')) {
      const match = patternTest(lookup(nameOf(part), node), parts[index + 2] ?? '');
      if (match === undefined) {
        notes.add(
          node,
          `the condition ${quote(written)} cannot be converted`,
          'only exact, prefix, suffix and substring patterns are supported; the condition counts as false until you rewrite `if`',
        );
        return false;
      }
      result.push(next === '=~' ? match : `!(${match})`);
      index += 2;
    } else if (part.startsWith('$')) result.push(lookup(nameOf(part), node));
    else if (/^["']/.test(part)) result.push(literal(part.slice(1, -1)));
    else if (/^(?:&&|\|\||==|!=|!|\(|\)|null)$/.test(part)) result.push(part);
    else {
      notes.add(
        node,
        `the condition ${quote(written)} cannot be converted`,
        'the condition counts as false until you rewrite `if`',
      );
      return false;
    }
  }
  return result.join(' ').replaceAll('( ', '(').replaceAll(' )', ')').replaceAll('! ', '!');
}

function nameOf(variable: string): string {
  return variable.replaceAll(/[${}]/g, '');
}

/**
 * Translates a regular expression into an exact, prefix, suffix or substring test, or an
 * alternation of these. Returns undefined for more complex patterns.
 */
function patternTest(value: string, pattern: string): string | undefined {
  const inner = /^\/(.*)\/i?$/.exec(pattern)?.[1];
  if (inner === undefined) return undefined;
  const tests = alternativesOf(inner).map((each) => plainTest(value, each));
  if (tests.includes(undefined)) return undefined;
  return tests.length === 1 ? tests[0] : `(${tests.join(' || ')})`;
}

const ALTERNATIVES_MAX = 20;

/** Splits a pattern into its alternatives: `^(a|b)$` becomes `^a$` and `^b$`. */
function alternativesOf(inner: string): string[] {
  const [, before, group, after] = /^([^()|]*)\((?:\?:)?([^()]*)\)([^()|]*)$/.exec(inner) ?? [];
  const parts = (group ?? inner).split('|');
  return parts.length > ALTERNATIVES_MAX
    ? [inner]
    : parts.map((part) => (group === undefined ? part : `${before}${part}${after}`));
}

function plainTest(value: string, inner: string): string | undefined {
  const [, from = '', text = '', to = ''] =
    /^(\^?)((?:\\[./-]|[\w /:@-])*)(\$?)$/.exec(
      inner.replace(/\.\*\$?$/, '').replace(/^\^?\.\*/, ''),
    ) ?? [];
  if (text === '') return undefined;
  const known = literal(text.replaceAll('\\', ''));
  if (from !== '' && to !== '') return `${value} == ${known}`;
  return `${from === '' ? (to === '' ? 'contains' : 'endsWith') : 'startsWith'}(${value}, ${known})`;
}

const sources: Readonly<Record<string, string>> = {
  api: 'api',
  external: 'external',
  merge_requests: 'merge_request_event',
  pipelines: 'pipeline',
  pushes: 'push',
  schedules: 'schedule',
  triggers: 'trigger',
  web: 'web',
};

/**
 * Translates the value of `only` or `except` into a condition that is true if any of its refs
 * matches.
 */
export function conditionOfRefs(refs: InputNode, notes: Notes, lookup: Lookup): Condition {
  if (refs.kind === 'map') {
    const given = at(refs, 'refs');
    const variables = textsOf(at(refs, 'variables')).map((text) =>
      conditionOf(text, refs, notes, lookup),
    );
    return both(
      given === undefined ? true : conditionOfRefs(given, notes, lookup),
      variables.length === 0 ? true : variables.reduce(either),
    );
  }
  return itemsOf(refs)
    .map((node): Condition => {
      const ref = textOf(node) ?? '';
      if (ref === 'branches') return `${lookup('CI_COMMIT_BRANCH', node)} != ''`;
      if (ref === 'tags') return `${lookup('CI_COMMIT_TAG', node)} != ''`;
      const source = Object.hasOwn(sources, ref) ? sources[ref] : undefined;
      if (source !== undefined)
        return `${lookup('CI_PIPELINE_SOURCE', node)} == ${literal(source)}`;
      if (ref === 'external_pull_requests' || ref === 'chat')
        return `${lookup('CI_PIPELINE_SOURCE', node)} == ${literal(ref.replace(/s$/, '_event'))}`;
      if (ref.startsWith('/'))
        return conditionOf(`$CI_COMMIT_REF_NAME =~ ${ref}`, node, notes, lookup);
      return `${lookup('CI_COMMIT_REF_NAME', node)} == ${literal(ref.replace(/@.*$/, ''))}`;
    })
    .reduce(either, false);
}
