/**
 * Parses YAML, JSON and the values of a TypeScript definition into one tree format. Validation uses
 * only this tree, so every format gets the same rules and messages. Trees from TypeScript have no
 * source positions.
 */
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  parseDocument,
  type Alias,
  type Document,
  type Node,
  type Pair,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import { ALIAS_NODES_MAX, ALIAS_TEXT_LENGTH_MAX, NESTING_MAX } from '../limits.ts';
import { withoutJsonComments } from './json-comments.ts';
import { NOWHERE, quote, type Problems, type Span } from './problems.ts';
import {
  explainSyntax,
  expressionInFlow,
  findDroppedText,
  oddSpaceAt,
  type YamlMistake,
} from './yaml-pitfalls.ts';

export type Scalar = string | number | boolean | null;

export type InputNode = InputMap | InputList | InputScalar | InputOther;

export interface InputMap {
  readonly kind: 'map';
  readonly span: Span;
  /** The entries in file order, with unique keys. */
  readonly entries: readonly InputEntry[];
}

export interface InputEntry {
  readonly key: string;
  readonly keySpan: Span;
  readonly value: InputNode;
}

export interface InputList {
  readonly kind: 'list';
  readonly span: Span;
  readonly items: readonly InputNode[];
}

export interface InputScalar {
  readonly kind: 'scalar';
  readonly span: Span;
  readonly value: Scalar;
  /** The text as written, so that `1.10` in `env` stays `1.10`. */
  readonly source: string;
}

/**
 * An unsupported value in a TypeScript definition, such as a function, a symbol or a class
 * instance.
 */
export interface InputOther {
  readonly kind: 'other';
  readonly span: Span;
  readonly what: string;
}

export function entryOf(map: InputMap, key: string): InputNode | undefined {
  return map.entries.find((entry) => entry.key === key)?.value;
}

/**
 * Parses YAML 1.2 or JSON and reports any problems. Returns undefined if the text cannot be read.
 */
export function readText(
  text: string,
  problems: Problems,
  language: 'YAML' | 'JSON' = 'YAML',
): InputNode | undefined {
  const yaml = withoutJsonComments(text);
  const document = parseDocument(yaml, {
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: 'error',
    strict: true,
  });
  const [first] = document.errors;
  const unquoted = first === undefined ? undefined : expressionInFlow(first, yaml);
  if (unquoted !== undefined) {
    // The parser loses track of the brackets here, so its other errors would mislead.
    problems.add(unquoted.span, unquoted.message, unquoted.detail);
    return undefined;
  }
  const explained = new Set<number>();
  const unexplained: YAMLError[] = [];
  for (const error of [...document.errors, ...document.warnings]) {
    const [start] = error.pos;
    // Very deep nesting, as in a file of only `[`, causes this error at every level. Report it
    // once.
    if (error.code === 'RESOURCE_EXHAUSTION') {
      problems.add({ start, end: start + 1 }, `nested deeper than ${NESTING_MAX} levels`);
      break;
    }
    // After a syntax error, the parser often misses the end of a list and reports bad indentation.
    const isSequel = explained.size > 0 && error.code === 'BAD_INDENT';
    const slip = isSequel ? undefined : explainSyntax(error, yaml);
    const { line } = problems.position((slip?.span ?? { start }).start);
    if (slip !== undefined && !explained.has(line)) {
      problems.add(slip.span, slip.message, slip.detail);
      explained.add(line);
    }
    if (explained.size === 0) unexplained.push(error);
  }
  // One mistake often causes follow-on errors. Report the parser's raw errors only for lines before
  // the first mistake that `explainSyntax` recognised.
  const firstSlip = Math.min(...explained);
  for (const error of unexplained) {
    const [start, end] = error.pos;
    if (problems.position(start).line < firstSlip)
      problems.add({ start, end }, syntaxMessage(error, language));
  }
  if (problems.count > 0) return undefined;
  return new YamlReader(document, yaml, problems).read();
}

function syntaxMessage({ code, message }: YAMLError, language: string): string {
  if (code === 'MULTIPLE_DOCS')
    return 'a pipeline must be a single YAML document, but a second one starts here';
  return `not valid ${language}: ${message}`;
}

