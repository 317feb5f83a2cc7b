/**
 * Translates GitHub Actions expressions into pipeline expressions, or into shell syntax for values
 * that exist only while the job runs.
 */
import { TokenType, type Token } from '@actions/expressions/lexer';
import {
  ExpressionProblem,
  hasExpression,
  offsetOf,
  parseCondition,
  parseExpression,
  parseTemplate,
  tokensOf,
} from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { asExpression, parenthesized, renamed } from '../../expressions/renaming.ts';
import { subtreeText } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { escapeInDoubleQuotes, withExpandableExpressions, word } from '../shell-text.ts';

/**
 * Collects the pipeline parameters that replace values which GitHub would provide, such as
 * `github.ref`.
 */
export class ImportedParams {
  readonly names = new Map<string, string>();
  /** The names of the inputs that the workflow declares. */
  readonly #inputs: ReadonlySet<string>;
  readonly #notes: Notes;

  constructor(notes: Notes, inputs: ReadonlySet<string>) {
    this.#notes = notes;
    this.#inputs = inputs;
  }

  /** Returns the expression for `inputs.NAME`. An undeclared input gets a new parameter. */
  input(name: string, node: InputNode): string {
    return this.#inputs.has(name) ? `params.${name}` : this.add(name, `inputs.${name}`, node);
  }

  /**
   * Returns a `params.NAME` expression to replace a value that GitHub would set, such as
   * `github.ref`. The first call for a name declares the parameter and adds an import note.
   */
  add(name: string, written: string, node: InputNode): string {
    const known = name.replaceAll(/[^A-Za-z0-9_]/g, '_');
    if (!this.names.has(known)) {
      this.names.set(known, written);
      this.#notes.add(
        node,
        `${quote(written)} is set by GitHub`,
        `it became the parameter ${known}, which is empty unless you pass -p ${known}=VALUE`,
      );
    }
    return `params.${known}`;
  }
}

/** Shell syntax that yields a value at run time, such as `${NAME}`. */
type Dynamic = string;

export interface JobScope {
  readonly id: string;
  readonly params: ImportedParams;
  readonly notes: Notes;
  /** The workflow and job environment variables that are also in the pipeline's `env`. */
  readonly env: ReadonlySet<string>;
  /**
   * The values of environment variables whose names are invalid in a shell. They are inlined
   * wherever they are used.
   */
  readonly inlined: ReadonlyMap<string, string>;
  /**
   * Whether a step writes to `GITHUB_ENV`. If so, `env.NAME` must be read by the shell at run time.
   */
  readonly changesEnv: boolean;
  /** The expression that replaces `runner.os`, if it can be derived from `runs-on`. */
  readonly runnerOs: string | undefined;
  /** The IDs of the steps whose outputs are referenced. Filled during translation. */
  readonly asked: Set<string>;
  /** The IDs of the steps that have `continue-on-error`. */
  readonly tolerated: ReadonlySet<string>;
  /**
   * The host ports of service containers as shell text, keyed by `SERVICE PORT`. Filled when the
   * services are read.
   */
  readonly ports: Map<string, string>;
}

/** Returns the IDs of the steps whose `outcome` or `conclusion` the job refers to. */
export function referencedOutcomes(job: InputNode): ReadonlySet<string> {
  const found = subtreeText(job).matchAll(/\bsteps\.([\w-]+)\.(?:outcome|conclusion)\b/g);
  return new Set(Array.from(found, ([, id]) => id!));
}

/** Returns the name of the shell variable that holds a step's outcome. */
export function outcomeVariable(step: string): string {
  return `outcome_${step.replaceAll(/\W/g, '_')}`;
}

/**
 * Thrown when a GitHub expression can be translated neither into a pipeline expression nor into
 * shell syntax.
 */
export class UntranslatableError extends Error {}

