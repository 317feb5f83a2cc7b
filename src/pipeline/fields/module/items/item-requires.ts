/**
 * Supports `requires` that differs between the items of a list or matrix, as in
 * `os: ${{ matrix.os }}`.
 */
import type { Json, Requires } from '../../../../core/cell/spec/types.ts';
import type { SpelledValue } from '../../../../core/lib/spelled-numbers.ts';
import { evaluateOverParams } from '../../../expressions/expressions.ts';
import {
  asExpression,
  namesIn,
  renamed,
  renamedTemplate,
  type Rename,
} from '../../../expressions/renaming.ts';
import { ExpressionProblem, hasExpression } from '../../../expressions/syntax.ts';
import { readValue, type InputNode } from '../../../text/input.ts';
import { Fields } from '../../../text/map-reader.ts';
import { NOWHERE, Problems, quote, type Span } from '../../../text/problems.ts';
import { checkRequires, DEFAULT_REQUIRES, holdsExpression, textsIn } from '../requirements.ts';
import { matrixAsItem, type ForeachDraft } from './foreach.ts';

/**
 * If the module's `requires` contains expressions, stores it in the `foreach` draft for evaluation
 * per item. For a literal list, it is also validated against each item now.
 */
export function withRequires(
  draft: ForeachDraft | undefined,
  fields: Fields,
  problems: Problems,
): ForeachDraft | undefined {
  const node = fields.get('requires');
  if (draft === undefined || node === undefined || !holdsExpression(node)) return draft;
  const { source } = draft.foreach;
  if (source.type === 'need' || source.type === 'nodes' || source.type === 'share') {
    problems.add(
      node.span,
      `${fields.label('requires')} depends on a list that is not known before the run`,
      {
        hint: 'expressions in `requires` need a list that is written in the file or comes from parameters',
      },
    );
    return { ...draft, foreach: { ...draft.foreach, requires: node } };
  }
  const before = problems.count;
  if (source.type === 'list')
    for (const [at, value] of source.values.entries()) {
      const item = { value, written: source.written?.[at] ?? value };
      read(node, { params: {}, item, isSeen: true }, fields.where, problems);
      if (problems.count > before) break;
    }
  return { ...draft, foreach: { ...draft.foreach, requires: renamedNode(node, matrixAsItem()) } };
}

/** @throws SkeinError PIPELINE_INVALID */
export function requiresOfItems(
  module: string,
  written: InputNode,
  items: readonly SpelledValue[],
  params: Readonly<Record<string, Json>>,
  file: string,
): Requires[] {
  const problems = new Problems(file, '');
  const known = new Map<string, Requires>();
  return items.map((item) => {
    const key = JSON.stringify(item);
    const requires =
      known.get(key) ??
      read(written, { params, item, isSeen: false }, `module \`${module}\``, problems);
    known.set(key, requires);
    problems.throwIfAny();
    return requires;
  });
}

interface Given {
  readonly params: Readonly<Record<string, Json>>;
  readonly item: SpelledValue;
  /**
   * True during validation, when parameters have no values yet. Entries of `requires` that use
   * parameters are then skipped.
   */
  readonly isSeen: boolean;
  readonly where: string;
}

function read(
  node: InputNode,
  given: Omit<Given, 'where'>,
  where: string,
  problems: Problems,
): Requires {
  const before = problems.count;
  const value = evaluated(node, { ...given, where }, problems);
  if (problems.count > before) return DEFAULT_REQUIRES;
  const map = {
    kind: 'map' as const,
    span: NOWHERE,
    entries: [{ key: 'requires', keySpan: node.span, value }],
  };
  return checkRequires(new Fields(map, where, { known: ['requires'] }, problems), problems);
}

function evaluated(node: InputNode, given: Given, problems: Problems): InputNode {
  switch (node.kind) {
    case 'map':
      return {
        ...node,
        entries: node.entries
          .filter(({ value }) => !given.isSeen || !readsParams(value))
          .map((entry) => ({ ...entry, value: evaluated(entry.value, given, problems) })),
      };
    case 'list':
      return {
        ...node,
        items: node.items
          .filter((item) => !given.isSeen || !readsParams(item))
          .map((item) => evaluated(item, given, problems)),
      };
    case 'scalar':
      return typeof node.value === 'string' && hasExpression(node.value)
        ? valueOf(node.value, given, node.span, problems)
        : node;
    default:
      return node;
  }
}

function valueOf(
  text: string,
  { params, item, where }: Given,
  span: Span,
  problems: Problems,
): InputNode {
  try {
    const expression = renamed(asExpression(text), matrixAsItem());
    const other = namesIn(expression).find(({ context }) => !['params', 'item'].includes(context));
    if (other !== undefined)
      throw new ExpressionProblem(
        `${quote(other.context)} is not known when the run is submitted`,
        0,
        '`requires` can use only params, item and matrix',
      );
    const { value, written } = evaluateOverParams(expression, params, { ...item, index: 0 });
    const node = readValue(value);
    if (node.kind === 'list')
      return { ...node, span, items: node.items.map((each) => ({ ...each, span })) };
    return node.kind === 'scalar' && typeof written === 'string'
      ? { ...node, span, source: written }
      : { ...node, span };
  } catch (error) {
    const { message } = error as Error;
    problems.add(span, `${where}: \`requires\`: ${message}`, {
      hint: error instanceof ExpressionProblem ? error.hint : undefined,
    });
    return { kind: 'scalar', span, value: null, source: '' };
  }
}

function readsParams(node: InputNode): boolean {
  return textsIn(node).some((text) => hasExpression(text) && /\bparams\b/.test(text));
}

/** Renames the references in all expressions of a parsed value. */
export function renamedNode(node: InputNode, rename: Rename): InputNode {
  if (node.kind === 'map')
    return {
      ...node,
      entries: node.entries.map((entry) => ({ ...entry, value: renamedNode(entry.value, rename) })),
    };
  if (node.kind === 'list')
    return { ...node, items: node.items.map((item) => renamedNode(item, rename)) };
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return node;
  const value = renamedTemplate(node.value, rename);
  return { ...node, value, source: value };
}
