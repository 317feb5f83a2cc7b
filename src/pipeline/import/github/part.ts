/** Translates a GitHub Actions job that calls a reusable workflow. */
import { hasExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import type { Draft } from '../draft.ts';
import { at, namedIn, plainOf, taken, textAt, textOf, type Plain } from '../node.ts';
import type { Notes } from '../notes.ts';
import type { Reading } from '../reading.ts';
import { word } from '../shell-text.ts';
import { Unsayable, type Expressions } from './expressions.ts';
import { readStrategy } from './strategy.ts';

/** Fills in the module. Returns whether the called workflow needs the project's source files. */
export function readPart(
  job: InputNode,
  expressions: Expressions,
  { notes, readPart: read }: Reading,
  module: Draft,
): boolean {
  const uses = textAt(job, 'uses')!;
  const file = /^\.\/(\.github\/workflows\/[\w.-]+\.ya?ml)$/.exec(uses)?.[1];
  const part = file === undefined ? undefined : read(file);
  if (part === undefined) {
    taken(at(job, 'with'));
    taken(at(job, 'strategy'));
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
  const given = namedIn(at(job, 'with')).map(({ key, value }): [string, Plain] => [
    key,
    valueOf(value, key, expressions, notes),
  ]);
  module
    .set('strategy', readStrategy(job, expressions, notes, module))
    .set('uses', `./${part.name}`)
    .set('with', Object.fromEntries(given));
  return part.hasSource;
}

function valueOf(node: InputNode, key: string, expressions: Expressions, notes: Notes): Plain {
  const text = textOf(node);
  if (text === undefined || !hasExpression(text)) return plainOf(node);
  try {
    return expressions.value(text, node);
  } catch (error) {
    if (!(error instanceof Unsayable)) throw error;
    notes.add(
      node,
      `the value of ${quote(key)} cannot be converted: ${error.message}`,
      'it is empty until you set it under `with`',
    );
    return '';
  }
}
