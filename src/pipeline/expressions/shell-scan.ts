/**
 * Finds the expressions of a shell command that the shell would not expand. Each expression is
 * passed as a variable, so in such a place the command would see the variable's name instead of
 * the value.
 */
import { scanShell, type Unexpanded } from '../shell/scanner.ts';
import { parseTemplate } from './syntax.ts';

/**
 * Returns the expressions that would not be expanded, in order. Quoted text that another shell of
 * the same module runs, as in `bash <<'END'` or `trap '…' EXIT`, is scanned as a command, because
 * that shell has the variables too.
 * @throws ExpressionProblem if an expression is not closed.
 */
export function unexpandedExpressions(command: string): Unexpanded[] {
  const ends = new Map<number, number>();
  // Expressions are blanked out, because their own quotes are not shell syntax.
  const text = parseTemplate(command)
    .map((part) => {
      if (part.kind === 'literal') return part.text;
      ends.set(part.start - 3, part.start + part.text.length + 2);
      return '_'.repeat(part.text.length + 5);
    })
    .join('');
  return scanShell(text, ends).unexpanded;
}
