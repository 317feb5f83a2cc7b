/**
 * Reads a module's `foreach`, `fail-fast` and `max-parallel`. The list is a literal, an expression
 * over parameters, or an output of a dependency.
 */
import { FunctionCall } from '@actions/expressions/ast';
import { FOREACH_ITEMS_MAX, PARALLEL_MAX } from '../../../../core/cell/spec/limits.ts';
import type { Matrix } from '../../../../core/lib/matrix/combinations.ts';
import {
  spelledList,
  spelledMap,
  spelledNumber,
  type SpelledValue,
  listAsValue,
} from '../../../../core/lib/spelled-numbers.ts';
import type { Json } from '../../../../records/json.ts';
import type { Rename } from '../../../expressions/renaming.ts';
import {
  ExpressionProblem,
  hasExpression,
  isPlainReference,
  parseExpression,
  parseTemplate,
  referencesOf,
} from '../../../expressions/syntax.ts';
import { isFileType } from '../../../params/given-files.ts';
import type { ParamSpecs } from '../../../params/spec.ts';
import type { InputNode } from '../../../text/input.ts';
import { describe, isReserved, type Fields } from '../../../text/map-reader.ts';
import { didYouMean, quote, type Problems, type Span } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import type { MatrixScope } from '../../references.ts';
import type { Keys } from '../../value-types.ts';
import * as types from '../../value-types.ts';
import { kindOfAction, type PipelineAction } from '../action/action.ts';
import type { PipelineFiles } from '../files.ts';
import type { OfflinePolicy } from '../../../../records/module.ts';
import { EVERY_NODE, readOffline } from './every-node.ts';
import { fileColumnsOf } from '../../../params/table-spec.ts';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import { readShareLiteral, type ShareLiteral } from '../../share-literal.ts';
import { FILE_PAIRS_HINT, TABLE_MATRIX_HINT } from '../../unsupported-keys.ts';

const FORM =
  '${{ needs.MODULE.outputs.NAME }}, ${{ params.NAME }}, ${{ fromJSON(params.NAME) }}, share:NAME/PATH, a list, or nodes';

/** Matches the ways in which Nextflow asks for pairs of files. */
const FILE_PAIRS = /fromFilePairs|\{R?1,R?2\}/i;
const GROUPED_OUTPUT_HINT =
  'iterate over the same table parameter as that module, and list its output in `inputs`; a module that writes a table can write one row for each group instead';
const GROUPED_LIST_HINT =
  'list the items or files in a CSV file, and pass it as a parameter of `type: table`';

/** The `foreach` or matrix settings of a module that runs once per item. */
export interface PipelineForeach {
  readonly source:
    /** An output of a dependency: either files, or a value that is a list. */
    | { readonly type: 'need'; readonly module: string; readonly output: string }
    | {
        readonly type: 'list';
        readonly values: readonly Json[];
        /**
         * The same values with each number in its original spelling. Set only if a spelling would
         * otherwise be lost, as with `3.10`.
         */
        readonly written?: readonly Json[];
        /** Marks the strings that were written as integers. */
        readonly largeIntegers?: Json;
      }
    /** An expression over parameters, without `${{ }}`. It is evaluated at submission. */
    | { readonly type: 'expression'; readonly text: string }
    /** Files on a share. They are listed at submission. */
    | { readonly type: 'share'; readonly share: ShareLiteral }
    /** The nodes that meet the module's requirements. The cluster lists them. */
    | { readonly type: 'nodes'; readonly offline: OfflinePolicy }
    /** A matrix that depends on parameters. Its combinations are computed at submission. */
    | { readonly type: 'matrix'; readonly matrix: Matrix };
  /**
   * Whether a source of type `need` or `expression` yields a matrix definition rather than a list.
   * The matrix's combinations are then the items.
   */
  readonly isMatrix?: boolean;
  /** The columns by which the rows of a table are grouped. */
  readonly groupBy?: readonly string[];
  /**
   * The module's unparsed `requires` if it contains expressions and so must be evaluated per item.
   * Otherwise null.
   */
  readonly requires: InputNode | null;
  readonly failFast: boolean;
  /** The number of items that may run at once, or 0 for no limit. */
  readonly parallelMax: number;
}

export interface ForeachDraft {
  readonly foreach: PipelineForeach;
  readonly span: Span;
  /** Set if the list was written as a matrix. */
  readonly matrix?: MatrixScope;
}

/**
 * `fail-fast` and `max-parallel`, which are accepted both next to `foreach` and inside `strategy`.
 */
