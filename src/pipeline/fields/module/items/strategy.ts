/**
 * Reads a module's `strategy`, which runs it once for each combination of a matrix, as in GitHub
 * Actions.
 */
import { MATRIX_COMBINATIONS_MAX, PARALLEL_MAX } from '../../../../core/cell/spec/limits.ts';
import {
  combinationsOf,
  MatrixProblem,
  type Matrix,
  type MatrixList,
} from '../../../../core/lib/matrix/combinations.ts';
import { spelledList, type SpelledValue } from '../../../../core/lib/spelled-numbers.ts';
import { ExpressionProblem, onlyExpression } from '../../../expressions/syntax.ts';
import type { InputEntry, InputNode } from '../../../text/input.ts';
import { describe, Fields, isReserved } from '../../../text/map-reader.ts';
import { quote, type Problems } from '../../../text/problems.ts';
import { chargeMatrix } from '../../../work-limit.ts';
import * as types from '../../value-types.ts';
import {
  expressionSource,
  itemKeys,
  readSpelledValue,
  type ForeachDraft,
  type PipelineForeach,
} from './foreach.ts';
import { unknownExcludeWarning } from './lists.ts';
import { TABLE_MATRIX_HINT } from '../../unsupported-keys.ts';

const FORM =
  'a list, or a single expression that returns a list, such as ${{ fromJSON(params.NAME) }}';

export const strategyType = types.map({
  matrix: {
    type: types.anyOf(
      types.mapOf(types.text(), types.anyOf(types.expression, types.list(types.anything))),
      types.expression,
    ),
    description:
      'A map from names to lists of values, with optional `include` and `exclude` lists as in GitHub Actions. An expression can supply one list or the whole matrix.',
    required: true,
    expressions: true,
  },
  ...itemKeys,
});
const strategyKeys = types.keyNames(strategyType);

export function checkStrategy(fields: Fields, problems: Problems): ForeachDraft | undefined {
  const map = fields.map('strategy');
  if (map === undefined) return undefined;
  if (fields.get('foreach') !== undefined)
    problems.add(
      fields.keySpan('strategy'),
      `${fields.label('strategy')} and \`foreach\` cannot be used together`,
      { hint: `a matrix with one key is equivalent to \`foreach\`; ${TABLE_MATRIX_HINT}` },
    );
  const strategy = new Fields(map, fields.label('strategy'), { known: strategyKeys }, problems);
  const node = strategy.get('matrix');
  if (node === undefined) {
    problems.add(fields.keySpan('strategy'), `${fields.label('strategy')} has no \`matrix\``, {
      allowed: 'matrix: { NAME: [VALUE, …] }',
    });
    return undefined;
  }
  const uses = fields.get('uses');
  const isPython = uses?.kind === 'scalar' && /\.py#[^#]*$/.test(String(uses.value));
  const source = sourceOf(node, strategy, problems, isPython);
  // `fail-fast` and `max-parallel` may be written inside `strategy` or directly on the module.
  const owner = (key: string): Fields => (strategy.get(key) === undefined ? fields : strategy);
  const failFast = owner('fail-fast').flag('fail-fast') ?? true;
  const parallelMax =
    owner('max-parallel').integer('max-parallel', { min: 1, max: PARALLEL_MAX }) ?? 0;
  return source === undefined
    ? undefined
    : {
        foreach: {
          source,
          requires: null,
          failFast,
          parallelMax,
          ...(node.kind === 'map' ? {} : { isMatrix: true }),
        },
        span: node.span,
        matrix: namesOf(source, node),
      };
}

function namesOf(
  source: PipelineForeach['source'],
  node: InputNode,
): NonNullable<ForeachDraft['matrix']> {
  const names = node.kind === 'map' ? node.entries.map(({ key }) => key) : [];
  if (source.type === 'list')
    return { names: new Set(source.values.flatMap((value) => Object.keys(value as object))) };
  const [alone] = names;
  return source.type === 'need' && alone !== undefined && alone !== 'include'
    ? { names: new Set(names), alone }
    : { names: undefined };
}

