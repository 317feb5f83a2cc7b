/**
 * Finds references such as `needs.build.outputs.x` to an output that a dependency or a step never
 * set. Output names are unknown until it has run, so validation cannot catch a typo, and the value
 * would silently be empty.
 */
import { Grouping, FunctionCall, type Expr } from '@actions/expressions/ast';
import {
  hasExpression,
  isPlainReference,
  parseStepExpression,
  parseTemplate,
  referencesOf,
} from '../expressions/syntax.ts';

interface Need {
  readonly outputs: Readonly<Record<string, unknown>>;
  readonly result?: string;
}

type Context = 'needs' | 'steps';

const REMARKS_MAX = 3;
const NAMES_SHOWN_MAX = 5;
/**
 * Expression functions whose result contains their arguments, so an unset argument shows up in the
 * result.
 */
const passing: readonly string[] = ['tojson', 'fromjson', 'format', 'join'];

/**
 * Returns a remark about the outputs that were read but not set, or '' if all are set or have a
 * fallback.
 * @param env The module's environment variables, including those for the expressions in its
 * command.
 */
export function describeUnsetOutputs(
  env: Readonly<Record<string, string>>,
  needs: Readonly<Record<string, Need>>,
): string {
  return describeUnset('needs', Object.values(env), needs);
}

/** Like `describeUnsetOutputs`, for the outputs of earlier steps. */
export function describeUnsetStepOutputs(
  templates: readonly string[],
  steps: Readonly<Record<string, Need>>,
): string {
  return describeUnset('steps', templates, steps);
}

function describeUnset(
  context: Context,
  templates: readonly string[],
  producers: Readonly<Record<string, Need>>,
): string {
  const remarks = new Set<string>();
  for (const template of templates) {
    if (!template.includes(context) || !hasExpression(template)) continue;
    for (const part of parseTemplate(template))
      if (part.kind === 'expression')
        for (const [id, name] of valuesIn(context, parseStepExpression(part.text), part.text)) {
          const producer = Object.hasOwn(producers, id) ? producers[id]! : undefined;
          if (producer === undefined || producer.result === 'skipped') continue;
          const lower = name.toLowerCase();
          if (!Object.keys(producer.outputs).some((key) => key.toLowerCase() === lower))
            remarks.add(`${context}.${id}.outputs.${name} was empty: ${id} ${reasonOf(producer)}`);
        }
  }
  return [...remarks].slice(0, REMARKS_MAX).join('; ');
}

function reasonOf({ outputs, result }: Need): string {
  if (result === 'cancelled') return 'was cancelled';
  const given = Object.keys(outputs);
  const shown = given.slice(0, NAMES_SHOWN_MAX).join(', ');
  const what =
    given.length === 0
      ? 'no outputs'
      : `only ${shown}${given.length > NAMES_SHOWN_MAX ? ' …' : ''}`;
  return `set ${what}`;
}

/**
 * Returns the producer's name and the output name of each output whose value the expression
 * yields. Outputs used in a comparison or with `||` are skipped, because they may legitimately be
 * unset.
 */
function valuesIn(wanted: Context, expression: Expr, text: string): (readonly [string, string])[] {
  if (expression instanceof Grouping) return valuesIn(wanted, expression.group, text);
  if (expression instanceof FunctionCall)
    return passing.includes(expression.functionName.lexeme.toLowerCase())
      ? expression.args.flatMap((each) => valuesIn(wanted, each, text))
      : [];
  if (!isPlainReference(expression)) return [];
  return referencesOf(expression, text).flatMap(({ context, path: [module, section, name] }) =>
    context === wanted && section === 'outputs' && module !== undefined && name !== undefined
      ? [[module, name] as const]
      : [],
  );
}
