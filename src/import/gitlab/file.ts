/** Resolves `include`, `extends`, `!reference` and `default` of a GitLab CI file, in that order. */
import type { InputEntry, InputMap, InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { STEPS_PER_CHARACTER, STEPS_PER_EXPANSION } from '../limits.ts';
import { harmless } from '../notes.ts';
import type { Sources } from '../sources.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  markRead,
  subtreeText,
  textOf,
  yamlValueOf,
  type YamlMap,
} from '../yaml-access.ts';
import { INPUT, REFERENCE, withInputs } from './inputs.ts';
import type { Reader } from './reader.ts';

/** The job keys that may also be set for all jobs at the top level, instead of under `default`. */
const LEGACY_DEFAULTS = ['after_script', 'before_script', 'cache', 'image', 'services'];
export const DEFAULTS = [
  ...LEGACY_DEFAULTS,
  ...'artifacts hooks id_tokens interruptible retry tags timeout'.split(' '),
];
const GLOBAL_KEYS = new Set([
  ...LEGACY_DEFAULTS,
  ...'default include stages variables workflow'.split(' '),
]);
const REFERENCE_DEPTH_MAX = 10;
const EXTENDS_DEPTH_MAX = 11;
const INCLUDE_DEPTH_MAX = 20;
const STEPS_PER_REFERENCE = 5000;
const STEPS_PER_MERGED_KEY = 20;

export function isJob({ key }: InputEntry): boolean {
  return !GLOBAL_KEYS.has(key) && !key.startsWith('.');
}

export class GitlabFile {
  readonly #read: Reader;
  readonly #sources: Sources;
  readonly #top: ReadonlyMap<string, InputEntry>;
  /** The keys of the file that are not jobs. */
  readonly globals: InputMap;
  readonly #defaults: readonly InputEntry[];

  constructor(root: InputMap, read: Reader, sources: Sources) {
    this.#read = read;
    this.#sources = sources;
    const entries = entriesOf(this.#withIncluded(root, 0));
    this.#top = new Map(entries.map((entry) => [entry.key, entry]));
    const globals = entries.filter(({ key }) => GLOBAL_KEYS.has(key) && key !== 'include');
    this.globals = this.#resolved({ ...root, entries: globals }, 0) as InputMap;
    const defaults = read.map(at(this.globals, 'default'));
    for (const { key, value } of entriesOf(defaults))
      if (!DEFAULTS.includes(key))
        read.invalid(value, `${quote(key)} in a job, not in \`default\``);
    this.#defaults = [
      ...entriesOf(this.globals).filter(({ key }) => LEGACY_DEFAULTS.includes(key)),
      ...entriesOf(defaults).filter(({ key }) => DEFAULTS.includes(key)),
    ];
  }

