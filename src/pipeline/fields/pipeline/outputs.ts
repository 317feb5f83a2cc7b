/** Reads `outputs` of a pipeline: what another one gets of it that uses it as a part. */
import {
  hasExpression,
  isPlainReference,
  parseExpression,
  parseTemplate,
  ExpressionProblem,
} from '../../expressions/syntax.ts';
import { outputPattern } from '../module/files.ts';
import { describe, isReserved, type Fields } from '../../text/map-reader.ts';
import type { InputEntry } from '../../text/input.ts';
import { KEY_LENGTH_MAX } from '../../limits.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import { checkTemplate, type Scope } from '../references.ts';
import { renamedTemplate } from '../../expressions/renaming.ts';

/** By name, in the words of a module that needs all others. */
export type OutputsDraft = ReadonlyMap<string, { readonly value: string; readonly span: Span }>;

const FORM = '${{ modules.MODULE.outputs.NAME }}';

export function checkOutputs(fields: Fields, problems: Problems): OutputsDraft {
  return new Map(
    (fields.map('outputs')?.entries ?? []).flatMap((entry) => readOutput(entry, problems)),
  );
}

function readOutput(
  { key, keySpan, value }: InputEntry,
  problems: Problems,
): [string, { value: string; span: Span }][] {
  if (!outputPattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key))
    problems.add(keySpan, `\`outputs\`: ${quote(key)} cannot name an output`, {
      allowed: `letters, digits, _ and -, not a digit first, at most ${KEY_LENGTH_MAX}`,
    });
  // GitHub Actions has a map, with a description beside the value.
  const inner =
    value.kind === 'map' ? value.entries.find((entry) => entry.key === 'value')?.value : value;
  if (inner?.kind !== 'scalar' || inner.value === null) {
    problems.add(value.span, `\`outputs\`: the value of ${quote(key)} must be text`, {
      found: describe(value),
      allowed: FORM,
    });
    return [];
  }
  try {
    const text = renamedTemplate(inner.source, (context) =>
      context === 'modules' || context === 'jobs' ? { text: 'needs', parts: 0 } : undefined,
    );
    return [[key, { value: text, span: inner.span }]];
  } catch (error) {
    if (!(error instanceof ExpressionProblem)) throw error;
    problems.add(inner.span, `\`outputs\`: ${quote(key)}: ${error.message}`, { hint: error.hint });
    return [];
  }
}

/** @param scope of a module that needs all others. */
export function checkOutputValues(
  outputs: OutputsDraft,
  text: string,
  scope: Scope,
  problems: Problems,
): void {
  for (const [name, { value, span }] of outputs) {
    const label = `\`outputs\`: ${quote(name)}`;
    // Files have no value, and are passed on as they are.
    const files = isOneName(value) ? new Set<string>() : scope.files;
    checkTemplate(value, span, text, { ...scope, label, files }, problems);
  }
}

/** Whether it is nothing but one output of one module. */
export function isOneName(template: string): boolean {
  if (!hasExpression(template)) return false;
  try {
    const [part, ...rest] = parseTemplate(template.trim());
    return (
      part?.kind === 'expression' &&
      rest.length === 0 &&
      isPlainReference(parseExpression(part.text))
    );
  } catch (error) {
    if (error instanceof ExpressionProblem) return false;
    throw error;
  }
}