interface Translated {
  readonly text: string;
  /**
   * Set if the expression uses a value that exists only at run time, such as a step's output. If
   * the expression is just that value, this is the shell syntax that reads it. Otherwise it is ''.
   */
  readonly dynamic?: Dynamic;
}

const standing: Readonly<Record<string, string>> = {
  always: 'true',
  success: '[ "$status" = 0 ]',
  failure: '[ "$status" != 0 ]',
  cancelled: '[ "$status" -ge 128 ]',
};

export class Expressions {
  readonly #scope: JobScope;

  constructor(scope: JobScope) {
    this.#scope = scope;
  }

  /**
   * Translates a string with GitHub expressions into a pipeline value, which is evaluated before
   * the command starts.
   * @throws UntranslatableError
   */
  value(template: string, node: InputNode): string {
    return this.#map(
      template,
      node,
      (text) => text,
      (dynamic) => {
        throw new UntranslatableError(dynamic);
      },
    );
  }

  /**
   * Translates a job's `if` into an expression without `${{ }}`.
   * @throws UntranslatableError
   */
  condition(written: string, node: InputNode): string {
    const { text, dynamic } = this.#translate(bare(written), node);
    if (dynamic !== undefined)
      throw new UntranslatableError(
        `it uses ${dynamic === '' ? 'a value' : `${dynamic}, a value`} that exists only while the job runs`,
      );
    checked(() => parseCondition(text));
    return text;
  }

  /**
   * Translates text that is part of a command. Expressions become shell variables, so quotes
   * that would keep the shell from expanding them are rewritten.
   * @throws UntranslatableError
   */
  shell(template: string, node: InputNode): string {
    const expandable = checked(() => withExpandableExpressions(template));
    return this.#map(
      expandable,
      node,
      (text) => text,
      (dynamic) => dynamic,
    );
  }

  /**
   * Translates text into a single shell word, double-quoted if necessary.
   * @throws UntranslatableError
   */
  word(template: string, node: InputNode): string {
    if (!hasExpression(template) && /^[\w@%+=:,./-]+$/.test(template)) return template;
    return `"${this.quoted(template, node)}"`;
  }

  /**
   * Translates and escapes text for use inside shell double quotes.
   * @throws UntranslatableError
   */
  quoted(template: string, node: InputNode): string {
    return this.#map(template, node, escapeInDoubleQuotes, (dynamic) => dynamic);
  }

  /**
   * Translates a step's `if` into a shell command that succeeds when the condition is true.
   * @throws UntranslatableError
   */
  test(written: string, node: InputNode): string {
    return this.#test(bare(written).trim(), node);
  }

  #map(
    template: string,
    node: InputNode,
    literal: (text: string) => string,
    dynamicText: (dynamic: string) => string,
  ): string {
    if (!hasExpression(template)) return literal(template);
    return checked(() => parseTemplate(template))
      .map((part) => {
        if (part.kind === 'literal') return literal(part.text);
        const { text, dynamic } = this.#translate(part.text, node);
        if (dynamic === '')
          throw new UntranslatableError(
            `it applies an operator or function to a value that exists only while the job runs`,
          );
        if (dynamic !== undefined) return dynamicText(dynamic);
        const constant = /^\s*\(?'((?:[^']|'')*)'\)?\s*$/.exec(text)?.[1];
        if (constant !== undefined && !hasExpression(constant))
          return literal(constant.replaceAll("''", "'"));
        checked(() => parseExpression(text));
        return `\${{ ${text.trim()} }}`;
      })
      .join('');
  }

  #translate(text: string, node: InputNode): Translated {
    const dynamics: string[] = [];
    // Rewrite `.ports[6379]` to `.ports['6379']`, so that the port is treated as a property name.
    const named = text.replaceAll(/(?<=\.ports)\[\s*(\d+)\s*\]/g, "['$1']");
    const result = checked(() =>
      renamed(named, (context, path) => {
        const found = this.#name(context, path, node);
        if (found === undefined) return undefined;
        if (!('shell' in found)) return found;
        dynamics.push(found.shell);
        return { text: DYNAMIC, parts: path.length };
      }),
    );
    const [only] = dynamics;
    if (only === undefined) return { text: result };
    return { text: result, dynamic: result.trim() === DYNAMIC ? only : '' };
  }

  #name(
    context: string,
    path: readonly string[],
    node: InputNode,
  ): { text: string; parts: number } | { shell: string } | undefined {
    const { params, notes, env, inlined, asked, runnerOs, changesEnv, id } = this.#scope;
    const [first = '', second = '', third = ''] = path;
    const written = [context, ...path].join('.');
    if (path.length === 0 && context !== 'matrix' && context !== 'needs')
      throw new UntranslatableError(`${quote(written)} cannot be used as a whole`);
    switch (context) {
      case 'matrix':
      case 'needs':
        return undefined;
      case 'inputs':
        return { text: params.input(first, node), parts: 1 };
      case 'env': {
        const definition = inlined.get(first);
        if (definition !== undefined)
          return { text: parenthesized(asExpression(definition)), parts: 1 };
        return env.has(first) && !changesEnv ? undefined : { shell: `\${${first}}` };
      }
      case 'secrets':
        notes.add(
          node,
          `the secret ${quote(first)} is not imported`,
          `set the environment variable ${first} on the nodes that may use it; the command reads it from there`,
        );
        return { shell: `\${${first}}` };
      case 'steps':
        if (second === 'outcome' || second === 'conclusion') {
          const ending = outcomeVariable(first);
          return second === 'conclusion' && this.#scope.tolerated.has(first)
            ? { shell: `$([ -n "$${ending}" ] && echo success || echo skipped)` }
            : { shell: `\${${ending}:-skipped}` };
        }
        if (second !== 'outputs') break;
        asked.add(first);
        return { shell: `$(output_of ${first} ${third})` };
      case 'vars':
        return { text: params.add(`vars_${first}`, written, node), parts: 1 };
      case 'runner':
        if (first === 'os' && runnerOs !== undefined) return { text: runnerOs, parts: 1 };
        if (first === 'temp') return { shell: '${TMPDIR:-/tmp}' };
        return { text: params.add(written, written, node), parts: path.length };
      case 'job':
        if (first === 'status')
          return { shell: '$([ "${status:-0}" = 0 ] && echo success || echo failure)' };
        if (first === 'services' && third === 'ports') {
          const port = this.#scope.ports.get(`${second} ${path[3] ?? ''}`);
          if (port !== undefined) return { shell: port };
        }
        break;
      case 'strategy':
        if (first === 'job-index') return { text: 'item.index', parts: 1 };
        break;
      case 'github':
        if (first === 'workspace') return { shell: '${SKEIN_WORK_DIR}' };
        if (first === 'token') return this.#name('secrets', ['GITHUB_TOKEN'], node);
        if (first === 'run_id' || first === 'run_number') return { text: 'run.id', parts: 1 };
        if (first === 'workflow') return { text: 'run.name', parts: 1 };
        if (first === 'job') return { text: `'${id}'`, parts: 1 };
        if (first === 'event' && second === 'inputs' && third !== '')
          return { text: params.input(third, node), parts: 3 };
        return { text: params.add(written, written, node), parts: path.length };
    }
    throw new UntranslatableError(`${quote(written)} is not supported`);
  }

  /** Translates one operand of a comparison into a shell word. */
  #side(text: string, node: InputNode): string {
    const literal = /^'([^']*)'$/.exec(text)?.[1];
    return literal === undefined ? this.word(`\${{ ${text} }}`, node) : word(literal);
  }

  /**
   * Translates a condition such as `a && b || !c` recursively. Each operand becomes either a
   * pipeline expression or a shell test.
   */
  #test(text: string, node: InputNode): string {
    const tokens = checked(() => tokensOf(text));
    const hasStanding = tokens.some(
      (token, index) =>
        token.type === TokenType.IDENTIFIER &&
        Object.hasOwn(standing, token.lexeme.toLowerCase()) &&
        tokens[index + 1]?.type === TokenType.LEFT_PAREN,
    );
    if (!hasStanding) {
      const { text: whole, dynamic } = this.#translate(text, node);
      if (dynamic === undefined) {
        checked(() => parseExpression(whole));
        return `\${{ ${isBoolean(whole) ? whole.trim() : `!!(${whole.trim()})`} }}`;
      }
      if (dynamic !== '') return `[ -n "${dynamic}" ]`;
    }
    for (const [type, joint] of [
      [TokenType.OR, ' || '],
      [TokenType.AND, ' && '],
    ] as const) {
      const parts = splitAt(tokens, text, type);
      if (parts.length > 1)
        return parts
          .map((part) => this.#test(part, node))
          .map((part) =>
            / (?:&&|\|\|) /.test(part.replaceAll(/\$\{\{.*?\}\}/g, '')) ? `{ ${part}; }` : part,
          )
          .join(joint);
    }
    const [first] = tokens;
    if (first?.type === TokenType.BANG) return `! ${this.#test(text.trim().slice(1).trim(), node)}`;
    const inner = /^\(([^]*)\)$/.exec(text.trim())?.[1];
    if (first?.type === TokenType.LEFT_PAREN && inner !== undefined)
      return `{ ${this.#test(inner, node)}; }`;
    const call = /^(\w+)\(\s*\)$/.exec(text.trim())?.[1]?.toLowerCase();
    if (call !== undefined && Object.hasOwn(standing, call)) return standing[call]!;
    for (const [type, operator] of [
      [TokenType.EQUAL_EQUAL, '='],
      [TokenType.BANG_EQUAL, '!='],
    ] as const) {
      const sides = splitAt(tokens, text, type);
      if (sides.length === 2)
        return `[ ${sides.map((side) => this.#side(side, node)).join(` ${operator} `)} ]`;
    }
    throw new UntranslatableError(
      'it applies an operator or function to a value that exists only while the job runs',
    );
  }
}