  get jobs(): InputEntry[] {
    return [...this.#top.values()].filter(isJob);
  }

  /** The text of all values, for finding out whether anything mentions a name. */
  get text(): string {
    return Array.from(this.#top.values(), ({ value }) => subtreeText(value)).join('\n');
  }

  /** Returns a job with everything that it extends, refers to and inherits. */
  job(written: InputNode): InputMap {
    if (written.kind !== 'map') {
      this.#read.invalid(written, 'a job, or start the key with a dot');
      return { kind: 'map', span: written.span, entries: [] };
    }
    const own = this.#resolved(this.#extended(written, 0), 0) as InputMap;
    const isInherited = inherits(own, 'default', this.#read, DEFAULTS);
    const inherited = this.#defaults.filter(({ key }) => isInherited(key) && !has(own, key));
    const entries = new Map([...own.entries, ...inherited].map((entry) => [entry.key, entry]));
    return { ...own, entries: [...entries.values()] };
  }

  #extended(job: InputMap, depth: number): InputMap {
    let result: InputMap = { ...job, entries: [] };
    for (const item of itemsOf(at(job, 'extends'))) {
      const name = this.#read.text(item) ?? '';
      const parent = this.#top.get(name)?.value;
      chargePipeline(STEPS_PER_EXPANSION, 'extending its jobs');
      if (parent?.kind === 'map' && depth < EXTENDS_DEPTH_MAX)
        result = merged(result, this.#extended(parent, depth + 1));
      else
        this.#read.notes.attention(
          item,
          `the job ${quote(name)} in \`extends\` ${parent?.kind === 'map' ? 'extends itself, or is nested too deeply' : 'is not defined'}`,
          'add its keys to the module',
        );
    }
    return merged(result, job);
  }

  /** Replaces every `!reference`, and reports every input that has no value. */
  #resolved(node: InputNode, depth: number): InputNode {
    const text = textOf(node) ?? '';
    chargePipeline(STEPS_PER_EXPANSION + STEPS_PER_CHARACTER * text.length, 'expanding its jobs');
    for (const [input] of text.matchAll(INPUT))
      if (input.includes('inputs.'))
        this.#read.notes.attention(
          node,
          `${quote(input)} has no valid value`,
          'write the value in its place, or give the input a default and import again',
        );
    if (node.kind === 'map') {
      const entries = entriesOf(node).map((entry) => ({
        ...entry,
        value: this.#resolved(entry.value, depth),
      }));
      return { ...node, entries };
    }
    if (node.kind !== 'list') return node;
    const [first, name = '', ...keys] = node.items.map((item) => textOf(item) ?? '');
    if (first !== REFERENCE)
      return { ...node, items: node.items.map((item) => this.#resolved(item, depth)) };
    chargePipeline(STEPS_PER_REFERENCE, 'expanding its references');
    const top = this.#top.get(name)?.value;
    const found = keys.reduce(
      (map: InputNode | undefined, key) => entriesOf(map).find((entry) => entry.key === key)?.value,
      top?.kind === 'map' && !GLOBAL_KEYS.has(name) ? this.#extended(top, 0) : top,
    );
    if (found !== undefined && depth < REFERENCE_DEPTH_MAX) return this.#resolved(found, depth + 1);
    this.#read.notes.attention(
      node,
      `the reference to ${quote([name, ...keys].join(':'))} ${found === undefined ? 'finds nothing' : 'is nested too deeply'}`,
      'write what it stands for',
    );
    return { ...node, items: [] };
  }

  /** Merges the included files into `root`, whose own keys take precedence. */
  #withIncluded(root: InputMap, depth: number): InputMap {
    let result: InputMap = { ...root, entries: [] };
    for (const item of itemsOf(at(root, 'include'))) {
      const found = this.#included(item, depth);
      if (found !== undefined) result = merged(result, this.#withIncluded(found, depth + 1));
    }
    return merged(result, root);
  }

  #included(item: InputNode, depth: number): InputMap | undefined {
    const { notes } = this.#read;
    const file = localFileOf(item);
    let found: InputNode | string = 'is not in this repository';
    if (depth >= INCLUDE_DEPTH_MAX) found = 'includes itself, or is nested too deeply';
    else if (file !== undefined && /[*$]/.test(file)) found = 'has a wildcard or a variable';
    else if (file !== undefined) {
      const given = this.#read.map(at(item, 'inputs'));
      const inputs = given === undefined ? {} : (yamlValueOf(given) as YamlMap);
      found = this.#sources.readIncluded(file, (text) => withInputs(text, inputs));
    }
    if (typeof found !== 'string' && found.kind === 'map') {
      const rules = 'the file was included; add the conditions to the `if` of its modules';
      notes.unread(item, { rules, cache: harmless }, 'include');
      return found;
    }
    notes.attention(
      markRead(item),
      `the include ${quote(subtreeText(item).replaceAll('\n', ' '))} ${typeof found === 'string' ? found : 'is not a YAML map'}`,
      'it may add or change any job; include a local copy by its path, and import again',
    );
    return undefined;
  }
}

/** Returns the path in the repository that an entry of `include` names, if it is local. */
export function localFileOf(item: InputNode): string | undefined {
  const file = textOf(item.kind === 'map' ? at(item, 'local') : item);
  return file === undefined || /^\w+:\/\//.test(file) ? undefined : file.replace(/^\/+/, '');
}

/** Reads `inherit:default` or `inherit:variables` of a job. */
export function inherits(
  job: InputNode,
  key: 'default' | 'variables',
  read: Reader,
  allowed?: readonly string[],
): (name: string) => boolean {
  const node = at(read.map(at(job, 'inherit')), key);
  if (node?.kind !== 'list') {
    const isAll = read.flag(node) ?? true;
    return () => isAll;
  }
  const names = node.items.map((item) => (allowed ? read.oneOf(item, allowed) : read.text(item)));
  return (name) => names.includes(name);
}

/** Merges maps recursively. For any other kind of value, `above` replaces `below`. */
function merged(below: InputMap, above: InputMap): InputMap {
  const entries = new Map(entriesOf(below).map((entry) => [entry.key, entry]));
  for (const entry of entriesOf(above)) {
    const under = entries.get(entry.key)?.value;
    const value =
      under?.kind === 'map' && entry.value.kind === 'map'
        ? merged(under, entry.value)
        : entry.value;
    entries.set(entry.key, { ...entry, value });
  }
  chargePipeline(STEPS_PER_MERGED_KEY * entries.size, 'merging its jobs');
  return { ...above, entries: [...entries.values()] };
}
