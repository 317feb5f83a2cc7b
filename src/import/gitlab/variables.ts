/** Resolves GitLab variables into constant text and expressions. */
import { asExpression, asTemplate } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { and, conditionText, not, type Condition } from '../conditions/condition.ts';
import { STEPS_PER_CHARACTER, STEPS_PER_EXPANSION } from '../limits.ts';
import { isSettableName } from '../shell-text.ts';
import { at, type YamlMap } from '../yaml-access.ts';
import {
  isOfExecution,
  isOfMergeRequest,
  isRef,
  isSecret,
  isUsual,
  type Parameters,
} from './predefined.ts';
import type { Reader } from './reader.ts';

export type Definition = Written | { readonly template: string } | Conditional;
export type Definitions = ReadonlyMap<string, Definition>;

interface Written {
  readonly text: string;
  readonly expand: boolean;
  readonly node: InputNode;
  /** The parameter that a global variable becomes if a condition reads it. */
  readonly parameter?: YamlMap;
}

/** A variable that rules set. The first case that applies counts, even if it has no value. */
interface Conditional {
  readonly cases: readonly (readonly [Condition, Definition | undefined])[];
}

/** A definition, and the one that it overrides. */
interface Layer {
  readonly definition: Definition;
  readonly below: Layer | undefined;
}

/** What a condition sees of a variable. */
export type Operand =
  | { readonly text: string | null }
  | {
      readonly expression: string;
      /** The value that the expression has if the variable is not set. */
      readonly unset?: '' | null;
      /** Declares and returns the parameter that says that '' means set but empty. */
      readonly emptyFlag?: () => string;
    };

const REFERENCE = /\$\$|\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}/g;
const OF_THE_MACHINE = new Set(['HOME', 'HOSTNAME', 'PATH', 'PWD', 'SHELL', 'TMPDIR', 'USER']);
const EXPANSION_DEPTH_MAX = 50;

/** Returns the names of the variables that a text refers to. */
export function referencesIn(text: string): string[] {
  return Array.from(text.matchAll(REFERENCE)).flatMap((match) => match[1] ?? match[2] ?? []);
}

/** Reads a `variables` key. */
export function definitionsOf(
  node: InputNode | undefined,
  read: Reader,
  isGlobal = false,
): Map<string, Definition> {
  const definitions = new Map<string, Definition>();
  for (const { key, keySpan, value } of read.entries(node)) {
    const isMap = value.kind === 'map';
    const text = read.value(isMap ? at(value, 'value') : value) ?? '';
    const expand = read.flag(at(value, 'expand')) ?? true;
    const description = isGlobal ? read.text(at(value, 'description')) : undefined;
    const options = read.list(isGlobal ? at(value, 'options') : undefined);
    const parameter = {
      default: text,
      ...(options === undefined ? {} : { enum: options.map((each) => read.value(each) ?? '') }),
      ...(description === undefined ? {} : { description }),
    };
    const isSettable = isGlobal && !text.includes('$') && !isSecret(key);
    if (isSettableName(key))
      definitions.set(key, { text, expand, node: value, ...(isSettable ? { parameter } : {}) });
    else
      read.notes.attention(
        { span: keySpan },
        `${quote(key)} is not a valid name for an environment variable`,
        `rename it, and set it to ${quote(text)} under \`env\``,
      );
  }
  return definitions;
}

/** Returns the definitions of the variables that the first matching rule sets. */
export function conditionalDefinitions(
  rules: readonly { readonly applies: Condition; readonly variables: Definitions }[],
): Definitions {
  const names = new Set(rules.flatMap(({ variables }) => [...variables.keys()]));
  return new Map(
    Array.from(names, (name) => {
      const used = rules.slice(0, rules.findLastIndex(({ variables }) => variables.has(name)) + 1);
      return [
        name,
        { cases: used.map(({ applies, variables }) => [applies, variables.get(name)]) },
      ];
    }),
  );
}

/** The variables that are visible in one place of a file. */
export class Variables {
  readonly read: Reader;
  readonly parameters: Parameters;
  readonly #layers: ReadonlyMap<string, Layer>;