/** A placeholder for a run-time value while the rest of the expression is translated. */
const DYNAMIC = "'(of a running step)'";

/**
 * Splits an expression at the tokens of the given type that are outside parentheses and brackets.
 */
function splitAt(tokens: readonly Token[], text: string, type: TokenType): string[] {
  const parts: string[] = [];
  let depth = 0;
  let from = 0;
  for (const token of tokens) {
    if (token.type === TokenType.LEFT_PAREN || token.type === TokenType.LEFT_BRACKET) depth++;
    if (token.type === TokenType.RIGHT_PAREN || token.type === TokenType.RIGHT_BRACKET) depth--;
    if (token.type !== type || depth > 0) continue;
    const start = offsetOf(text, token.range.start.line, token.range.start.column);
    parts.push(text.slice(from, start).trim());
    from = start + token.lexeme.length;
  }
  return [...parts, text.slice(from).trim()];
}

/**
 * Whether the expression can only yield `true` or `false`, which the shell can run as a command.
 */
function isBoolean(text: string): boolean {
  return (
    /^\s*!/.test(text) ||
    (/[=!<>]=|[<>]/.test(text) && !/&&|\|\|/.test(text)) ||
    text.split(/&&|\|\|/).every((part) => /[=!]=/.test(part)) ||
    /^\s*(?:contains|startsWith|endsWith)\([^()]*\)\s*$/i.test(text)
  );
}

/** Returns a condition as a bare expression. GitHub accepts conditions with or without `${{ }}`. */
export function bare(written: string): string {
  const inner = /^\s*\$\{\{([^]*)\}\}\s*$/.exec(written)?.[1];
  if (inner !== undefined && !inner.includes('${{')) return inner;
  return hasExpression(written) ? asExpression(written) : written;
}

function checked<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof ExpressionProblem) throw new UntranslatableError(error.message);
    throw error;
  }
}
