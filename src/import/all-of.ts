/** Combines the conditions of an imported job. */

/** Joins expressions with `&&`, adding parentheses where precedence requires them. */
export function allOf(conditions: readonly string[]): string {
  return conditions.length === 1
    ? conditions[0]!
    : conditions.map((text) => (hasOr(text) ? `(${text})` : text)).join(' && ');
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
