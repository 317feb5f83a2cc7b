/** Builds the YAML of an imported pipeline: ordered keys with comments between them. */
import { stringify } from 'yaml';
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import { ALIAS_NODES_MAX } from '../pipeline/limits.ts';
import { escapeControls, hasControls } from '../terminal/sanitize.ts';
import type { YamlValue } from './yaml-access.ts';

/** Lists and maps of up to this many characters are written on one line, in flow style. */
const FLOW_LENGTH_MAX = 100;
/** A key and value that are shorter than this are easier to read than an alias. */
const ALIAS_LENGTH_MIN = 45;

/** A list of drafts is written in block style, as steps are. */
type DraftValue = YamlValue | Draft | readonly Draft[];

interface Entry {
  readonly key: string;
  readonly value: DraftValue;
  readonly comments: readonly string[];
  /** An anchor, `&NAME`, before the value, or an alias, `*NAME`, in its place. */
  mark?: string;
}

export class Draft {
  readonly #entries: Entry[] = [];
  readonly #lead: string[] = [];
  #comments: string[] = [];

  /** Appends a key. Does nothing if the value is undefined, an empty list or an empty map. */
  set(key: string, value: DraftValue | undefined): this {
    if (value === undefined || isEmpty(value)) return this;
    this.#entries.push({ key, value, comments: this.#comments });
    this.#comments = [];
    return this;
  }

  /** Like `set`, but makes the key the first one. */
  prepend(key: string, value: DraftValue): this {
    if (!isEmpty(value)) this.#entries.unshift({ key, value, comments: [] });
    return this;
  }

  get(key: string): DraftValue | undefined {
    return this.#entries.find((entry) => entry.key === key)?.value;
  }

  /** Removes a key, and returns its value. */
  take(key: string): DraftValue | undefined {
    const at = this.#entries.findIndex((entry) => entry.key === key);
    return at === -1 ? undefined : this.#entries.splice(at, 1)[0]!.value;
  }

  get values(): readonly DraftValue[] {
    return this.#entries.map(({ value }) => value);
  }

  /** Adds comments above the next key, or at the end if no key follows. */
  comment(...texts: readonly string[]): this {
    this.#comments.push(...texts);
    return this;
  }

  /** Adds comments above the first key, after those of earlier `lead` calls. */
  lead(...texts: readonly string[]): this {
    this.#lead.push(...texts);
    return this;
  }