export const itemKeys: Keys<'fail-fast' | 'max-parallel'> = {
  'fail-fast': {
    type: types.anyOf(types.boolean, types.expression),
    description:
      'Cancels the remaining items when one item fails its last attempt, except for `effectful` ones that have started. An expression may use `params`.',
    reference: [
      'With `fail-fast: false`, the other items continue, and the module fails once all have ended. To use the items that succeeded, set [`continue-on-error`](docs/reference/pipeline/failures.md#continue-on-error).',
    ],
    default: '`true`, but `false` with `foreach: nodes`, and over a table with `independent-rows`',
    expressions: true,
  },
  'max-parallel': {
    type: types.anyOf(types.integer(1, PARALLEL_MAX), types.expression),
    description: 'The maximum number of items that run at once. An expression may use `params`.',
    default: 'no limit',
    expressions: true,
  },
};

/**
 * Renames `matrix.NAME` to `item.NAME`.
 * @param alone The matrix's only key, if the items are that key's plain values rather than maps.
 * `matrix.KEY` then becomes just `item`.
 */
export function matrixAsItem(alone?: string): Rename {
  return (context, [name]) => {
    if (context !== 'matrix') return undefined;
    return { text: 'item', parts: alone !== undefined && name === alone ? 1 : 0 };
  };
}

export function checkForeach(fields: Fields, problems: Problems): ForeachDraft | undefined {
  const node = fields.get('foreach');
  const isEveryNode = node?.kind === 'scalar' && node.value === EVERY_NODE;
  const failFast = fields.flag('fail-fast') ?? !isEveryNode;
  const parallelMax = fields.integer('max-parallel', { min: 1, max: PARALLEL_MAX }) ?? 0;
  if (node === undefined) {
    if (fields.get('fail-fast') !== undefined)
      problems.add(
        fields.keySpan('fail-fast'),
        `${fields.label('fail-fast')} can only be used with \`foreach\``,
      );
    if (fields.get('max-parallel') !== undefined) {
      problems.add(
        fields.keySpan('max-parallel'),
        `${fields.label('max-parallel')} can only be used with \`foreach\``,
        {
          hint: 'to limit all modules of a run, set it on the pipeline; to limit some, use `limit: { key: NAME, max: N }`',
        },
      );
    }
    return undefined;
  }
  const share = readShareLiteral(node, fields.label('foreach'), problems);
  const rest = { requires: null, failFast, parallelMax };
  if (share) return { foreach: { source: { type: 'share', share }, ...rest }, span: node.span };
  const source = isEveryNode
    ? { type: 'nodes' as const, offline: readOffline(fields) }
    : node.kind === 'list'
      ? listSource(node.items, fields, node, problems)
      : textSource(node, (says, hint) => {
          problems.add(node.span, `${fields.label('foreach')} ${says}`, {
            found: describe(node),
            allowed: FORM,
            hint,
          });
          return undefined;
        });
  return source === undefined ? undefined : { foreach: { source, ...rest }, span: node.span };
}

function listSource(
  items: readonly InputNode[],
  fields: Fields,
  node: InputNode,
  problems: Problems,
): PipelineForeach['source'] | undefined {
  if (items.length > FOREACH_ITEMS_MAX)
    return fields.wrong(node, 'foreach', `has ${items.length} items`, {
      allowed: `at most ${FOREACH_ITEMS_MAX}`,
    });
  const shared = items.find((item) => item.kind === 'scalar' && isSharePath(String(item.value)));
  if (shared !== undefined)
    problems.warn(
      shared.span,
      `${fields.label('foreach')}: the items of a list are text; for files on a share, write one pattern, such as share:NAME/{a,b}.txt`,
    );
  const before = problems.count;
  const list = spelledList(items.map((item) => readSpelledValue(item, fields, problems)));
  return problems.count > before ? undefined : { type: 'list', ...list };
}

/**
 * Converts an item to JSON and keeps the spelling of its numbers.
 * @param key The key that contains the item, for messages.
 */
