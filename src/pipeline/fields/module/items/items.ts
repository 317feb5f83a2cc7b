/** The keys that run a module once for each item of a list: `foreach` and `strategy`. */
import type { ForeachSource } from '../../../../core/cell/spec/lists/foreach-spec.ts';
import { FOREACH_ITEMS_MAX } from '../../../../core/cell/spec/limits.ts';
import type { ModuleSpec } from '../../../../core/cell/spec/types.ts';
import { unreachable } from '../../../../core/lib/assert.ts';
import type { Matrix, MatrixList } from '../../../../core/lib/matrix/combinations.ts';
import {
  rawNumber,
  listAsValue,
  memberOf,
  type SpelledValue,
} from '../../../../core/lib/spelled-numbers.ts';
import type { Json } from '../../../../records/json.ts';
import { literal } from '../../../expressions/renaming.ts';
import type { InputNode } from '../../../text/input.ts';
import * as types from '../../value-types.ts';
import { defineField, type CompileContext } from '../field.ts';
import {
  checkForeach,
  itemKeys,
  type ForeachDraft,
  type PipelineForeach,
  tableParam,
} from './foreach.ts';
import { requiresOfItems, withRequires } from './item-requires.ts';
import {
  combinations,
  hasPlaceholderList,
  sourceOfParams,
  withFields,
  withItemTypes,
} from './lists.ts';
import { checkStrategy, strategyType } from './strategy.ts';
import { checkEveryNode, EVERY_NODE, offlineKey } from './every-node.ts';
import { rowsName } from '../../../../core/lib/value-types.ts';
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { checkShareLiteral, literalToJson, shareLiteralType } from '../../share-literal.ts';
import { groupByKey, readGroupBy } from './group-by.ts';

export interface Items {
  /** The list of items, or null if the module runs once. */
  readonly foreach: PipelineForeach | null;
}

export interface ItemsDraft {
  readonly foreach: ForeachDraft | undefined;
  /**
   * Whether the module has `foreach` or `strategy`, even an invalid one. This prevents follow-on
   * errors about uses of `item`.
   */
  readonly hasItems: boolean;
}

export const itemsField = defineField({
  keys: {
    foreach: {
      type: types.anyOf(
        types.expression,
        types.choice([EVERY_NODE]),
        shareLiteralType,
        types.list(types.anything, { maxItems: FOREACH_ITEMS_MAX }),
      ),
      description:
        'Runs the module once for each item, available as `${{ item }}`. The items come from a list, from `${{ needs.MODULE.outputs.NAME }}` (files, a table or a list), from `share:NAME/PATH`, or from an expression over `params`. `nodes` runs it once on every node that meets `requires`.',
      reference: 'src/pipeline/fields/module/items/foreach.md',
      expressions: true,
    },
    ...groupByKey,
    strategy: {
      type: strategyType,
      description:
        'Runs the module once for each combination of a matrix, whose values are available as `${{ matrix.NAME }}`. It cannot be combined with `foreach`.',
      reference: 'src/pipeline/fields/module/items/strategy.md',
    },
    ...itemKeys,
    ...offlineKey,
  },
  draft: (fields, problems): ItemsDraft => ({
    foreach: withRequires(
      checkStrategy(fields, problems) ?? checkForeach(fields, problems),
      fields,
      problems,
    ),
    hasItems: fields.get('foreach') !== undefined || fields.get('strategy') !== undefined,
  }),
  read(fields, problems, { foreach, pipeline }): Items {
    checkEveryNode(fields, problems);
    const groupBy = readGroupBy(fields, problems);
    if (foreach === undefined) return { foreach: null };
    const isIndependent =
      tableParam(foreach.foreach, pipeline.independentParams ?? {}) !== undefined;
    const failFast = foreach.foreach.failFast && !(isIndependent && !fields.get('fail-fast'));
    return { foreach: { ...foreach.foreach, failFast, ...(groupBy && { groupBy }) } };
  },
  check({ foreach: draft }, context) {
    if (draft?.foreach.source.type === 'share')
      checkShareLiteral(draft.foreach.source.share, draft.span, context);
  },
  compile: ({ name, foreach }, context, { action }) =>
    foreach === null ? {} : compileForeach(name, foreach, context, action?.type === 'python'),
  toJson: ({ foreach }) => (foreach === null ? {} : foreachToJson(foreach)),
});

function compileForeach(
  name: string,
  foreach: PipelineForeach,
  context: CompileContext,
  isPython: boolean,
): Partial<Pick<ModuleSpec, 'foreach' | 'requires' | 'rows' | 'groups'>> {
  const { failFast, parallelMax, requires: written } = foreach;
  const { source: ofTable, ...rows } = rowSource(name, foreach, context);
  const source =
    ofTable ?? withItemTypes(withFields(foreachSource(name, foreach, context, isPython)), isPython);
  // In a preview with missing parameters, the list holds only a placeholder item, so per-item
  // `requires` cannot be evaluated.
  if (written === null || source.type !== 'list' || hasPlaceholderList(foreach, context.standIns))
    return { ...rows, foreach: { source, failFast, parallelMax } };
  const items = source.values.map((value, at) => ({
    value,
    written: source.written?.[at] ?? value,
  }));
  const requires = requiresOfItems(name, written, items, context.params, context.file);
  // Until the items are created, the module shows the requirements of its first item.
  const [first] = requires;
  return {
    ...rows,
    foreach: { source: { ...source, requires }, failFast, parallelMax },
    ...(first === undefined ? {} : { requires: first }),
  };
}