  /** Appends all keys and comments of another draft. */
  append(other: Draft): this {
    this.comment(...other.#lead);
    for (const { key, value, comments } of other.#entries)
      this.comment(...comments).set(key, value);
    return this.comment(...other.#comments);
  }

  /** Writes a value that several modules have under one of `keys` once, with a YAML anchor. */
  share(keys: readonly string[]): void {
    const firsts = new Map<string, { readonly first: Entry; readonly name: string }>();
    let length = 0;
    for (const { key: module, value } of this.#entries) {
      // Editing a module for its `todo` must not change others.
      if (!(value instanceof Draft) || value.get('todo') !== undefined) continue;
      for (const entry of value.#entries.filter(({ key }) => keys.includes(key))) {
        const text = Draft.#linesOfEntry(entry, '').join('\n');
        const own = { first: entry, name: `${module}-${entry.key}` };
        const { first, name } = getOrCreate(firsts, text, () => own);
        if (first === entry || text.length < ALIAS_LENGTH_MIN) continue;
        length += text.length;
        if (length > ALIAS_NODES_MAX) return;
        first.mark = `&${name}`;
        entry.mark = `*${name}`;
      }
    }
  }

  get isEmpty(): boolean {
    return this.#entries.length + this.#comments.length + this.#lead.length === 0;
  }

  /** Returns the number of keys in the nested draft under `key`, or 0 if there is none. */
  count(key: string): number {
    const value = this.get(key);
    return value instanceof Draft ? value.#entries.length : 0;
  }

  toYaml(): string {
    // Escaping the whole text is safe, because control characters occur only in comments and
    // double-quoted strings.
    return escapeControls(`${this.#lines('').join('\n')}\n`);
  }

  /** @param isSpaced Whether to put an empty line between the keys. */
  #lines(indent: string, isSpaced = false): string[] {
    const comment = (text: string): string => `${indent}# ${text}`.trimEnd();
    const lines = this.#entries.flatMap((entry, at) => [
      ...(at > 0 && (isSpaced || (indent === '' && entry.value instanceof Draft)) ? [''] : []),
      ...entry.comments.map(comment),
      ...Draft.#linesOfEntry(entry, indent),
    ]);
    return [...this.#lead.map(comment), ...lines, ...this.#comments.map(comment)];
  }

  static #linesOfEntry(
    { key, value, mark = '' }: Omit<Entry, 'comments'>,
    indent: string,
  ): string[] {
    const start = `${indent}${scalar(key)}: ${mark}`.trimEnd();
    if (mark.startsWith('*')) return [start];
    if (value instanceof Draft)
      return [start, ...value.#lines(`${indent}  `, indent === '' && key === 'modules')];
    const inner = `${indent}  `;
    if (isDraftList(value)) return [start, ...value.flatMap((item) => item.#linesOfItem(inner))];
    if (typeof value === 'string' && value.includes('\n'))
      return [`${start} ${block(value, indent, key === 'run')}`];
    const line = inline(value);
    const isShort = line.length <= FLOW_LENGTH_MAX && !/\\n|\$\{\{/.test(line);
    if (typeof value !== 'object' || value === null || isShort) return [`${start} ${line}`];
    if (Array.isArray(value))
      return [start, ...value.map(inline).map((item) => `${inner}- ${item}`)];
    const entries = Object.entries(value).map(([name, each]) => ({ key: name, value: each }));
    return [start, ...entries.flatMap((entry) => Draft.#linesOfEntry(entry, inner))];
  }

  /** A draft without keys is only its comments. */
  #linesOfItem(indent: string): string[] {
    const lines = this.#lines(`${indent}  `);
    const first = lines.findIndex((line) => !line.startsWith('#', indent.length + 2));
    return lines.map((line, at) => {
      if (at === first) return `${indent}- ${line.slice(indent.length + 2)}`;
      return first === -1 || at < first ? line.slice(2) : line;
    });
  }
}

function isDraftList(value: DraftValue): value is readonly Draft[] {
  return Array.isArray(value) && value[0] instanceof Draft;
}

function isEmpty(value: DraftValue): boolean {
  if (value instanceof Draft) return value.isEmpty;
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

function inline(value: YamlValue): string {
  return typeof value === 'string' ? scalar(value, null) : flow(value);
}

/** Formats multi-line text as a YAML block scalar. */
function block(text: string, indent: string, isScript: boolean): string {
  const body = text.replace(/\n+$/, '');
  // A value must keep its exact ending, which does not matter to a script.
  const ending = isScript || text === `${body}\n` ? '' : text === body ? '-' : undefined;
  // A block scalar cannot preserve control characters or a leading newline, so fall back to a
  // quoted string.
  if (ending === undefined || /[^\n\t\P{C}]|^\n/u.test(body) || hasControls(body))
    return JSON.stringify(text);
  return `${body.startsWith(' ') ? '|2' : '|'}${ending}\n${body.replaceAll(/^(?=.)/gm, `${indent}  `)}`;
}

function flow(value: YamlValue): string {
  if (typeof value !== 'object' || value === null) return scalar(value);
  if (Array.isArray(value)) return `[${(value as readonly YamlValue[]).map(flow).join(', ')}]`;
  const entries = Object.entries(value).map(([key, each]) => `${scalar(key)}: ${flow(each)}`);
  return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
}

/**
 * Formats a scalar on one line.
 * @param within `flow` if the result must also be valid inside a flow collection.
 */
function scalar(value: string | number | boolean | null, within: 'flow' | null = 'flow'): string {
  if (typeof value === 'string' && WORD.test(value)) return yamlWord(value);
  const options = { flowCollectionPadding: false, lineWidth: 0 };
  const text =
    within === 'flow'
      ? stringify([value], { ...options, collectionStyle: 'flow' })
          .trim()
          .slice(1, -1)
      : stringify([value], options).slice(2, -1);
  return text.includes('\n') || hasControls(text) ? JSON.stringify(value) : text;
}

/** Formats a name, with quotes unless it is a plain word. */
export function yamlWord(text: string): string {
  return WORD.test(text) && !yamlWords.has(text.toLowerCase()) ? text : JSON.stringify(text);
}

const WORD = /^[A-Za-z_][\w./-]*$/;
/** Words that YAML 1.1 parsers read as a boolean or null unless they are quoted. */
const yamlWords = new Set(['true', 'false', 'null', 'yes', 'no', 'on', 'off', 'y', 'n']);
