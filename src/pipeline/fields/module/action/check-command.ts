/** Checks how the expressions in a command will reach the shell. */
import { unreachable } from '../../../../core/lib/assert.ts';
import { unexpandedExpressions } from '../../../expressions/shell-scan.ts';
import type { Unexpanded } from '../../../shell/scanner.ts';
import { hasExpression, parseTemplate, unlessInvalid } from '../../../expressions/syntax.ts';
import { COMMAND_BYTES_MAX, EXPRESSIONS_MAX } from '../../../limits.ts';
import { bytesOf } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { spanInTemplate } from '../../references.ts';
import { compileCommand } from './command.ts';
import type { RunAction } from './run-action.ts';
import { interpreterOf, shebangOf } from './shebang.ts';
import { programOf } from './shell.ts';
import { shellLineOf } from './shell-line.ts';

/** The most unexpanded expressions that are reported for one command. */
const REPORTED_MAX = 20;

/** Reports a command with too many expressions, or with one that the shell would not expand. */
export function checkCommand(
  action: RunAction,
  span: Span,
  text: string,
  label: string,
  problems: Problems,
): void {
  const { command } = action;
  warnOfOverruledLine(action, span, label, problems);
  if ((!hasExpression(command) && programOf(action) === undefined) || !isTemplate(command)) return;
  checkExpansion(action, span, text, label, problems);
  const compiled = compileCommand(action);
  const count = Object.keys(compiled.env).length;
  if (count > EXPRESSIONS_MAX)
    problems.add(span, `${label} has ${count} distinct expressions`, {
      allowed: `at most ${EXPRESSIONS_MAX}`,
    });
  if (bytesOf(compiled.command) > COMMAND_BYTES_MAX)
    problems.add(
      span,
      `${label} exceeds ${COMMAND_BYTES_MAX} bytes after its expressions are replaced with variables`,
      { hint: 'move the command to a script file' },
    );
}

/**
 * Reports the expressions whose values would not reach a script, such as the command of a module,
 * a step or a service. Values are passed as variables, which only a shell expands, and not
 * everywhere.
 * @param span The position of the script in the file `text`.
 */
export function checkExpansion(
  script: Pick<RunAction, 'command' | 'shell'>,
  span: Span,
  text: string,
  label: string,
  problems: Problems,
): void {
  const { command } = script;
  if (!hasExpression(command) || !isTemplate(command)) return;
  const interpreter = programOf(script) ?? interpreterOf(command);
  if (interpreter !== undefined)
    return problems.add(
      spanInTemplate(command, command.indexOf('${{'), span, text),
      `${label}: expressions are passed as shell variables, but this command is run by ${quote(interpreter)}`,
      { hint: 'move the expression to `env` and read the environment variable in the script' },
    );
  for (const found of unexpandedExpressions(command).slice(0, REPORTED_MAX)) {
    const [place, fix] = adviceFor(found);
    problems.add(
      spanInTemplate(command, found.start, span, text),
      `${label}: an expression ${place} would not be expanded`,
      { hint: `expressions are passed as shell variables, so ${fix}` },
    );
  }
}

/** Warns if `shell` makes another shell run a script than the one that its `#!` line names. */
function warnOfOverruledLine(
  { command, shell }: RunAction,
  span: Span,
  label: string,
  problems: Problems,
): void {
  if (shell === undefined || shellLineOf(command)?.type !== 'shell') return;
  const { name } = shebangOf(command)!;
  if (!shell.split(/[\s/]/).includes(name))
    problems.warn(
      span,
      `${label}: its \`#!\` line names ${quote(name)}, but \`shell\` takes precedence; remove one of the two`,
    );
}

/** Whether every `${{` is closed. `checkTemplate` reports one that is not. */
function isTemplate(command: string): boolean {
  return unlessInvalid(() => parseTemplate(command)) !== undefined;
}

function adviceFor(found: Unexpanded): readonly [place: string, fix: string] {
  switch (found.cause) {
    case 'single-quotes':
      return ['inside single quotes', 'use double quotes: "${{ … }}"'];
    case 'dollar-quotes':
      return ["inside $'…'", "put it in double quotes between two strings: $'…'\"${{ … }}\"$'…'"];
    case 'backslash':
      return ['after a backslash', 'double the backslash or remove it'];
    case 'dollar':
      return ['after `$`', 'write \\$ for the dollar sign'];
    case 'nesting':
      return ['in such deeply nested shell code', 'move the code to a script file'];
    case 'document':
      return [
        'in a quoted here-document',
        'remove the quotes from the delimiter, and put a backslash before any other $, ` or \\ in the text; if the text is a program, move the expression to `env` and read the variable there',
      ];
    default:
      return unreachable(found);
  }
}
