/** Writes the text of pipeline expressions. */
import { literal } from '../pipeline/expressions/renaming.ts';
import { PRECEDENCE, printJunction } from './conditions/printer.ts';

/** Returns `owner.name`, or `owner['name']` if the name is not an identifier. */
export function property(owner: string, name: string): string {
  return /^[A-Za-z_][\w-]*$/.test(name) ? `${owner}.${name}` : `${owner}[${literal(name)}]`;
}

/** Returns the expression for a dependency. */
export function needOf(module: string): string {
  return property('needs', module);
}

/** Joins expressions with `&&`, adding parentheses where precedence requires them. */
export function allOf(conditions: readonly string[]): string {
  if (conditions.length === 1) return conditions[0]!;
  const parts = conditions.map((text) => ({
    text,
    precedence: PRECEDENCE[hasOr(text) ? '||' : '&&'],
  }));
  return printJunction('&&', parts).text;
}

/** Whether the expression has a `||` outside parentheses and string literals. */
function hasOr(text: string): boolean {
  let depth = 0;
  for (const [part] of text.matchAll(/'[^']*'|[()]|\|\|/g)) {
    if (part === '(') depth++;
    else if (part === ')') depth--;
    else if (part === '||' && depth === 0) return true;
  }
  return false;
}
