/** Builds the YAML of an imported pipeline: ordered keys with comments between them. */
import { stringify } from 'yaml';
import { escapeControls, hasControls } from '../../terminal/sanitize.ts';
import type { YamlValue } from './yaml-access.ts';

/** Lists and maps of up to this many characters are written on one line, in flow style. */
const FLOW_LENGTH_MAX = 100;

interface Entry {
  readonly key: string;
  readonly value: YamlValue | Draft;
  readonly comments: readonly string[];
}

export class Draft {
  readonly #entries: Entry[] = [];
  readonly #lead: string[] = [];
  #comments: string[] = [];

  /** Appends a key. Does nothing if the value is undefined, an empty list or an empty map. */
  set(key: string, value: YamlValue | Draft | undefined): this {
    if (value === undefined || isEmpty(value)) return this;
    this.#entries.push({ key, value, comments: this.#comments });
    this.#comments = [];
    return this;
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

  get isEmpty(): boolean {
    return this.#entries.length + this.#comments.length + this.#lead.length === 0;
  }

  /** Returns the number of keys in the nested draft under `key`, or 0 if there is none. */
  count(key: string): number {
    const value = this.#entries.find((entry) => entry.key === key)?.value;
    return value instanceof Draft ? value.#entries.length : 0;
  }

  toYaml(): string {
    // Escaping the whole text is safe, because control characters occur only in comments and
    // double-quoted strings.
    return escapeControls(`${this.#lines('').join('\n')}\n`);
  }

  #lines(indent: string): string[] {
    const comment = (text: string): string => `${indent}# ${text}`;
    const lines = this.#entries.flatMap(({ key, value, comments }) => [
      ...comments.map(comment),
      ...(value instanceof Draft
        ? [`${indent}${scalar(key)}:`, ...value.#lines(`${indent}  `)]
        : entryLines(key, value, indent)),
    ]);
    return [...this.#lead.map(comment), ...lines, ...this.#comments.map(comment)];
  }
}

function isEmpty(value: YamlValue | Draft): boolean {
  if (value instanceof Draft) return value.isEmpty;
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

function entryLines(key: string, value: YamlValue, indent: string): string[] {
  const start = `${indent}${scalar(key)}:`;
  if (typeof value === 'string' && value.includes('\n'))
    return [`${start} ${block(value, indent)}`];
  const short = flow(value);
  if (
    typeof value !== 'object' ||
    value === null ||
    (short.length <= FLOW_LENGTH_MAX && !short.includes(String.raw`\n`))
  )
    return [`${start} ${short}`];
  const inner = `${indent}  `;
  if (!Array.isArray(value))
    return [
      start,
      ...Object.entries(value).flatMap(([name, each]) => entryLines(name, each, inner)),
    ];
  return [start, ...(value as readonly YamlValue[]).map((each) => `${inner}- ${flow(each)}`)];
}

/** Formats multi-line text as a YAML block scalar. */
function block(text: string, indent: string): string {
  const body = text.replace(/\n+$/, '');
  // A block scalar cannot preserve control characters or a leading newline, so fall back to a
  // quoted string.
  if (/[^\n\t\P{C}]|^\n/u.test(body) || hasControls(body)) return JSON.stringify(text);
  return `${body.startsWith(' ') ? '|2' : '|'}\n${body.replaceAll(/^(?=.)/gm, `${indent}  `)}`;
}

function flow(value: YamlValue): string {
  if (typeof value !== 'object' || value === null) return scalar(value);
  if (Array.isArray(value)) return `[${(value as readonly YamlValue[]).map(flow).join(', ')}]`;
  const entries = Object.entries(value).map(([key, each]) => `${scalar(key)}: ${flow(each)}`);
  return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
}

/** Formats a scalar so that it is valid anywhere in YAML, including inside flow collections. */
function scalar(value: string | number | boolean | null): string {
  if (
    typeof value === 'string' &&
    /^[A-Za-z_./][\w./-]*$/.test(value) &&
    !yamlWords.has(value.toLowerCase())
  )
    return value;
  const text = stringify([value], {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    lineWidth: 0,
  })
    .trim()
    .slice(1, -1);
  return text.includes('\n') || hasControls(text) ? JSON.stringify(value) : text;
}

/** Words that YAML 1.1 parsers read as a boolean or null unless they are quoted. */
const yamlWords = new Set(['true', 'false', 'null', 'yes', 'no', 'on', 'off', 'y', 'n']);
