/** Translates the branch and tag filters of an event into conditions. */
import { literal } from '../../../pipeline/expressions/renaming.ts';
import { pathForm } from '../../../pipeline/fields/pipeline/on/commits.ts';
import { refForm } from '../../../pipeline/fields/pipeline/on/webhook.ts';
import { NAME_LENGTH_MAX } from '../../../pipeline/limits.ts';
import { WEBHOOK_ENTRIES_MAX } from '../../../records/automation/webhook.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { allOf } from '../../expression-text.ts';
import type { Notes } from '../../notes.ts';
import { at, textOf } from '../../yaml-access.ts';
import { refuse, scalarsAt } from '../typed-values.ts';

/** The patterns of each kind of ref. The last match decides, and a leading `!` excludes. */
export interface RefFilters {
  readonly branches: readonly string[];
  readonly tags: readonly string[];
}

/** The most patterns in one filter. It bounds the size and depth of the condition. */
const PATTERNS_MAX = 40;
const TOKEN = /\*\*\/|\*\*?|(?:\\.|\[(?:[^\W_](?:-[^\W_])?)+\]|[^\\[?+])[?+]?|./gsu;

/** Returns the filters of a `push`, or undefined if it has none. */
export function readRefFilters(push: InputNode | undefined, notes: Notes): RefFilters | undefined {
  const [branches, tags] = ['branches', 'tags'].map((key) => readPatterns(push, key, notes));
  if (branches === undefined && tags === undefined) return undefined;
  return { branches: branches ?? [], tags: tags ?? [] };
}

export function readPatterns(
  push: InputNode | undefined,
  key: string,
  notes: Notes,
): string[] | undefined {
  const ignoreKey = `${key}-ignore`;
  const [listed, ignored] = [at(push, key), at(push, ignoreKey)];
  const node = listed ?? ignored;
  if (node === undefined) return undefined;
  if (listed !== undefined && ignored !== undefined)
    refuse(ignored, ignoreKey, `left out beside \`${key}\``, notes);
  const usedKey = listed === undefined ? ignoreKey : key;
  const patterns = scalarsAt(push, usedKey, notes).map((item) => textOf(item)!);
  if (key !== 'paths' && (patterns.length > PATTERNS_MAX || !patterns.every(isPattern)))
    return refuse(node, usedKey, `a list of at most ${PATTERNS_MAX} valid patterns`, notes);
  if (listed !== undefined) return patterns;
  return ['**', ...patterns.map((each) => (each.startsWith('!') ? each.slice(1) : `!${each}`))];
}

/** Whether the patterns are valid under `on` in a pipeline, and mean the same there. */
export function isPortable(patterns: readonly string[], key: string): boolean {
  const [form, differs] = key === 'paths' ? [pathForm, /[+{]/] : [refForm, /[+{]|\*\*\//];
  const fits = (each: string): boolean =>
    each.length <= NAME_LENGTH_MAX && form.pattern.test(each) && !differs.test(each);
  const selects = patterns.some((each) => !each.startsWith('!'));
  return selects && patterns.length <= WEBHOOK_ENTRIES_MAX && patterns.every(fits);
}

function isPattern(pattern: string): boolean {
  const tokens = Array.from(pattern.replace(/^!/, '').matchAll(TOKEN), ([token]) => token);
  const ranges = Array.from(pattern.matchAll(/\[[^\]]*\]/g), ([set]) => set).join('');
  return (
    tokens.length > 0 &&
    !pattern.includes('${{') &&
    tokens.every((token) => !/^[\\[?+]$/.test(token)) &&
    [...ranges.matchAll(/(\w)-(\w)/g)].every(([, from, to]) => from! <= to!)
  );
}

/**
 * Returns the condition that `subject` is `prefix` followed by a name that the patterns select, or
 * undefined if they select nothing.
 */
export function selection(
  subject: string,
  prefix: string,
  patterns: readonly string[],
): string | undefined {
  let condition: string | undefined;
  for (const pattern of patterns) {
    const name = pattern.replace(/^!/, '');
    const test = /[*?+[\\]/.test(name)
      ? `matches(${subject}, ${literal(`^${prefix}${regexOf(name)}$`)})`
      : `equals(${subject}, ${literal(prefix + name)})`;
    if (name === pattern) condition = condition === undefined ? test : `${condition} || ${test}`;
    else if (condition !== undefined) condition = allOf([condition, `!${test}`]);
  }
  return condition;
}

/** Returns the condition that the filters select a ref, or '' if they select none. */
export function refSelection(
  ref: string,
  { branches = [], tags = [] }: Partial<RefFilters> = {},
): string {
  const tests = [selection(ref, 'refs/heads/', branches), selection(ref, 'refs/tags/', tags)];
  return tests.filter(Boolean).join(' || ');
}

function regexOf(pattern: string): string {
  return pattern.replaceAll(TOKEN, (token) => {
    if (token.startsWith('*')) return { '**/': '(.*/)?', '**': '.*' }[token] ?? '[^/]*';
    if (token.startsWith('[')) return token;
    const [character = '', ...quantifier] = Array.from(token.replace(/^\\/, ''));
    return character.replace(/[\\^$.*+?()[\]{}|]/, '\\$&') + quantifier.join('');
  });
}