function sourceOf(
  node: InputNode,
  strategy: Fields,
  problems: Problems,
  isTyped: boolean,
): PipelineForeach['source'] | undefined {
  const whole = node.kind === 'scalar' ? onlyExpression(node.value) : undefined;
  if (whole !== undefined) return sourceOfText(node, whole, strategy, problems);
  if (node.kind !== 'map')
    return strategy.wrong(node, 'matrix', 'must be a map of lists', {
      allowed:
        'NAME: [VALUE, …], include and exclude; or a single expression that returns such a map',
    });
  const before = problems.count;
  const lists = node.entries.map(
    (entry) => [entry.key, readList(entry, strategy, problems)] as const,
  );
  const named = new Map(lists);
  const matrix: Matrix = {
    dimensions: lists.filter(([name]) => name !== 'include' && name !== 'exclude'),
    include: named.get('include') ?? [],
    exclude: named.get('exclude') ?? [],
  };
  if (problems.count > before) return undefined;
  doubtExcludes(node.entries, matrix, strategy, problems);
  const texts = lists.flatMap(([, list]) => (typeof list === 'string' ? [list] : []));
  if (texts.length > 0) return sourceOfTexts(node, matrix, texts, strategy, problems);
  const combinations = literalCombinations({ ...matrix, isTyped });
  if (typeof combinations === 'string') {
    problems.add(node.span, `${strategy.label('matrix')} ${combinations}`);
    return undefined;
  }
  return { type: 'list', ...spelledList(combinations) };
}

function doubtExcludes(
  entries: readonly InputEntry[],
  { dimensions }: Matrix,
  strategy: Fields,
  problems: Problems,
): void {
  const names = dimensions.map(([name]) => name);
  const list = entries.find(({ key }) => key === 'exclude')?.value;
  for (const item of list?.kind === 'list' ? list.items : [])
    for (const { key, keySpan } of item.kind === 'map' ? item.entries : [])
      if (!names.includes(key))
        problems.warn(keySpan, `${strategy.label('matrix')}: ${unknownExcludeWarning(key, names)}`);
}

function literalCombinations(matrix: Matrix): readonly SpelledValue[] | string {
  try {
    const made = combinationsOf(
      matrix,
      () => ({ value: null }),
      MATRIX_COMBINATIONS_MAX,
      chargeMatrix,
    );
    return made.length === 0 ? 'has no combinations' : made;
  } catch (error) {
    if (error instanceof MatrixProblem) return error.message;
    throw error;
  }
}

/**
 * Reads a matrix in which some lists are expressions. If a list comes from a dependency's output,
 * the matrix may have no other list, because the combinations could not be computed at submission.
 */
function sourceOfTexts(
  node: InputNode,
  matrix: Matrix,
  texts: readonly string[],
  strategy: Fields,
  problems: Problems,
): PipelineForeach['source'] | undefined {
  const sources = texts.map((text) => sourceOfText(node, text, strategy, problems));
  if (sources.includes(undefined)) return undefined;
  const needed = sources.find((source) => source?.type === 'need');
  if (needed === undefined) return { type: 'matrix', matrix };
  const { dimensions, include, exclude } = matrix;
  const isAlone =
    exclude.length === 0 &&
    (include.length === 0 ? dimensions.length === 1 : dimensions.length === 0);
  if (isAlone) return needed;
  problems.add(
    node.span,
    `${strategy.label('matrix')}: a list from a dependency's output cannot be combined with other lists`,
    { hint: 'have that module output the whole matrix as JSON, and write `matrix: ${{ … }}`' },
  );
  return undefined;
}

function sourceOfText(
  { span }: InputNode,
  text: string,
  strategy: Fields,
  problems: Problems,
): PipelineForeach['source'] | undefined {
  const refuse = (says: string, hint?: string): undefined => {
    problems.add(span, `${strategy.label('matrix')} ${says}`, { hint });
    return undefined;
  };
  try {
    return expressionSource(text, refuse);
  } catch (error) {
    if (!(error instanceof ExpressionProblem)) throw error;
    return refuse(`has an invalid expression: ${error.message}`, error.hint);
  }
}

function readList(
  { key, keySpan, value }: InputEntry,
  strategy: Fields,
  problems: Problems,
): MatrixList {
  const label = `${strategy.label('matrix')}: ${quote(key)}`;
  if (!/^[A-Za-z_][A-Za-z0-9_-]*$/.test(key) || isReserved(key))
    problems.add(keySpan, `${label} is not a valid matrix key`, {
      allowed: 'letters, digits, _ and -',
    });
  if (value.kind === 'list')
    return value.items.map((item) => readSpelledValue(item, strategy, problems, 'matrix'));
  const text = value.kind === 'scalar' ? onlyExpression(value.value) : undefined;
  if (text !== undefined) return text;
  problems.add(value.span, `${label} must be a list`, { found: describe(value), allowed: FORM });
  return [];
}
