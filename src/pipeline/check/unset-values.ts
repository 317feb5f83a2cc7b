/**
 * Finds references such as `needs.build.outputs.x` to an output that the dependency never set.
 * Output names are unknown until the dependency has run, so validation cannot catch a typo, and the
 * value would silently be empty.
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
  const remarks = new Set<string>();
  for (const template of Object.values(env)) {
    if (!template.includes('needs') || !hasExpression(template)) continue;
    for (const part of parseTemplate(template))
      if (part.kind === 'expression')
        for (const [module, name] of valuesIn(parseStepExpression(part.text), part.text)) {
          const need = Object.hasOwn(needs, module) ? needs[module]! : undefined;
          if (need === undefined || need.result === 'skipped') continue;
          const lower = name.toLowerCase();
          if (!Object.keys(need.outputs).some((key) => key.toLowerCase() === lower))
            remarks.add(remarkOn(module, name, need));
        }
  }
  return [...remarks].slice(0, REMARKS_MAX).join('; ');
}

function remarkOn(module: string, name: string, { outputs, result }: Need): string {
  if (result === 'cancelled')
    return `needs.${module}.outputs.${name} was empty: ${module} was cancelled`;
  const given = Object.keys(outputs);
  const shown = given.slice(0, NAMES_SHOWN_MAX).join(', ');
  const what =
    given.length === 0
      ? 'no outputs'
      : `only ${shown}${given.length > NAMES_SHOWN_MAX ? ' …' : ''}`;
  return `needs.${module}.outputs.${name} was empty: ${module} set ${what}`;
}

/**
 * Returns the module name and output name of each dependency output whose value the expression
 * yields. Outputs used in a comparison or with `||` are skipped, because they may legitimately be
 * unset.
 */
function valuesIn(expression: Expr, text: string): (readonly [string, string])[] {
  if (expression instanceof Grouping) return valuesIn(expression.group, text);
  if (expression instanceof FunctionCall)
    return passing.includes(expression.functionName.lexeme.toLowerCase())
      ? expression.args.flatMap((each) => valuesIn(each, text))
      : [];
  if (!isPlainReference(expression)) return [];
  return referencesOf(expression, text).flatMap(({ context, path: [module, section, name] }) =>
    context === 'needs' && section === 'outputs' && module !== undefined && name !== undefined
      ? [[module, name] as const]
      : [],
  );
}