class YamlReader {
  readonly #document: Document;
  readonly #text: string;
  readonly #problems: Problems;
  readonly #anchors = new Map<
    string,
    { readonly node: InputNode; readonly size: number; readonly length: number }
  >();
  #size = 0;
  #aliased = 0;
  /** The number of characters that aliases have added so far. */
  #aliasedLength = 0;
  /** The key of the value that is being read. */
  #key = '';
  /** Whether a value was unreadable. Validating the rest would then report misleading errors. */
  #incomplete = false;

  constructor(document: Document, text: string, problems: Problems) {
    this.#document = document;
    this.#text = text;
    this.#problems = problems;
  }

  read(): InputNode | undefined {
    const { contents } = this.#document;
    if (contents === null) return undefined;
    const root = this.#node(contents, 0);
    return this.#incomplete ? undefined : root;
  }

  #node(node: Node, depth: number): InputNode {
    if (isAlias(node)) return this.#alias(node);
    const before = this.#size++;
    const lengthBefore = this.#aliasedLength;
    const result = this.#plain(node, depth);
    const anchor = (node as { anchor?: string }).anchor;
    if (anchor !== undefined)
      this.#anchors.set(anchor, {
        node: result,
        size: this.#size - before,
        length: result.span.end - result.span.start + this.#aliasedLength - lengthBefore,
      });
    return result;
  }

  #plain(node: Node, depth: number): InputNode {
    const span = spanOf(node);
    if (depth >= NESTING_MAX) {
      return this.#unreadable(span, `nested deeper than ${NESTING_MAX} levels`);
    }
    const odd = isScalar(node) ? this.#oddSpace(span.start) : undefined;
    if (odd !== undefined) return this.#unreadable(odd.span, odd.message, odd.detail.hint);
    if (isMap(node)) return this.#map(node, span, depth);
    if (isSeq(node))
      return {
        kind: 'list',
        span,
        items: node.items.map((item) => this.#node(item as Node, depth + 1)),
      };
    if (isScalar(node)) {
      const { value } = node;
      const loss = findDroppedText(node, this.#text, this.#key === 'run');
      if (loss !== undefined) this.#problems.add(loss.span, loss.message, loss.detail);
      if (isScalarValue(value)) {
        return {
          kind: 'scalar',
          span,
          value,
          source: typeof value === 'string' ? value : (node.source ?? String(value)),
        };
      }
    }
    return this.#unreadable(
      span,
      'this type of YAML value is not supported; use maps, lists, strings, numbers and booleans',
    );
  }

  #map(map: YAMLMap, span: Span, depth: number): InputMap {
    const entries: InputEntry[] = [];
    const places = new Map<string, Span>();
    const merged: InputMap[] = [];
    for (const pair of map.items as Pair<Node, Node | null>[]) {
      const keySpan = spanOf(pair.key);
      const odd = this.#oddSpace(keySpan.start);
      if (odd !== undefined) {
        this.#unreadable(odd.span, odd.message, odd.detail.hint);
        continue;
      }
      const key = isScalar(pair.key) ? keyText(pair.key.value, pair.key.source) : undefined;
      if (key === undefined) {
        this.#unreadable(keySpan, 'a key must be a word or a quoted string');
        continue;
      }
      this.#key = key;
      const value =
        pair.value === null
          ? nothing({ start: keySpan.end, end: keySpan.end })
          : this.#node(pair.value, depth + 1);
      if (key === '<<' && value.kind === 'map') {
        merged.push(value);
        continue;
      }
      const first = places.get(key);
      if (first !== undefined) {
        const { line, column } = this.#problems.position(first.start);
        this.#problems.add(
          keySpan,
          `duplicate key ${quote(key)}, first defined at ${line}:${column}`,
        );
        continue;
      }
      places.set(key, keySpan);
      entries.push({ key, keySpan, value });
    }
    for (const entry of merged.flatMap((more) => more.entries)) {
      if (places.has(entry.key)) continue;
      places.set(entry.key, entry.keySpan);
      entries.push(entry);
    }
    return { kind: 'map', span, entries };
  }

  /** Detects an unusual space character in a key or value that starts its line. */
  #oddSpace(at: number): YamlMistake | undefined {
    // Look back only over the indentation, because one line can have many thousands of values.
    const startsLine = /(?<=(?:^|\n)[ \t]*(?:- +)*)/y;
    startsLine.lastIndex = at;
    return startsLine.test(this.#text) ? oddSpaceAt(this.#text, at) : undefined;
  }

  /**
   * Resolves a YAML alias to the anchored node without copying it. The node's full size still
   * counts towards the limits on alias expansion.
   */
  #alias(node: Alias): InputNode {
    const span = spanOf(node);
    const target = this.#anchors.get(node.source);
    if (target === undefined)
      return this.#unreadable(
        span,
        `alias ${quote(`*${node.source}`)} does not match any earlier anchor`,
        'quote a string that starts with `*`',
      );
    this.#aliased += target.size;
    this.#size += target.size;
    if (this.#aliased > ALIAS_NODES_MAX) {
      this.#problems.add(span, `aliases add more than ${ALIAS_NODES_MAX} values to this file`);
      this.#problems.throwIfAny();
    }
    this.#aliasedLength += target.length;
    if (this.#aliasedLength > ALIAS_TEXT_LENGTH_MAX) {
      this.#problems.add(
        span,
        `aliases add more than ${ALIAS_TEXT_LENGTH_MAX} characters to this file`,
      );
      this.#problems.throwIfAny();
    }
    return target.node;
  }

  #unreadable(span: Span, message: string, hint?: string): InputScalar {
    this.#problems.add(span, message, { hint });
    this.#incomplete = true;
    return nothing(span);
  }
}

