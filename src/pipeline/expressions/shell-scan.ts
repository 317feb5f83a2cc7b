/**
 * Finds the expressions of a shell command that the shell would not expand. Each expression is
 * passed as a variable, so in such a place the command would see the variable's name instead of
 * the value.
 */
import { scanShell, type ShellOutline, type Unexpanded } from '../shell/scanner.ts';
import { parseTemplate } from './syntax.ts';

/** Programs and keywords that never run their arguments, their input or a file as shell code. */
const PLAIN_PROGRAMS: ReadonlySet<string> = new Set(
  (
    '[ } basename cat cd chmod cp curl cut date dirname done echo exit fi for grep head jq ls mkdir mv ' +
    'printf pwd rm set sleep sort tail tee test touch tr true wc'
  ).split(' '),
);

/**
 * Returns the expressions that would not be expanded, in order. Quoted text that another shell of
 * the same module runs, as in `bash <<'END'` or `trap '…' EXIT`, is scanned as a command, because
 * that shell has the variables too.
 * @throws ExpressionProblem if an expression is not closed.
 */
export function unexpandedExpressions(command: string): Unexpanded[] {
  return outlineOf(command).unexpanded;
}

/**
 * Whether the command starts a program that could pass text on to another shell, such as `bash
 * script.sh` or `make`.
 * @throws ExpressionProblem if an expression is not closed.
 */
export function mayStartShell(command: string): boolean {
  return [...outlineOf(command).programs].some((program) => !PLAIN_PROGRAMS.has(program));
}

function outlineOf(command: string): ShellOutline {
  const ends = new Map<number, number>();
  // Expressions are blanked out, because their own quotes are not shell syntax.
  const text = parseTemplate(command)
    .map((part) => {
      if (part.kind === 'literal') return part.text;
      ends.set(part.start - 3, part.start + part.text.length + 2);
      return '_'.repeat(part.text.length + 5);
    })
    .join('');
  return scanShell(text, ends);
}
