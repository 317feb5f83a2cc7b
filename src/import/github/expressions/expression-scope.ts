/** Translates the values of a workflow's keys, given the names that are visible to them. */
import {
  hasExpression,
  onlyExpression,
  parseStepCondition,
} from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { PRECEDENCE } from '../../conditions/printer.ts';
import { oneLine, type Notes } from '../../notes.ts';
import { attempt, Untranslatable } from '../../untranslatable.ts';
import { markRead, readEntries, textOf, type YamlValue } from '../../yaml-access.ts';
import { translateScript, type Script } from './script.ts';
import { call, concatenated, tested, valueText, type Term } from './term.ts';
import {
  readable,
  templateOf,
  translateExpression,
  translateTemplate,
  type Parts,
  type Resolve,
} from './translate.ts';

export interface Limits {
  /** The pipeline contexts that the key may read. By default, these are all of the scope. */
  readonly contexts?: readonly string[];
  /** Whether the value only names a concurrency group, for which a fallback is good enough. */
  readonly isGroup?: boolean;
}

export interface Surroundings {
  readonly notes: Notes;
  /** The pipeline contexts that values may read. */
  readonly contexts: readonly string[];
  /** The pipeline contexts that an `if` may read. */
  readonly conditionContexts: readonly string[];
  readonly resolve: Resolve;
  /** Receives the variables that `env` translates. */
  readonly variables: Map<string, Term>;
  /** Whether any expression of the workflow may read `env.NAME`. */
  readonly isVariableRead: (name: string) => boolean;
}

export function isVariableName(name: string): boolean {
  return /^(?!SKEIN_|__proto__$)[A-Za-z_]\w*$/.test(name);
}

/** A method that cannot translate its input returns undefined, with a note that needs attention. */
export class Scope {
  readonly notes: Notes;
  readonly #surroundings: Surroundings;

  constructor(surroundings: Surroundings) {
    this.notes = surroundings.notes;
    this.#surroundings = surroundings;
  }

  /** Translates a scalar into text with pipeline expressions. Pass `text` for a part of the node. */
  template(node: InputNode, limits: Limits = {}, text?: string): string | undefined {
    return this.#reporting(node, () => templateOf(this.#parts(node, limits, text)), text);
  }

