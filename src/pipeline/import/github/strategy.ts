/** Translates a GitHub Actions job's `strategy`, whose keys have the same names in a pipeline. */
import { hasExpression, onlyExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { namesIn } from '../../expressions/renaming.ts';
import type { Draft } from '../draft.ts';
import { at, readEntries, yamlValueOf, textAt, textOf, type YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { UntranslatableError, type Expressions } from './expressions.ts';

export function readStrategy(
  job: InputNode,
  expressions: Expressions,
  notes: Notes,
  module: Draft,
): YamlValue | undefined {
  const strategy = at(job, 'strategy');
  const node = at(strategy, 'matrix');
  if (node === undefined) return undefined;
  const matrix =
    node.kind === 'map'
      ? translated(node, expressions, notes)
      : madeByAnother(node, expressions, notes);
  const limits = (
    [
      ['fail-fast', 'by default, the first combination that fails cancels the others'],
      ['max-parallel', 'by default, as many combinations run at once as capacity allows'],
    ] as const
  ).flatMap(([key, usual]): [string, YamlValue][] => {
    const text = textAt(strategy, key);
    if (text === undefined || text === 'true') return [];
    if (!hasExpression(text)) return [[key, text === 'false' ? false : Number(text)]];
    const said = submitTimeExpression(job, at(strategy, key)!, expressions, ['params']);
    if (said !== undefined) return [[key, said]];
    module.lead(
      notes.add(
        at(strategy, key)!,
        `\`${key}: ${text}\` was dropped`,
        `its expression may use only parameters; ${usual}`,
      ),
    );
    return [];
  });
  return { matrix, ...Object.fromEntries(limits) };
}

/**
 * Translates a value that must be evaluated at submission. Returns undefined unless the value is a
 * single expression that uses only the contexts in `known`, such as `params`.
 */
export function submitTimeExpression(
  job: InputNode,
  node: InputNode,
  expressions: Expressions,
  known: readonly string[],
): string | undefined {
  // A module that includes a reusable pipeline accepts no expressions in `continue-on-error`,
  // `fail-fast` or `max-parallel`.
  if (at(job, 'uses') !== undefined) return undefined;
  try {
    const template = expressions.value(textOf(node) ?? '', node);
    const text = onlyExpression(template);
    return text !== undefined && namesIn(text).every(({ context }) => known.includes(context))
      ? template
      : undefined;
  } catch (error) {
    if (error instanceof UntranslatableError) return undefined;
    throw error;
  }
}

/**
 * Translates a matrix that is given as a single expression. If the expression uses a dependency's
 * output, that output becomes the whole matrix.
 */
function madeByAnother(node: InputNode, expressions: Expressions, notes: Notes): YamlValue {
  const output = /\bneeds\.[\w-]+\.outputs\.[\w-]+/.exec(textOf(node) ?? '')?.[0];
  if (output === undefined) return translated(node, expressions, notes);
  if (
    !/^\s*\$\{\{\s*(?:fromJSON\(\s*needs[\w.-]+\s*\)|needs[\w.-]+)\s*\}\}\s*$/i.test(
      textOf(node) ?? '',
    )
  )
    notes.add(
      node,
      `the matrix ${quote(textOf(node) ?? '')} was replaced with ${output}`,
      'make sure that this output holds the whole matrix as JSON',
    );
  return `\${{ ${output} }}`;
}

function translated(node: InputNode, expressions: Expressions, notes: Notes): YamlValue {
  if (node.kind === 'list') return node.items.map((item) => translated(item, expressions, notes));
  if (node.kind === 'map')
    return Object.fromEntries(
      readEntries(node).map(({ key, value }) => [key, translated(value, expressions, notes)]),
    );
  const text = textOf(node);
  if (text === undefined || !hasExpression(text)) return yamlValueOf(node);
  try {
    return expressions.value(text, node);
  } catch (error) {
    if (!(error instanceof UntranslatableError)) throw error;
    notes.add(
      node,
      `${quote(text)} in a matrix cannot be converted: ${error.message}`,
      'it was replaced with an empty value; list the values explicitly',
    );
    return '';
  }
}
