/**
 * Names of values that a module reads and nobody gave. Only the command that writes them knows their names, so a misspelt one
 * is no error, and would be empty without a word.
 */
import { Grouping, FunctionCall, type Expr } from '@actions/expressions/ast';
import {
  hasExpression,
  isPlainReference,
  parseExpression,
  parseTemplate,
  referencesOf,
} from '../expressions/syntax.ts';

interface Need {
  readonly outputs: Readonly<Record<string, unknown>>;
  readonly result?: string;
}

const REMARKS_MAX = 3;
const NAMES_SHOWN_MAX = 5;
/** What they get is what they give. */
const passing: readonly string[] = ['tojson', 'fromjson', 'format', 'join'];

/** @param env of a module, with its command's expressions. @returns '' when all is there, or has another value for when it is not. */
export function emptyReads(
  env: Readonly<Record<string, string>>,
  needs: Readonly<Record<string, Need>>,
): string {
  const remarks = new Set<string>();
  for (const template of Object.values(env)) {
    if (!template.includes('needs') || !hasExpression(template)) continue;
    for (const part of parseTemplate(template))
      if (part.kind === 'expression')
        for (const [module, name] of valuesIn(parseExpression(part.text), part.text)) {
          const need = Object.hasOwn(needs, module) ? needs[module]! : undefined;
          if (need === undefined || (need.result ?? 'success') !== 'success') continue;
          if (!Object.hasOwn(need.outputs, name)) remarks.add(remarkOn(module, name, need));
        }
  }
  return [...remarks].slice(0, REMARKS_MAX).join('; ');
}

function remarkOn(module: string, name: string, { outputs }: Need): string {
  const given = Object.keys(outputs);
  const shown = given.slice(0, NAMES_SHOWN_MAX).join(', ');
  const what =
    given.length === 0 ? 'no values' : given.length > NAMES_SHOWN_MAX ? `${shown} …` : shown;
  return `needs.${module}.outputs.${name} was empty: ${module} gave ${what}`;
}

/** Modules and names of values that are taken as they are. What is compared, or stands before `||`, may well be missing. */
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
