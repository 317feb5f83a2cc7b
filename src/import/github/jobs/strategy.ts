/** Translates a job's `strategy`, whose keys have the same names in a pipeline. */
import { combinationsOfValue, MatrixProblem } from '../../../core/lib/matrix/combinations.ts';
import type { Json } from '../../../records/json.ts';
import { asExpression, literal, namesOf } from '../../../pipeline/expressions/renaming.ts';
import { hasExpression, onlyExpression } from '../../../pipeline/expressions/syntax.ts';
import { expressionSource } from '../../../pipeline/fields/module/items/foreach.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { isReserved } from '../../../pipeline/text/map-reader.ts';
import { chargeMatrix } from '../../../pipeline/work-limit.ts';
import {
  at,
  has,
  markRead,
  readEntries,
  subtreeText,
  yamlValueOf,
  type YamlMap,
  type YamlValue,
} from '../../yaml-access.ts';
import type { Limits } from '../expressions/expression-scope.ts';
import type { JobScope } from '../workflow-scope.ts';
import { leaveOut, mapAt, refuse, shown } from '../typed-values.ts';

/** GitHub's limit on the combinations of a matrix. */
const COMBINATIONS_MAX = 256;

/** The limits of a key that is evaluated when the run is submitted. */
export const AT_SUBMISSION: Limits = { contexts: ['params', 'git'] };

/** Stands in for a matrix that was not translated, so that references to it stay valid. */
const UNKNOWN_MATRIX = "${{ fromJSON('[{}]') }}";

export interface Strategy {
  readonly value: YamlMap;
  /** Whether the combinations are known when the run is submitted. */
  readonly isKnownAtSubmission: boolean;
  /** The combinations, if the file lists all their values. */
  readonly combinations: readonly Json[] | undefined;
}

export function readStrategy(scope: JobScope): Strategy | undefined {
  const { job, notes } = scope;
  const strategy = mapAt(job, 'strategy', notes);
  const node = at(strategy, 'matrix');
  if (node === undefined) {
    leaveOut(job, 'strategy', 'it has no matrix', notes);
    return undefined;
  }
  // A module that includes a reusable pipeline is expanded at submission.
  const isCall = has(job, 'uses');
  const limits = { ...AT_SUBMISSION, ...(!isCall && { contexts: ['params', 'git', 'needs'] }) };
  const matrix = readMatrix(markRead(node), limits, scope);
  const value: Record<string, YamlValue> = { matrix: matrix ?? UNKNOWN_MATRIX };
  for (const [key, type] of [
    ['fail-fast', 'boolean'],
    ['max-parallel', 'number'],
  ] as const) {
    const setting = at(strategy, key);
    if (setting === undefined) continue;
    const given = scope.setting(setting, type, isCall ? { contexts: [] } : AT_SUBMISSION);
    if (typeof given === 'number' && !(Number.isInteger(given) && given >= 1))
      refuse(setting, key, 'a whole number above 0', notes);
    else if (isCall && typeof given === 'string') refuse(setting, key, 'a fixed value', notes);
    else if (given !== undefined) value[key] = given;
  }
  const listed = matrix && templatesOf(matrix).length === 0 ? expanded(matrix) : undefined;
  return {
    value,
    isKnownAtSubmission: !templatesOf(matrix).some(readsNeeds),
    combinations: typeof listed === 'string' ? undefined : listed,
  };
}

function readMatrix(node: InputNode, limits: Limits, scope: JobScope): YamlValue | undefined {
  const matrix =
    node.kind === 'map'
      ? readLists(node, limits, scope)
      : readExpression(node, 'matrix', limits, scope);
  const problem = matrix === undefined ? undefined : problemOf(matrix);
  if (problem === undefined) return matrix;
  scope.notes.attention(
    node,
    `the matrix ${problem}: ${shown(node)}`,
    'list its values, or have one job output the whole matrix',
  );
  return undefined;
}