/** Returns the list of a `foreach` over a table, and nothing for any other. */
function rowSource(
  module: string,
  foreach: PipelineForeach,
  { paramSpecs, tables, groupedTables, tableOutputs, positions }: CompileContext,
): Pick<ModuleSpec, 'rows' | 'groups'> & { readonly source?: ForeachSource } {
  const { source } = foreach;
  if (source.type === 'need' && tableOutputs.has(`${source.module} ${source.output}`)) {
    const module = positions.get(source.module)!;
    return {
      rows: { param: '' },
      source: { type: 'value', module, output: rowsName(source.output) },
    };
  }
  const param = tableParam(foreach, paramSpecs);
  if (param === undefined) return {};
  const { values, columns, groups } = groupedTables.get(module) ?? tables.get(param)!;
  const fields = columns.filter(
    (name) => name !== '' && name.length <= NAME_LENGTH_MAX && name.isWellFormed(),
  );
  return { rows: { param }, ...(groups && { groups }), source: { type: 'list', values, fields } };
}

function foreachSource(
  name: string,
  { source, isMatrix = false }: PipelineForeach,
  context: CompileContext,
  isPython: boolean,
): ForeachSource {
  switch (source.type) {
    case 'list':
    case 'nodes':
      return source;
    case 'share':
      throw new Error('`withShareParams` has replaced this source');
    case 'expression':
      return isMatrix
        ? { type: 'list', ...combinations(name, source.text, context, isPython) }
        : withNames(
            sourceOfParams(name, source.text, context.paramSpecs, context),
            context.fileNames,
          );
    case 'matrix':
      return { type: 'list', ...combinations(name, source.matrix, context, isPython) };
    case 'need': {
      const { output } = source;
      const module = context.positions.get(source.module)!;
      return context.isArtifact(module, output)
        ? { type: 'files', module, output }
        : {
            type: 'value',
            module,
            output,
            noted: true,
            ...(isMatrix ? { matrix: true, loose: true } : {}),
          };
    }
    default:
      return unreachable(source);
  }
}

function withNames(source: ForeachSource, named: ReadonlyMap<string, string>): ForeachSource {
  const names = source.type === 'param' ? named.get(source.param) : undefined;
  return source.type !== 'param' || names === undefined ? source : { ...source, names };
}

function foreachToJson({
  source,
  isMatrix = false,
  groupBy,
  requires,
  failFast,
  parallelMax,
}: PipelineForeach): Readonly<Record<string, Json>> {
  const limits = {
    'fail-fast': failFast,
    ...(parallelMax === 0 ? {} : { 'max-parallel': parallelMax }),
  };
  const ofItems = requires === null ? {} : { requires: inputToJson(requires) };
  const rest = { ...(groupBy && { 'group-by': groupBy }), ...limits, ...ofItems };
  const over = (text: string): Readonly<Record<string, Json>> =>
    isMatrix
      ? { strategy: { matrix: `\${{ ${text} }}`, ...limits }, ...ofItems }
      : { foreach: `\${{ ${text} }}`, ...rest };
  switch (source.type) {
    case 'list':
      return { foreach: withRawNumbers(listAsValue(source)), ...rest };
    case 'nodes':
      return { foreach: EVERY_NODE, offline: source.offline, ...rest };
    case 'share':
      return { foreach: literalToJson(source.share), ...rest };
    case 'expression':
      return over(source.text);
    case 'matrix':
      return { strategy: { matrix: matrixToJson(source.matrix), ...limits }, ...ofItems };
    case 'need':
      return over(`needs[${literal(source.module)}].outputs.${source.output}`);
    default:
      return unreachable(source);
  }
}

function matrixToJson({ dimensions, include, exclude }: Matrix): Json {
  const listToJson = (list: MatrixList): Json =>
    typeof list === 'string' ? `\${{ ${list} }}` : list.map(withRawNumbers);
  return {
    ...Object.fromEntries(dimensions.map(([name, list]) => [name, listToJson(list)])),
    ...(include.length === 0 ? {} : { include: listToJson(include) }),
    ...(exclude.length === 0 ? {} : { exclude: listToJson(exclude) }),
  };
}

function inputToJson(node: InputNode): Json {
  switch (node.kind) {
    case 'map':
      return Object.fromEntries(node.entries.map(({ key, value }) => [key, inputToJson(value)]));
    case 'list':
      return node.items.map(inputToJson);
    case 'scalar':
      return typeof node.value === 'number' ? (rawNumber(node.source) as Json) : node.value;
    case 'other':
      return null;
    default:
      return unreachable(node);
  }
}

/** Returns the value with its numbers spelled as the user wrote them. */
function withRawNumbers(spelled: SpelledValue): Json {
  const { value, written, largeIntegers } = spelled;
  if (typeof value === 'string' && largeIntegers === true) return rawNumber(value) as Json;
  if (typeof value === 'number')
    return typeof written === 'string' ? (rawNumber(written) as Json) : value;
  if (typeof value !== 'object' || value === null) return value;
  const items = Object.keys(value).map(
    (key) => [key, withRawNumbers(memberOf(spelled, key))] as const,
  );
  return Array.isArray(value) ? items.map(([, item]) => item) : Object.fromEntries(items);
}
