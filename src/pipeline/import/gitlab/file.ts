/** A GitLab CI file with its `include`, `extends`, `default` and global variables resolved. */
import type { InputEntry, InputMap, InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { asTemplate, literal } from '../../expressions/renaming.ts';
import { chargePipeline } from '../../work-limit.ts';
import { STEPS_PER_CHARACTER, STEPS_PER_EXPANSION } from '../limits.ts';
import {
  at,
  entriesOf,
  itemsOf,
  readEntries,
  yamlValueOf,
  markRead,
  textAt,
  textOf,
  textsOf,
  type YamlValue,
} from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import { withInputs } from './inputs.ts';

/** The job keys that can be inherited from `default` or from the top level of the file. */
const inherited =
  'after_script before_script cache hooks id_tokens image services artifacts retry tags timeout interruptible'.split(
    ' ',
  );
const globalKeys = new Set(
  'after_script before_script cache default image include services spec stages variables workflow'.split(
    ' ',
  ),
);
/** Variables that come from the node's environment and therefore never become parameters. */
const ofTheMachine = new Set(['HOME', 'PATH', 'PWD', 'SHELL', 'TMPDIR', 'USER']);
const SCRIPT_DEPTH_MAX = 10;
const INCLUDE_DEPTH_MAX = 20;

export function isJob({ key, value }: InputEntry): boolean {
  return !globalKeys.has(key) && !key.startsWith('.') && value.kind === 'map';
}

interface Variable {
  readonly text: string;
  /** Whether the variable becomes a pipeline parameter. */
  readonly isParam: boolean;
}

export class GitlabFile {
  readonly root: InputMap;
  readonly notes: Notes;
  readonly params = new Map<string, YamlValue>();
  readonly variables: ReadonlyMap<string, Variable>;
  /** The `CI_*` and `GITLAB_*` variables that the scripts use. */
  readonly used = new Set<string>();
  readonly #extended = new Map<string, InputMap>();

  constructor(root: InputNode, reading: ImportContext) {
    this.notes = reading.notes;
    this.root = withIncluded(root as InputMap, reading);
    this.variables = this.#variables();
  }

  /** Returns the job merged with the jobs that it extends and the defaults that it inherits. */
  jobOf(name: string, node: InputMap): InputMap {
    const own = this.resolved(name, node);
    if (textAt(own, 'inherit', 'default') === 'false') return own;
    const wanted = at(own, 'inherit', 'default');
    const chosen = wanted?.kind === 'list' ? textsOf(wanted) : inherited;
    const entries = inherited.flatMap((key) => {
      if (!chosen.includes(key) || entriesOf(own).some((entry) => entry.key === key)) return [];
      const of = (from: InputNode | undefined): InputEntry | undefined =>
        entriesOf(from).find((entry) => entry.key === key);
      return (
        of(at(this.root, 'default')) ?? (globalKeys.has(key) ? of(this.root) : undefined) ?? []
      );
    });
    return { ...own, entries: [...entriesOf(own), ...entries] };
  }

  resolved(name: string, node: InputMap, within: readonly string[] = []): InputMap {
    const known = this.#extended.get(name);
    if (known !== undefined) return known;
    let result: InputMap = { ...node, entries: [] };
    for (const item of itemsOf(at(node, 'extends'))) {
      const parent = textOf(item) ?? '';
      const found = entriesOf(this.root).find(({ key }) => key === parent)?.value;
      if (found?.kind !== 'map' || within.includes(parent))
        this.notes.add(
          item,
          `\`extends: ${parent}\` was ignored`,
          found === undefined
            ? 'that job is not defined; add it to this file'
            : 'a job cannot extend itself',
        );
      else result = merged(result, this.resolved(parent, found, [...within, name]));
    }
    result = merged(result, node);
    this.#extended.set(name, result);
    return result;
  }

  /**
   * Returns the expression for a variable: a string literal for a constant global variable, and
   * otherwise a parameter, which is added on first use.
   */
  lookup(name: string, node: InputNode): string {
    const known = this.variables.get(name);
    if (known?.isParam === false && !known.text.includes('$')) return literal(known.text);
    if (!this.params.has(name)) {
      this.params.set(name, { required: false });
      this.notes.add(
        node,
        `\`$${name}\` is set by GitLab`,
        `it became a parameter, which is empty unless you pass -p ${name}=VALUE`,
      );
    }
    return `params.${name}`;
  }

  /** Converts GitLab variables into `env` entries, turning `$NAME` references into expressions. */
  env(variables: ReadonlyMap<string, string>): Record<string, string> {
    return Object.fromEntries(
      Array.from(variables, ([name, text]) => [name, this.#value(name, text, variables)]),
    );
  }

  #value(name: string, text: string, variables: ReadonlyMap<string, string>): string {
    return asTemplate(text).replaceAll(
      /\$\$|\$\{?([A-Za-z_]\w*)\}?/g,
      (whole, other: string | undefined) => {
        if (other === undefined) return '$';
        if (other === 'CI_PROJECT_DIR') return '.';
        if (variables.has(other) || this.variables.has(other))
          return other === name ? '' : `\${{ env.${other} }}`;
        return ofTheMachine.has(other) ? whole : `\${{ ${this.lookup(other, this.root)} }}`;
      },
    );
  }

  /**
   * Flattens a script into lines. Expands nested lists and `!reference [JOB, KEY]`, which has been
   * parsed as an ordinary list.
   */
  script(node: InputNode | undefined, depth = 0): string[] {
    if (node === undefined) return [];
    const length = textOf(node)?.length ?? 0;
    chargePipeline(STEPS_PER_EXPANSION + STEPS_PER_CHARACTER * length, 'expanding its scripts');
    if (depth > SCRIPT_DEPTH_MAX) return [];
    if (node.kind !== 'list') {
      const text = (textOf(node) ?? '').trimEnd();
      for (const [name] of text.matchAll(/(?<=\$\{?)(?:CI|GITLAB)_\w+/g)) this.used.add(name);
      return [asTemplate(text)];
    }
    const [job, ...keys] = node.items.map((item) => textOf(item));
    const referred = entriesOf(this.root).find(({ key }) => key === job)?.value;
    if (referred?.kind === 'map' && keys.length > 0 && keys.every((key) => key !== undefined)) {
      const found = at(this.resolved(job!, referred), ...keys);
      if (found !== undefined) return this.script(found, depth + 1);
    }
    return node.items.flatMap((item) => this.script(item, depth + 1));
  }

  /**
   * Reads the global variables. Those with a description become parameters, because GitLab prompts
   * for them when a pipeline is started manually.
   */
  #variables(): ReadonlyMap<string, Variable> {
    return new Map(
      readEntries(at(this.root, 'variables')).map(({ key, value }) => {
        const text = textOf(value) ?? textAt(value, 'value') ?? '';
        const description = textAt(value, 'description');
        const options = textsOf(at(value, 'options'));
        const isParam = description !== undefined && !text.includes('$');
        if (isParam)
          this.params.set(key, {
            default: text,
            ...(options.length === 0 ? {} : { enum: options }),
            description,
          });
        return [key, { text, isParam }];
      }),
    );
  }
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
  return { ...above, entries: [...entries.values()] };
}

/**
 * Merges included local files into `root`, whose own keys take precedence. Other kinds of `include`
 * are reported as unsupported.
 */
function withIncluded(root: InputMap, reading: ImportContext, depth = 0): InputMap {
  let result: InputMap = { ...root, entries: [] };
  for (const item of itemsOf(at(root, 'include'))) {
    const written = textOf(item) ?? textAt(item, 'local');
    const file = written === undefined || /^\w+:\/\//.test(written) ? undefined : written;
    const found =
      file === undefined || depth > INCLUDE_DEPTH_MAX
        ? 'is not in this repository'
        : reading.sources.readIncluded(file.replace(/^\/+/, ''), (text) =>
            withInputs(text, inputsOf(item)),
          );
    if (typeof found !== 'string' && found.kind === 'map') {
      result = merged(result, withIncluded(found, reading, depth + 1));
      continue;
    }
    const name = ['project', 'template', 'remote', 'component'].flatMap(
      (key) => textAt(item, key) ?? [],
    );
    markRead(item);
    reading.notes.add(
      item,
      `the include ${quote(written ?? name[0] ?? '')} ${typeof found === 'string' ? found : 'is not a YAML map'}`,
      'copy its content into the file that you import',
    );
  }
  return merged(result, root);
}

function inputsOf(item: InputNode): Readonly<Record<string, YamlValue>> {
  const inputs = at(item, 'inputs');
  return inputs === undefined ? {} : (yamlValueOf(inputs) as Readonly<Record<string, YamlValue>>);
}