export function readSpelledValue(
  node: InputNode,
  fields: Fields,
  problems: Problems,
  key = 'foreach',
): SpelledValue {
  switch (node.kind) {
    case 'scalar':
      if (typeof node.value === 'string' && hasExpression(node.value)) {
        problems.add(node.span, `${fields.label(key)}: a list item cannot contain an expression`, {
          found: describe(node),
          hint: 'pass the whole list as a parameter: ${{ fromJSON(params.NAME) }}',
        });
      }
      return typeof node.value === 'number' ? spelledNumber(node.source) : { value: node.value };
    case 'list': {
      const list = spelledList(
        node.items.map((item) => readSpelledValue(item, fields, problems, key)),
      );
      return listAsValue(list);
    }
    case 'map': {
      const reserved = node.entries.find(({ key }) => isReserved(key));
      if (reserved !== undefined)
        problems.add(
          reserved.keySpan,
          `${fields.label(key)}: ${quote(reserved.key)} is not a valid field name`,
        );
      return spelledMap(
        node.entries.map((entry) => [
          entry.key,
          readSpelledValue(entry.value, fields, problems, key),
        ]),
      );
    }
    default:
      problems.add(
        node.span,
        `${fields.label(key)}: an item must be a string, number, boolean, list or map`,
        {
          found: describe(node),
        },
      );
      return { value: null };
  }
}

/** A callback that reports why a `foreach` or matrix value is invalid. */
type Refuse = (says: string, hint?: string) => undefined;

function textSource(node: InputNode, refuse: Refuse): PipelineForeach['source'] | undefined {
  const text =
    node.kind === 'scalar' && typeof node.value === 'string' ? node.value.trim() : undefined;
  if (text === undefined) return refuse('must be a list, or an expression that returns a list');
  const pairsHint = FILE_PAIRS.test(text) ? FILE_PAIRS_HINT : undefined;
  try {
    const [part, ...rest] = parseTemplate(text);
    if (part?.kind !== 'expression' || rest.length > 0)
      return refuse('must be a list, or a single expression that returns a list', pairsHint);
    return expressionSource(part.text, refuse);
  } catch (error) {
    if (!(error instanceof ExpressionProblem)) throw error;
    return refuse(`has an invalid expression: ${error.message}`, pairsHint ?? error.hint);
  }
}

/**
 * Determines whether a `foreach` expression takes its list from a dependency's output or from
 * parameters.
 * @param text The expression without `${{ }}`.
 */
export function expressionSource(
  text: string,
  refuse: Refuse,
): PipelineForeach['source'] | undefined {
  const expression = parseExpression(text);
  const references = referencesOf(expression, text);
  const [reference] = references;
  if (reference?.context === 'needs' && references.length === 1) {
    // `fromJSON` around the output is redundant, because a text output is parsed as JSON anyway.
    const [inner] =
      expression instanceof FunctionCall &&
      expression.functionName.lexeme.toLowerCase() === 'fromjson'
        ? expression.args
        : [expression];
    const [module, section, output, ...more] = reference.path;
    if (
      inner !== undefined &&
      isPlainReference(inner) &&
      module !== undefined &&
      section === 'outputs' &&
      output !== undefined &&
      more.length === 0
    )
      return { type: 'need', module, output };
  }
  if (references.some(({ context }) => context === 'needs'))
    return refuse('must refer directly to a single output of a dependency');
  const other = references.find(({ context }) => context !== 'params' && context !== 'git');
  if (other !== undefined) return refuse(`cannot refer to ${quote(other.context)}`);
  return { type: 'expression', text: text.trim() };
}

/** Checks a `foreach` over a file parameter, which must be referenced directly. */
function checkFiles(
  text: string,
  name: string,
  { action }: Listed,
  add: (message: string, hint: string | undefined) => void,
): void {
  if (fileParam(text) === undefined)
    add(
      `file parameter ${quote(name)} must be used directly`,
      `write ${quote(`\${{ params.${name} }}`)} to get one item for each file`,
    );
  else if (!kindOfAction(action).hasFiles)
    add('registered functions cannot receive files', 'use `run`, or `uses: ./file.ts#name`');
}

function checkRows(
  foreach: PipelineForeach,
  name: string,
  params: ParamSpecs,
  { action }: Listed,
  add: (message: string, hint: string | undefined) => void,
): void {
  const getsPaths = kindOfAction(action).hasFiles && action.type !== 'worker';
  if (foreach.isMatrix === true || tableParam(foreach, params) === undefined)
    add(
      `table ${quote(name)} must be used directly`,
      `write ${quote(`foreach: \${{ params.${name} }}`)}, and select rows with \`if\``,
    );
  else if (!getsPaths && fileColumnsOf(params[name]!.table!).length > 0)
    add(
      'registered functions and HTTP workers cannot receive file columns',
      'use `run`, or `uses: ./file.ts#name`',
    );
}