function readLists(node: InputNode, limits: Limits, scope: JobScope): YamlMap | undefined {
  const lists = readEntries(node).map(({ key, value }): [string, YamlValue | undefined] => {
    if (!/^[A-Za-z_][\w-]*$/.test(key) || isReserved(key))
      return [key, refuse(value, key, 'named with letters, digits, - and _', scope.notes)];
    if (value.kind !== 'list') return [key, readExpression(value, key, limits, scope)];
    return [
      key,
      hasExpression(subtreeText(value)) ? computedList(value, scope) : yamlValueOf(value),
    ];
  });
  return lists.some(([, list]) => list === undefined)
    ? undefined
    : (Object.fromEntries(lists) as YamlMap);
}

function readExpression(
  node: InputNode,
  key: string,
  limits: Limits,
  scope: JobScope,
): string | undefined {
  if (node.kind !== 'scalar' || !hasExpression(node.source))
    return refuse(node, key, key === 'matrix' ? 'a map of lists' : 'a list', scope.notes);
  const template = scope.template(node, limits)?.trim();
  if (template === undefined || onlyExpression(template) !== undefined) return template;
  return refuse(node, key, 'a list or a single expression', scope.notes);
}

/** Translates a list with expressions in its items into one expression, as a pipeline requires. */
function computedList(list: InputNode, scope: JobScope): string | undefined {
  const values: (string | undefined)[] = [];
  const escaped = (value: YamlValue): string => JSON.stringify(value).replaceAll(/[{}]/g, '$&$&');
  // The spaces keep a brace of the JSON apart from that of a placeholder.
  const formOf = (node: InputNode): string => {
    if (node.kind === 'list') return `[${node.items.map(formOf).join(', ')}]`;
    if (node.kind === 'map')
      return `{{ ${readEntries(node)
        .map(({ key, value }) => `${escaped(key)}: ${formOf(value)}`)
        .join(', ')} }}`;
    if (!hasExpression(subtreeText(node))) return escaped(yamlValueOf(node));
    const template = scope.template(node, AT_SUBMISSION);
    values.push(template === undefined ? undefined : `toJSON(${asExpression(template)})`);
    return `{${values.length - 1}}`;
  };
  const form = formOf(list);
  if (values.includes(undefined)) return undefined;
  return `\${{ fromJSON(format(${[literal(form), ...values].join(', ')})) }}`;
}

function templatesOf(matrix: YamlValue | undefined): string[] {
  const values = typeof matrix === 'object' && matrix !== null ? Object.values(matrix) : [matrix];
  return values.filter((value) => typeof value === 'string');
}

function readsNeeds(template: string): boolean {
  return namesOf(template).some(({ context }) => context === 'needs');
}

/** Returns why a pipeline cannot have this matrix, as the rest of the phrase "the matrix". */
function problemOf(matrix: YamlValue): string | undefined {
  const templates = templatesOf(matrix);
  const dynamic = templates.find(readsNeeds);
  if (dynamic !== undefined) {
    if (
      typeof matrix !== 'string' &&
      (Object.keys(matrix!).length > 1 || 'exclude' in (matrix as YamlMap))
    )
      return "combines a job's output with other lists";
    const source = expressionSource(onlyExpression(dynamic)!, () => undefined);
    return source === undefined ? "is computed from a job's output" : undefined;
  }
  if (templates.length > 0) return undefined;
  const combinations = expanded(matrix);
  if (typeof combinations === 'string') return combinations;
  return combinations.length === 0 ? 'has no combinations' : undefined;
}

function expanded(matrix: YamlValue): Json[] | string {
  try {
    return combinationsOfValue({ value: matrix }, COMBINATIONS_MAX, chargeMatrix).map(
      ({ value }) => value,
    );
  } catch (error) {
    if (error instanceof MatrixProblem) return error.message;
    throw error;
  }
}