  constructor(read: Reader, parameters: Parameters, layers = new Map<string, Layer>()) {
    this.read = read;
    this.parameters = parameters;
    this.#layers = layers;
  }

  get names(): string[] {
    return [...this.#layers.keys()];
  }

  has(name: string): boolean {
    return this.#layers.has(name);
  }

  /** Returns these variables with further ones, of which later ones take precedence. */
  with(...more: readonly Definitions[]): Variables {
    const layers = new Map(this.#layers);
    for (const [name, definition] of more.flatMap((each) => [...each]))
      layers.set(name, { definition, below: layers.get(name) });
    chargePipeline(STEPS_PER_EXPANSION + 10 * layers.size, 'expanding its variables');
    return new Variables(this.read, this.parameters, layers);
  }

  /** Returns the text of a variable as it was written, unless rules or an expression decide it. */
  written(name: string): string | undefined {
    const definition = this.#layers.get(name)?.definition;
    return definition !== undefined && 'text' in definition ? definition.text : undefined;
  }

  /** Returns the names that a text refers to, directly or through other variables. */
  reachedFrom(text: string): Set<string> {
    const names = new Set(referencesIn(text));
    const add = (definition: Definition | undefined): void => {
      if (definition === undefined || 'template' in definition) return;
      if ('cases' in definition) for (const [, each] of definition.cases) add(each);
      else if (definition.expand) for (const name of referencesIn(definition.text)) names.add(name);
    };
    for (const name of names)
      for (let layer = this.#layers.get(name); layer !== undefined; layer = layer.below)
        add(layer.definition);
    return names;
  }

  /** Expands the variables in a text. The result is a template that does not read `env`. */
  expand(text: string, node: InputNode): string {
    return this.#expand(text, (name) => this.#template(name, this.#layers.get(name), node, []));
  }

  /** Returns the entry of `env` for a variable, which refers to other variables by name. */
  entry(name: string, node: InputNode): string {
    const layer = this.#layers.get(name);
    const whole = this.#template(name, layer, node, []);
    const { definition } = layer!;
    if (!('text' in definition) || !definition.expand || !whole.includes('${{')) return whole;
    const isCircular = this.reachedFrom(definition.text).has(name);
    if (isCircular || referencesIn(definition.text).length === 0) return whole;
    return this.#expand(definition.text, (other) =>
      this.has(other) || (isUsual(other) && other !== 'CI')
        ? `\${{ env.${other} }}`
        : this.#template(other, undefined, definition.node, []),
    );
  }

  /** Returns the values that a condition may see of a variable, each with when it does. */
  operands(name: string, node: InputNode): (readonly [Condition, Operand])[] {
    const of = (layer: Layer | undefined): (readonly [Condition, Operand])[] => {
      if (layer === undefined) return [[true, this.#outsideOperand(name, node)]];
      const { definition, below } = layer;
      if (!('cases' in definition)) return [[true, this.#operand(name, definition, node)]];
      let isOpen: Condition = true;
      return [...definition.cases, [true, undefined] as const].flatMap(([applies, each]) => {
        const reached = and(isOpen, applies);
        isOpen = and(isOpen, not(applies));
        if (reached === false) return [];
        return of(each === undefined ? below : { definition: each, below }).map(
          ([when, operand]) => [and(reached, when), operand] as const,
        );
      });
    };
    return of(this.#layers.get(name));
  }

  #operand(name: string, definition: Exclude<Definition, Conditional>, node: InputNode): Operand {
    if ('template' in definition) return { expression: asExpression(definition.template) };
    const { text, expand, parameter } = definition;
    if (parameter !== undefined) return { expression: this.parameters.declare(name, parameter) };
    if (expand && referencesIn(text).length > 0)
      this.read.notes.info(
        node,
        `the condition compares \`$${name}\` without expanding the variables in it, as GitLab does`,
        'test those variables directly',
      );
    return { text };
  }

  #outsideOperand(name: string, node: InputNode): Operand {
    if (this.parameters.globals.has(name)) return { text: null };
    if (isSecret(name) || isOfExecution(name)) {
      this.read.notes.attention(
        node,
        `a condition cannot read \`$${name}\`, which ${isSecret(name) ? 'is a secret' : 'exists only while a job runs'}`,
        'write the condition with a parameter',
      );
      return { text: null };
    }
    const expression = this.parameters.variable(name, node, true);
    if (expression.startsWith("'")) return { text: expression.slice(1, -1) };
    if (isRef(name) || (isUsual(name) && isOfMergeRequest(name))) return { expression, unset: '' };
    if (isUsual(name)) return { expression };
    if (this.parameters.declared.get(name)?.['required'] === false)
      return { expression, unset: null };
    const description = `Whether ${name} is set to the empty string, rather than not set`;
    const emptyFlag = (): string =>
      this.parameters.declare(`${name}-is-empty`, { type: 'boolean', default: false, description });
    return { expression, unset: '', emptyFlag };
  }

  #expand(text: string, valueOf: (name: string) => string): string {
    const result = asTemplate(text).replaceAll(REFERENCE, (_, bare?: string, braced?: string) => {
      const name = bare ?? braced;
      const value = name === undefined ? '$' : valueOf(name);
      chargePipeline(STEPS_PER_CHARACTER * value.length, 'expanding its variables');
      return value;
    });
    chargePipeline(STEPS_PER_EXPANSION, 'expanding its variables');
    return result;
  }

  /** @param open The variables that are being expanded. */
  #template(name: string, layer: Layer | undefined, node: InputNode, open: string[]): string {
    if (layer === undefined) return this.#outside(name, node);
    const { definition, below } = layer;
    if ('template' in definition) return definition.template;
    if ('cases' in definition) {
      const valueOf = (each: Definition | undefined): string => {
        if (each !== undefined)
          return this.#template(name, { definition: each, below }, node, open);
        return below === undefined && !isUsual(name) ? '' : this.#template(name, below, node, open);
      };
      const possible = definition.cases.filter(([applies]) => applies !== false);
      const last = possible.findIndex(([applies]) => applies === true);
      const otherwise = valueOf(possible[last]?.[1]);
      const cases = (last === -1 ? possible : possible.slice(0, last)).map(
        ([applies, each]) => `${booleanText(applies)}, ${asExpression(valueOf(each))}`,
      );
      return cases.length === 0
        ? otherwise
        : `\${{ case(${cases.join(', ')}, ${asExpression(otherwise)}) }}`;
    }
    const { text, expand, parameter } = definition;
    if (parameter !== undefined && this.parameters.declared.get(name) === parameter)
      return `\${{ params.${name} }}`;
    if (!expand) return asTemplate(text);
    return this.#expand(text, (other) => {
      if (other === name) return this.#template(name, below, definition.node, open);
      if (!open.includes(other) && open.length < EXPANSION_DEPTH_MAX)
        return this.#template(other, this.#layers.get(other), definition.node, [...open, name]);
      this.read.notes.attention(
        definition.node,
        `the variables ${quote(name)} and ${quote(other)} refer to each other, or are nested too deeply`,
        'give one of them a value under `env`',
      );
      return '';
    });
  }

  #outside(name: string, node: InputNode): string {
    const { notes } = this.read;
    if (this.parameters.globals.has(name)) return '';
    if (OF_THE_MACHINE.has(name)) {
      notes.attention(
        node,
        `\`$${name}\` comes from the machine, and only a shell can expand it`,
        'export the variable in the script',
      );
      return `$${name}`;
    }
    if (!isSecret(name)) {
      const expression = this.parameters.variable(name, node, false);
      return expression.startsWith("'") ? expression.slice(1, -1) : `\${{ ${expression} }}`;
    }
    notes.info(node, `\`$${name}\` became a secret`, `set it with \`skein secret set ${name}\``);
    return `\${{ secrets.${name} }}`;
  }
}

/** Returns an expression that is true or false, where a condition may have any value. */
export function booleanText(condition: Condition): string {
  const text = conditionText(condition);
  const hasBareValue = /(?:^|(?:&&|\|\|) )\(*(?:params|matrix|needs|slug|extract)\b/.test(text);
  if (!hasBareValue) return text;
  return text.includes(' ') ? `!!(${text})` : `!!${text}`;
}
