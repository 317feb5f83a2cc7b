/**
 * Reads the top-level `outputs`, which a pipeline exposes when another one includes it with `uses`.
 */
import { renamedTemplate } from '../../expressions/renaming.ts';
import { ExpressionProblem, isSingleReference } from '../../expressions/syntax.ts';
import { KEY_LENGTH_MAX } from '../../limits.ts';
import type { InputEntry } from '../../text/input.ts';
import { describe, isReserved } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import { outputPattern } from '../module/files.ts';
import { checkTemplate, valuesOf, type WrittenValues } from '../references.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

const FORM = '${{ modules.MODULE.outputs.NAME }}';

export interface Outputs {
  /**
   * The outputs that an including pipeline can read, by name. In their expressions, `modules.NAME`
   * has been rewritten to `needs.NAME`, so they can be treated like a module's expressions.
   */
  readonly outputs: Readonly<Record<string, string>>;
}

const outputType = types.map({
  description: {
    type: types.text(),
    description: 'A note for readers of the file. Skein ignores it.',
  },
  value: {
    type: types.text(),
    description: 'The value of the output.',
    required: true,
    expressions: true,
  },
});

export const outputsField = definePipelineField({
  keys: {
    outputs: {
      type: types.mapOf(types.matching(outputPattern), types.anyOf(types.text(), outputType)),
      description:
        'The values and artifacts that this pipeline exposes when another one includes it with `uses`, such as `${{ modules.MODULE.outputs.NAME }}`.',
      reference: ['[Reusable pipelines](docs/reference/reusable-pipelines.md) has an example.'],
      expressions: true,
    },
  },
  draft: (fields, problems): { readonly outputs: WrittenValues } => ({
    outputs: new Map(
      (fields.map('outputs')?.entries ?? []).flatMap((entry) => readOutput(entry, problems)),
    ),
  }),
  read: (_fields, _problems, { outputs }): Outputs => ({ outputs: valuesOf(outputs) }),
  check({ outputs }, { scope, text, problems }) {
    const afterAll = { ...scope, needs: scope.modules, env: new Set<string>() };
    for (const [name, { value, span }] of outputs) {
      const label = `\`outputs\`: ${quote(name)}`;
      // Artifacts normally cannot be used in expressions. An output that is just one reference may
      // name an artifact, so skip that check for it.
      const files = isSingleReference(value) ? new Set<string>() : scope.files;
      checkTemplate(
        value,
        span,
        text,
        { ...afterAll, label, files, isOutsideExecution: true },
        problems,
      );
    }
  },
  toJson({ outputs }) {
    const entries = Object.entries(outputs).map(([name, value]) => [
      name,
      renamedTemplate(value, (context) =>
        context === 'needs' ? { text: 'modules', parts: 0 } : undefined,
      ),
    ]);
    return entries.length === 0 ? {} : { outputs: Object.fromEntries(entries) };
  },
});

function readOutput(
  { key, keySpan, value }: InputEntry,
  problems: Problems,
): [string, { value: string; span: Span }][] {
  if (!outputPattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key))
    problems.add(keySpan, `\`outputs\`: ${quote(key)} is not a valid output name`, {
      allowed: `letters, digits, _ and -, not starting with a digit, at most ${KEY_LENGTH_MAX} characters`,
    });
  // Also accept the form of GitHub Actions, a map with `value` and `description`.
  const inner =
    value.kind === 'map' ? value.entries.find((entry) => entry.key === 'value')?.value : value;
  if (inner?.kind !== 'scalar' || inner.value === null) {
    problems.add(value.span, `\`outputs\`: the value of ${quote(key)} must be a string`, {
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
