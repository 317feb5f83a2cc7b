/** Translates a GitHub Actions job that calls a reusable workflow. */
import { hasExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import type { Draft } from '../draft.ts';
import {
  at,
  readEntries,
  yamlValueOf,
  markRead,
  textAt,
  textOf,
  type YamlValue,
} from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import { word } from '../shell-text.ts';
import { UntranslatableError, type Expressions } from './expressions.ts';
import { readStrategy } from './strategy.ts';

/** Fills in the module. Returns whether the called workflow needs the project's source files. */
export function readWorkflowCall(
  job: InputNode,
  expressions: Expressions,
  { notes, importReusable: read }: ImportContext,
  module: Draft,
): boolean {
  const uses = textAt(job, 'uses')!;
  const file = /^\.\/(\.github\/workflows\/[\w.-]+\.ya?ml)$/.exec(uses)?.[1];
  const part = file === undefined ? undefined : read(file);
  if (part === undefined) {
    markRead(at(job, 'with'));
    markRead(at(job, 'strategy'));
    module
      .lead(
        notes.add(
          at(job, 'uses')!,
          `the workflow ${quote(uses)} ${file === undefined ? 'is not in this repository' : 'was not found'}`,
          'import it separately, then replace `run` with a `uses` that refers to the result',
        ),
      )
      // The placeholder command fails, so that the missing workflow is not mistaken for a success.
      .set('run', `echo ${word(`left out: ${uses.replaceAll(/[^\w./@-]/g, '')}`)} >&2; exit 1`);
    return false;
  }
  const given = readEntries(at(job, 'with')).map(({ key, value }): [string, YamlValue] => [
    key,
    valueOf(value, key, expressions, notes),
  ]);
  module
    .set('strategy', readStrategy(job, expressions, notes, module))
    .set('uses', `./${part.name}`)
    .set('with', Object.fromEntries(given));
  return part.hasSource;
}

function valueOf(node: InputNode, key: string, expressions: Expressions, notes: Notes): YamlValue {
  const text = textOf(node);
  if (text === undefined || !hasExpression(text)) return yamlValueOf(node);
  try {
    return expressions.value(text, node);
  } catch (error) {
    if (!(error instanceof UntranslatableError)) throw error;
    notes.add(
      node,
      `the value of ${quote(key)} cannot be converted: ${error.message}`,
      'it is empty until you set it under `with`',
    );
    return '';
  }
}
