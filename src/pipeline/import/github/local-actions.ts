/** Inlines local actions (`uses: ./path`): the action's steps replace the step that uses it. */
import { ExpressionProblem, hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import type { InputEntry, InputNode } from '../../text/input.ts';
import {
  asExpression,
  literal,
  renamed,
  renamedTemplate,
  type Rename,
} from '../../expressions/renaming.ts';
import { chargePipeline } from '../../work-limit.ts';
import { allOf } from '../all-of.ts';
import { STEPS_PER_CHARACTER, STEPS_PER_EXPANSION } from '../limits.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  readEntries,
  textAt,
  subtreeText,
  textOf,
} from '../yaml-access.ts';
import type { ImportContext } from '../import-context.ts';
import { word } from '../shell-text.ts';
import { bare } from './expressions.ts';

const DEPTH_MAX = 10;

/** Returns the job with its local actions inlined and the references to their outputs rewritten. */
export function inlineLocalActions(job: InputNode, reading: ImportContext): InputNode {
  const writer = new Writer(reading);
  const steps = at(job, 'steps');
  if (steps === undefined || !itemsOf(steps).some((step) => isOwn(step))) return job;
  const written = writer.steps(itemsOf(steps), '', 0);
  const all = replaced(job, 'steps', { ...steps, kind: 'list', items: written });
  return writer.outputs.size === 0 ? all : withTexts(all, writer.outputsAnew);
}

function isOwn(step: InputNode): boolean {
  return has(step, 'uses') && textAt(step, 'uses')?.startsWith('./') === true;
}

class Writer {
  readonly #reading: ImportContext;
  /**
   * The expressions that replace `steps.ID.outputs.NAME` for inlined actions, keyed by `ID NAME`.
   */
  readonly outputs = new Map<string, string>();

  constructor(reading: ImportContext) {
    this.#reading = reading;
  }

  readonly outputsAnew: Rename = (context, [step, section, name]) => {
    const found =
      context === 'steps' && section === 'outputs'
        ? this.outputs.get(`${step} ${name}`)
        : undefined;
    return found === undefined ? undefined : { text: found, parts: 3 };
  };

  steps(steps: readonly InputNode[], prefix: string, depth: number): InputNode[] {
    return steps.flatMap((step, index) => {
      chargePipeline(
        STEPS_PER_EXPANSION + STEPS_PER_CHARACTER * subtreeText(step).length,
        'expanding its actions',
      );
      const path = isOwn(step) ? textAt(step, 'uses')!.replace(/^\.\/|\/$/g, '') : undefined;
      const action = path === undefined || depth > DEPTH_MAX ? undefined : this.#read(path);
      if (action === undefined) return [step];
      const id = textAt(step, 'id') ?? `${prefix}${index + 1}`;
      return this.#stepsOf({ step, action, path: path!, id }, depth);
    });
  }

  #read(path: string): InputNode | undefined {
    for (const name of ['action.yml', 'action.yaml']) {
      const found = this.#reading.sources.readIncluded(`${path}/${name}`);
      if (typeof found !== 'string') return found;
    }
    return undefined;
  }

  #stepsOf(use: Use, depth: number): InputNode[] {
    const { step, action, path, id } = use;
    const runs = at(action, 'runs');
    const inputs = inputsOf(use);
    const main = textAt(runs, 'main');
    if (main !== undefined) return [scriptOf(use, inputs, `${path}/${main}`)];
    if (textAt(runs, 'using') !== 'composite') return [step];
    const rename: Rename = (context, [first]) => {
      if (first === undefined) return undefined;
      if (context === 'inputs') return { text: inputs.get(first) ?? "''", parts: 1 };
      if (context === 'github' && first === 'action_path') return { text: literal(path), parts: 1 };
      return context === 'steps' ? { text: `steps.${id}_${first}`, parts: 1 } : undefined;
    };
    const inner = this.steps(
      itemsOf(at(runs, 'steps')).map((each) => withIdOf(withTexts(each, rename), id)),
      `${id}_`,
      depth + 1,
    );
    for (const { key, value } of readEntries(at(action, 'outputs'))) {
      const text = withName(textAt(value, 'value') ?? '', rename);
      this.outputs.set(`${id} ${key}`, asPart(withName(text, this.outputsAnew)));
    }
    return inner.map((each) => within(each, step));
  }
}