function keyText(value: unknown, source: string | undefined): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean'
    ? (source ?? String(value))
    : undefined;
}

function spanOf(node: Node | null): Span {
  const range = node?.range;
  return range === undefined || range === null
    ? NOWHERE
    : { start: range[0], end: Math.max(range[0], range[1]) };
}

function nothing(span: Span): InputScalar {
  return { kind: 'scalar', span, value: null, source: '' };
}

/**
 * Converts a value from a TypeScript definition. Keys whose value is undefined are treated as
 * absent.
 */
export function readValue(value: unknown): InputNode {
  return new ValueReader().read(value, 0);
}

class ValueReader {
  readonly #seen = new Map<object, InputNode>();

  read(value: unknown, depth: number): InputNode {
    if (isScalarValue(value)) {
      return { kind: 'scalar', span: NOWHERE, value, source: String(value) };
    }
    if (typeof value !== 'object')
      return other(value === undefined ? 'undefined' : `a ${typeof value}`);
    const seen = this.#seen.get(value);
    if (seen !== undefined) return seen;
    if (depth >= NESTING_MAX) return other(`a value nested deeper than ${NESTING_MAX} levels`);
    this.#seen.set(value, other('a value that contains itself'));
    const node = this.#object(value, depth);
    this.#seen.set(value, node);
    return node;
  }

  #object(value: object, depth: number): InputNode {
    if (Array.isArray(value))
      return {
        kind: 'list',
        span: NOWHERE,
        items: Array.from(value, (item) => this.read(item, depth + 1)),
      };
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype !== null && !isPlainPrototype(prototype))
      return other(`an instance of ${value.constructor.name}`);
    const entries = Object.entries(value).filter(([, item]) => item !== undefined);
    return {
      kind: 'map',
      span: NOWHERE,
      entries: entries.map(([key, item]) => ({
        key,
        keySpan: NOWHERE,
        value: this.read(item, depth + 1),
      })),
    };
  }
}

/**
 * Whether this is `Object.prototype` of any realm, such as that of a pipeline loaded in a `vm`
 * context.
 */
function isPlainPrototype(prototype: unknown): boolean {
  return prototype === Object.prototype || Object.getPrototypeOf(prototype) === null;
}

function other(what: string): InputOther {
  return { kind: 'other', span: NOWHERE, what };
}

function isScalarValue(value: unknown): value is string | number | boolean | null {
  const type = typeof value;
  return value === null || type === 'string' || type === 'number' || type === 'boolean';
}