/** Returns the parameter's name if the expression is only `params.NAME`. */
export function fileParam(text: string): string | undefined {
  const expression = parseExpression(text);
  const [reference, ...more] = referencesOf(expression, text);
  if (
    !isPlainReference(expression) ||
    reference?.context !== 'params' ||
    reference.path.length !== 1 ||
    more.length > 0
  )
    return undefined;
  return reference.path[0];
}

/** Returns the table parameter that a module iterates over, if any. */
export function tableParam(
  foreach: PipelineForeach | null,
  params: ParamSpecs,
): string | undefined {
  const name = foreach?.source.type === 'expression' ? fileParam(foreach.source.text) : undefined;
  return params[name ?? '']?.table === undefined ? undefined : name;
}

interface Listed {
  readonly name: string;
  readonly needs: readonly string[];
  readonly files: PipelineFiles;
  readonly action: PipelineAction;
  readonly foreach: PipelineForeach | null;
}

export interface ForeachOfModule {
  readonly module: Listed;
  readonly foreach: ForeachDraft | undefined;
}

/**
 * Checks that the modules and parameters that each `foreach` names exist. It runs after all modules
 * have been read.
 */
export function checkForeachSources(
  modules: readonly ForeachOfModule[],
  params: ParamSpecs,
  problems: Problems,
): void {
  const byName = new Map(modules.map(({ module }) => [module.name, module]));
  for (const { module, foreach } of modules) {
    if (foreach === undefined) continue;
    const { source } = foreach.foreach;
    const label = `module ${quote(module.name)}: \`foreach\``;
    if (module.foreach?.groupBy !== undefined && tableParam(module.foreach, params) === undefined)
      problems.add(
        foreach.span,
        `${label} must be a table parameter to be used with \`group-by\``,
        {
          hint: source.type === 'need' ? GROUPED_OUTPUT_HINT : GROUPED_LIST_HINT,
        },
      );
    if (source.type === 'need')
      checkNeed(module, source, byName, (message, hint) =>
        problems.add(foreach.span, `${label} ${message}`, { hint }),
      );
    if (source.type === 'share' && !kindOfAction(module.action).hasFiles)
      problems.add(foreach.span, `${label}: registered functions cannot receive files`);
    if (source.type === 'matrix')
      for (const name of fileParamsIn(source.matrix, params))
        problems.add(
          foreach.span,
          `module ${quote(module.name)}: a matrix cannot iterate over parameter ${quote(name)}, which is a table or has files`,
          { hint: TABLE_MATRIX_HINT },
        );
    if (source.type !== 'expression') continue;
    for (const { context, path } of referencesOf(parseExpression(source.text), source.text)) {
      const [name] = path;
      if (name === undefined || context !== 'params') continue;
      const add = (message: string, hint: string | undefined): void =>
        problems.add(foreach.span, `${label}: ${message}`, { hint });
      if (!Object.hasOwn(params, name))
        add(`unknown parameter ${quote(name)}`, didYouMean(suggest(name, Object.keys(params))));
      else if (params[name]!.table !== undefined)
        checkRows(foreach.foreach, name, params, module, add);
      else if (isFileType(params[name]!.type)) checkFiles(source.text, name, module, add);
    }
  }
}

/** Returns the tables and file parameters that a matrix has in place of a list. */
function fileParamsIn({ dimensions, include, exclude }: Matrix, params: ParamSpecs): string[] {
  return [...dimensions.map(([, list]) => list), include, exclude]
    .flatMap((list) => (typeof list === 'string' ? (fileParam(list) ?? []) : []))
    .filter((name) => Object.hasOwn(params, name) && isFileType(params[name]!.type));
}

function checkNeed(
  module: Listed,
  { module: name, output }: { readonly module: string; readonly output: string },
  byName: ReadonlyMap<string, Listed>,
  add: (message: string, hint?: string) => void,
): void {
  const source = byName.get(name);
  if (source === undefined)
    return add(
      `refers to module ${quote(name)}, which does not exist`,
      didYouMean(suggest(name, module.needs)),
    );
  if (!module.needs.includes(name))
    return add(
      `refers to module ${quote(name)}, which is not a dependency of this module`,
      `add the dependency: needs: [${[...module.needs, name].slice(-5).join(', ')}]`,
    );
  const files = source.files.outputs.some(({ name, table }) => name === output && !table);
  if (files && !kindOfAction(module.action).hasFiles)
    add(
      'iterates over files, which registered functions cannot receive',
      'use `run`, or `uses: ./file.ts#name`',
    );
}
