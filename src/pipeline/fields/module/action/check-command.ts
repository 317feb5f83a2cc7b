/** Checks how the expressions in a command will reach the shell. */
import {
  hasExpression,
  parseTemplate,
  type TemplateExpression,
  type TemplatePart,
} from '../../../expressions/syntax.ts';
import { COMMAND_BYTES_MAX, EXPRESSIONS_MAX } from '../../../limits.ts';
import { bytesOf } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { spanInTemplate } from '../../references.ts';
import { compileCommand } from './command.ts';
import type { RunAction } from './run-action.ts';
import { programOf } from './shell.ts';

/** Reports a command with too many expressions, or with one that the shell would not expand. */
export function checkCommand(
  action: RunAction,
  span: Span,
  text: string,
  label: string,
  problems: Problems,
): void {
  const { command } = action;
  const interpreter = programOf(action);
  if (!hasExpression(command) && interpreter === undefined) return;
  let parts: TemplatePart[];
  try {
    parts = parseTemplate(command);
  } catch {
    return;
  }
  const expression = parts.find(({ kind }) => kind === 'expression');
  if (interpreter !== undefined && expression !== undefined)
    problems.add(
      spanInTemplate(command, (expression as TemplateExpression).start - 3, span, text),
      `${label}: expressions are passed as shell variables, but this command is run by ${quote(interpreter)}`,
      { hint: 'move the expression to `env` and read the environment variable in the script' },
    );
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
  const quoted = interpreter === undefined ? singleQuotedOffsets(command, parts) : [];
  for (const at of quoted) {
    problems.add(
      spanInTemplate(command, at, span, text),
      `${label}: an expression inside single quotes would not be expanded`,
      {
        hint: 'expressions are passed as shell variables, so use double quotes: "${{ … }}"',
      },
    );
  }
}

/**
 * Returns the offsets of expressions inside single quotes. It understands only simple quoting, so
 * it skips commands with here-documents or command substitution.
 */
function singleQuotedOffsets(command: string, parts: readonly TemplatePart[]): number[] {
  if (/<<|\$\(|`/.test(command)) return [];
  const found: number[] = [];
  let state: 'plain' | 'single' | 'double' | 'comment' = 'plain';
  for (const part of parts) {
    if (part.kind === 'expression') {
      if (state === 'single') found.push(part.start - 3);
      continue;
    }
    for (let at = 0; at < part.text.length; at++) {
      const char = part.text[at];
      if (state === 'comment') state = char === '\n' ? 'plain' : 'comment';
      else if (state === 'single') state = char === "'" ? 'plain' : 'single';
      else if (char === '\\') at++;
      else if (char === '"') state = state === 'double' ? 'plain' : 'double';
      else if (state === 'plain' && char === "'") state = 'single';
      else if (
        state === 'plain' &&
        char === '#' &&
        (at === 0 ? part === parts[0] : /\s/.test(part.text[at - 1] ?? ''))
      )
        state = 'comment';
    }
  }
  return found;
}