interface Use {
  readonly step: InputNode;
  readonly action: InputNode;
  readonly path: string;
  readonly id: string;
}

/** Returns the value of each of the action's inputs as an expression. */
function inputsOf({ step, action }: Use): ReadonlyMap<string, string> {
  const given = new Map(readEntries(at(step, 'with')).map(({ key, value }) => [key, value]));
  return new Map(
    readEntries(at(action, 'inputs')).map(({ key, value }) => {
      const text = textOf(given.get(key)) ?? textAt(value, 'default') ?? '';
      return [key, asPart(text)];
    }),
  );
}

/**
 * Returns a `run` step for a JavaScript action, which reads its inputs from `INPUT_*` environment
 * variables.
 */
function scriptOf({ step }: Use, inputs: ReadonlyMap<string, string>, main: string): InputNode {
  const variables = Array.from(
    inputs,
    ([name, value]) => `"INPUT_${name.toUpperCase().replaceAll(' ', '_')}=\${{ ${value} }}"`,
  );
  const run = ['env', ...variables, 'node', word(main)].join(' ');
  return replaced(step, 'run', textNode(run, step), ['uses', 'with']);
}

function textNode(text: string, { span }: InputNode): InputNode {
  return { kind: 'scalar', span, value: text, source: text };
}

function withIdOf(step: InputNode, id: string): InputNode {
  const own = textAt(step, 'id');
  return own === undefined ? step : replaced(step, 'id', textNode(`${id}_${own}`, step));
}

/** Applies the `if` and `env` of the calling step, `outer`, to one step of the inlined action. */
function within(step: InputNode, outer: InputNode): InputNode {
  const conditions = [outer, step].flatMap((each) => {
    const text = textAt(each, 'if');
    return text === undefined ? [] : [bare(text).trim()];
  });
  const env = [...readEntries(at(outer, 'env')), ...entriesOf(at(step, 'env'))];
  const unique = [...new Map(env.map((entry) => [entry.key, entry])).values()];
  const conditional =
    conditions.length === 0
      ? step
      : replaced(step, 'if', textNode(allOf(conditions), at(step, 'if') ?? outer));
  return unique.length === 0
    ? conditional
    : replaced(conditional, 'env', { kind: 'map', span: outer.span, entries: unique });
}

function replaced(
  node: InputNode,
  key: string,
  value: InputNode,
  without: readonly string[] = [],
): InputNode {
  const entries = entriesOf(node).filter((entry) => !without.includes(entry.key));
  const keySpan = entries.find((entry) => entry.key === key)?.keySpan ?? { ...node.span };
  const entry: InputEntry = { key, keySpan, value };
  const has = entries.some((each) => each.key === key);
  return {
    kind: 'map',
    span: node.span,
    entries: has ? entries.map((each) => (each.key === key ? entry : each)) : [...entries, entry],
  };
}

/** Returns a copy of the YAML tree with `rename` applied to every expression. */
function withTexts(node: InputNode, rename: Rename, key = ''): InputNode {
  if (node.kind === 'list')
    return { ...node, items: node.items.map((each) => withTexts(each, rename)) };
  if (node.kind === 'map')
    return {
      ...node,
      entries: node.entries.map((entry) => ({
        ...entry,
        value: withTexts(entry.value, rename, entry.key),
      })),
    };
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return node;
  // The value of `if` is an expression even without `${{ }}`.
  if (key !== 'if')
    return hasExpression(node.value) ? textNode(withName(node.value, rename), node) : node;
  const text = bare(node.value);
  return textNode(sound(() => renamed(text, rename)) ?? text, node);
}

function withName(template: string, rename: Rename): string {
  return sound(() => renamedTemplate(template, rename)) ?? template;
}

/**
 * Converts text with `${{ }}` expressions into an operand for a larger expression. The names in it
 * are not validated yet.
 */
function asPart(template: string): string {
  const parts = sound(() => parseTemplate(template)) ?? [];
  const [only] = parts;
  if (parts.length !== 1 || only?.kind !== 'expression')
    return sound(() => asExpression(template)) ?? literal(template);
  const text = only.text.trim();
  return /^[\w.-]+$/.test(text) ? text : `(${text})`;
}

/**
 * Calls `read` and returns undefined if the expression is invalid. The error is reported later,
 * when the step is translated.
 */
function sound<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ExpressionProblem) return undefined;
    throw error;
  }
}