  /** Translates a boolean or number key. A single expression stays a template. */
  setting(node: InputNode, type: 'boolean' | 'number', limits: Limits = {}): YamlValue | undefined {
    return this.#reporting(node, () => {
      if (node.kind === 'scalar' && typeof node.value === type) return node.value;
      if (type === 'number' && /^\d+(?:\.\d+)?$/.test(textOf(node) ?? ''))
        return Number(textOf(node));
      const expression = onlyExpression(textOf(node));
      if (expression === undefined)
        throw new Untranslatable(`it is not a ${type}`, `write a ${type}`);
      const term = translateExpression(expression, this.#surroundings.resolve);
      this.#accept([term], node, limits);
      return term.isLiteral && typeof term.values[0] === type ? term.values[0] : templateOf([term]);
    });
  }

  /** Returns the pipeline expression for `github.NAME`, and declares its parameter. */
  github(name: string, node: InputNode): string {
    return onlyExpression(this.template(node, {}, `\${{ github.${name} }}`))?.trim() ?? 'null';
  }

  condition(node: InputNode): Term | undefined {
    return this.#reporting(node, () => {
      const written = scalarText(node);
      if (written.trim() === '') return call('success');
      const expression = hasExpression(written) ? onlyExpression(written) : written;
      if (expression === undefined || (expression !== written && written !== written.trim()))
        throw new Untranslatable(
          'text or a line break around the expression makes it a string, which is always true',
          'write the condition as one expression',
        );
      const { resolve, conditionContexts: contexts } = this.#surroundings;
      const term = translateExpression(expression, resolve);
      this.#accept([tested(term)], node, { contexts });
      return term;
    });
  }

  /** Returns every text that a scalar can have, if the workflow lists them all. It adds no note. */
  possibleTexts(node: InputNode, text?: string): readonly string[] | undefined {
    const { resolve } = this.#surroundings;
    const term = attempt(() => concatenated(translateTemplate(text ?? scalarText(node), resolve)));
    return term?.origin === 'file' ? [...new Set(term.values.map(valueText))] : undefined;
  }

  /** Translates an `env` map. Later expressions of this scope and of inner scopes can read it. */
  env(node: InputNode | undefined): Record<string, string> {
    if (node !== undefined && node.kind !== 'map')
      this.notes.attention(
        markRead(node),
        '`env` is not a map of variables',
        'list each variable under `env`',
      );
    const env: Record<string, string> = {};
    const defined = new Map<string, Term>();
    for (const { key, value } of readEntries(node)) {
      const parts = this.#reporting(value, () => this.#parts(value));
      if (parts === undefined) continue;
      defined.set(key, concatenated(parts));
      if (isVariableName(key)) env[key] = templateOf(parts);
      else
        this.notes[this.#surroundings.isVariableRead(key) ? 'info' : 'attention'](
          value,
          `the environment variable ${quote(key)} is not set, and expressions get its value ${quote(templateOf(parts))} directly`,
          'if a program reads it, start that program with `env NAME=VALUE`',
        );
    }
    // The variables of one map do not see each other.
    for (const [name, term] of defined) this.#surroundings.variables.set(name, term);
    return env;
  }

  /**
   * Translates a text that is only shown. It stays plain text if it cannot be translated, or if it
   * would need a parameter of its own.
   */
  label(node: InputNode, { contexts = this.#surroundings.contexts }: Limits): string | undefined {
    const text = this.#reporting(node, () => scalarText(node));
    if (text === undefined) return undefined;
    const parts = attempt(() => translateTemplate(text, this.#surroundings.resolve));
    const isFree = parts?.every(
      (part) =>
        typeof part === 'string' ||
        ((part.effects.size === 0 || /^env\.\w+$/.test(part.text)) &&
          [...part.reads].every((name) => contexts.includes(name))),
    );
    return isFree ? templateOf(parts!) : oneLine(text);
  }

  /** Translates the script of a step. An expression that fails is marked in it. */
  script(node: InputNode, text: string, shell: string): Script {
    const marked = (expression: string): string =>
      `UNTRANSLATED(${expression.replaceAll(/\$\{\{|\0/g, '')})`;
    const translate = (): Script => {
      const parts = translateTemplate(text, this.#surroundings.resolve, (error, expression) => {
        this.#report(node, expression, error);
        return marked(expression);
      });
      this.#accept(parts, node, {});
      const plain = parts.map((part) =>
        typeof part !== 'string' && part.isLiteral ? valueText(part.values[0]!) : part,
      );
      return translateScript(plain, shell);
    };
    const script = this.#reporting(node, translate, text);
    for (const value of script?.splitValues ?? [])
      this.notes.info(
        node,
        `${quote(value)} is passed as data`,
        'its value is split at spaces, but quotes and operators in it have no effect',
      );
    return script ?? { shell, run: text.replaceAll('\0', '').replaceAll('${{', 'UNTRANSLATED{{') };
  }

  #parts(node: InputNode, limits: Limits = {}, text = scalarText(node)): Parts {
    const parts = translateTemplate(text, this.#surroundings.resolve);
    this.#accept(parts, node, limits);
    return parts;
  }

  /** Checks that the expressions are valid where they are used, and applies their effects. */
  #accept(parts: Parts, node: InputNode, limits: Limits): void {
    const { contexts = this.#surroundings.contexts } = limits;
    const terms = parts.filter((part) => typeof part !== 'string');
    for (const { text, reads } of terms) {
      const other = [...reads].find((name) => !contexts.includes(name));
      if (other !== undefined)
        throw new Untranslatable(
          `${other === 'status' ? 'a status function' : quote(other)} is not available in this key of a pipeline`,
          'use a parameter, or compute the value in a step',
        );
      readable(() => parseStepCondition(text));
    }
    for (const term of terms)
      for (const [effect, isTested] of term.effects)
        effect(node, isTested || term.precedence !== PRECEDENCE['||'], limits.isGroup);
  }

  #reporting<T>(node: InputNode, translate: () => T, text = textOf(node)): T | undefined {
    try {
      return translate();
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error;
      this.#report(markRead(node), text, error);
      return undefined;
    }
  }

  #report(node: InputNode, text: string | undefined, { message, instead }: Untranslatable): void {
    const subject = text === undefined ? 'the value' : quote(oneLine(text));
    this.notes.attention(node, `${subject} cannot be translated, because ${message}`, instead);
  }
}

function scalarText(node: InputNode): string {
  if (node.kind !== 'scalar')
    throw new Untranslatable('it is not a single value', 'write a string');
  // GitHub prints a boolean in lower case, however it was spelled.
  return typeof node.value === 'boolean' ? String(node.value) : (textOf(node) ?? '');
}
