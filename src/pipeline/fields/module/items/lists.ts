/** Computes `foreach` lists and matrix combinations from the parameters when a run is submitted. */
import type { ForeachSource } from '../../../../core/cell/spec/lists/foreach-spec.ts';
import { FOREACH_ITEMS_MAX, MATRIX_COMBINATIONS_MAX } from '../../../../core/cell/spec/limits.ts';
import type { Json } from '../../../../core/cell/spec/types.ts';
import {
  combinationsOf,
  combinationsOfValue,
  MatrixProblem,
  type Matrix,
} from '../../../../core/lib/matrix/combinations.ts';
import {
  spelledList,
  type SpelledValue,
  valueAsList,
  type SpelledList,
  listAsValue,
} from '../../../../core/lib/spelled-numbers.ts';
import { errorMessage, SkeinError } from '../../../../errors.ts';
import { isRecord } from '../../../../records/json.ts';
import { ENTRIES_PER_RECORD_MAX, NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { evaluateOverParams } from '../../../expressions/expressions.ts';
import { isFileType } from '../../../params/given-files.ts';
import { readsAny } from '../../../params/placeholders.ts';
import type { GivenParams, Params, ParamSpecs } from '../../../params/spec.ts';
import { didYouMean, quote } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import { chargeMatrix } from '../../../work-limit.ts';
import { fileParam, type PipelineForeach } from './foreach.ts';
import { typesOf } from '../../../../core/lib/value-types.ts';

/**
 * @param matrix The matrix, or an expression that gives the whole matrix.
 * @param isTyped See `Matrix.isTyped`.
 * @throws SkeinError PARAM_INVALID
 */
export function combinations(
  module: string,
  matrix: Matrix | string,
  { params, standIns, onDoubt }: GivenParams,
  isTyped = false,
): SpelledList {
  if (readsStandIns(matrix, standIns)) return { values: [{}] };
  try {
    const evaluate = (text: string): SpelledValue => evaluateOverParams(text, params);
    const parsed = (text: string): SpelledValue => {
      const given = evaluate(text);
      return typeof given.value === 'string' ? evaluate(`fromJSON(${text})`) : given;
    };
    const made =
      typeof matrix === 'string'
        ? combinationsOfValue(parsed(matrix), MATRIX_COMBINATIONS_MAX, chargeMatrix, { isTyped })
        : combinationsOf({ ...matrix, isTyped }, evaluate, MATRIX_COMBINATIONS_MAX, chargeMatrix);
    for (const doubt of strayExcludes(matrix, parsed))
      onDoubt?.(`module ${quote(module)}: in the matrix built from the parameters, ${doubt}`);
    return spelledList(made);
  } catch (error) {
    throw new SkeinError(
      'PARAM_INVALID',
      `module ${quote(module)}: the matrix ${error instanceof MatrixProblem ? '' : 'cannot be evaluated: '}${(error as Error).message}`,
      {},
      { cause: error },
    );
  }
}

/**
 * Whether the `foreach` list depends on a parameter that is missing in a preview. The list then
 * consists of one placeholder item.
 */
export function hasPlaceholderList({ source }: PipelineForeach, standIns: Params): boolean {
  if (source.type === 'matrix') return readsStandIns(source.matrix, standIns);
  return source.type === 'expression' && readsAny(source.text, standIns);
}

function readsStandIns(matrix: Matrix | string, standIns: Params): boolean {
  const texts =
    typeof matrix === 'string'
      ? [matrix]
      : [...matrix.dimensions.map(([, list]) => list), matrix.include, matrix.exclude];
  return texts.some((text) => typeof text === 'string' && readsAny(text, standIns));
}

/**
 * Returns the warning for an `exclude` entry that uses an unknown matrix key.
 * @param names The matrix's keys.
 */
export function unknownExcludeWarning(key: string, names: readonly string[]): string {
  const allowed =
    names.length === 0
      ? 'the matrix has no keys, and entries from `include` are never excluded'
      : `allowed: ${names.join(', ')}`;
  const near = didYouMean(suggest(key, names));
  return `\`exclude\` names ${quote(key)}, which is not a matrix key, so this entry excludes nothing; ${allowed}${near === undefined ? '' : `; ${near}`}`;
}

/**
 * Returns warnings about unknown matrix keys in an `exclude` that is computed by an expression. (A
 * literal `exclude` is checked when the file is read.) Call this only after the matrix has been
 * expanded successfully.
 */
function strayExcludes(matrix: Matrix | string, parsed: (text: string) => SpelledValue): string[] {
  const told = (names: readonly string[], exclude: Json = []): string[] =>
    [...new Set((exclude as readonly object[]).flatMap((entry) => Object.keys(entry)))]
      .filter((key) => !names.includes(key))
      .map((key) => unknownExcludeWarning(key, names));
  if (typeof matrix === 'string') {
    const whole = parsed(matrix).value as Readonly<Record<string, Json>>;
    const { include: _include, exclude, ...lists } = whole;
    return told(Object.keys(lists), exclude);
  }
  const names = matrix.dimensions.map(([name]) => name);
  return typeof matrix.exclude === 'string' ? told(names, parsed(matrix.exclude).value) : [];
}

/**
 * For items that are maps, records the order in which their keys were written. Item names use that
 * order, so `test (linux, 22)` does not become `test (22, linux)`.
 */
export function withFields(source: ForeachSource): ForeachSource {
  if (source.type !== 'list') return source;
  const maps = source.values.filter((value) => isRecord(value));
  const fields = [...new Set(maps.flatMap((map) => Object.keys(map)))];
  const areNames = fields.every(
    (field) => field !== '' && field.length <= NAME_LENGTH_MAX && field.isWellFormed(),
  );
  return fields.length > 1 && fields.length <= ENTRIES_PER_RECORD_MAX && areNames
    ? { ...source, fields }
    : source;
}

/**
 * Evaluates a `foreach` over parameters. An omitted file parameter gives an empty list.
 * @throws SkeinError PARAM_INVALID
 */
export function sourceOfParams(
  module: string,
  text: string,
  specs: ParamSpecs,
  { params, standIns }: GivenParams,
): ForeachSource {
  const param = fileParam(text);
  if (param === undefined || !isFileType(specs[param]!.type))
    return {
      type: 'list',
      // If the parameter is missing, one placeholder item represents the list.
      ...(readsAny(text, standIns) ? { values: [null] } : listOfParams(module, text, params)),
    };
  return params[param] === null ? { type: 'list', values: [] } : { type: 'param', param };
}

function listOfParams(module: string, text: string, params: Params): SpelledList {
  const what = `module ${quote(module)}: \`foreach\`: ${quote(`\${{ ${text} }}`)}`;
  let list: SpelledValue;
  try {
    list = evaluateOverParams(text, params);
  } catch (error) {
    throw new SkeinError('PARAM_INVALID', `${what}: ${errorMessage(error)}`, {}, { cause: error });
  }
  const { value } = list;
  // A string is parsed as JSON, just like the output of a module.
  if (typeof value === 'string') return listOfParams(module, `fromJSON(${text})`, params);
  if (!Array.isArray(value)) throw new SkeinError('PARAM_INVALID', `${what} is not a list`);
  if (value.length > FOREACH_ITEMS_MAX)
    throw new SkeinError(
      'PARAM_INVALID',
      `${what} has ${value.length} items; the limit is ${FOREACH_ITEMS_MAX}`,
    );
  return valueAsList(list);
}

/** Records the types of the items of a Python function. No other module can tell them apart. */
export function withItemTypes(source: ForeachSource, isPython: boolean): ForeachSource {
  if (source.type !== 'list') return source;
  const { largeIntegers: _unstored, ...list }: typeof source & SpelledList = source;
  const types = isPython ? typesOf(listAsValue(source)) : 0;
  return Array.isArray(types) ? { ...list, types } : list;
}
