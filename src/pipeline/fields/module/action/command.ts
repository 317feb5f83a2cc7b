/** What a person wrote as a command, as the shell of a node gets it. */
import { hasExpression, parseTemplate } from '../../../expressions/syntax.ts';
import type { RunAction } from './run-action.ts';
import { startOf } from './services.ts';
import { asScriptFile, interpreterOf } from './shebang.ts';

/**
 * `echo ${{ params.x }}` becomes `echo ${SKEIN_EXPR_1}` with the expression as the value of that variable: whatever the
 * parameter holds, the shell reads it as data. Quotes are the author's, as with any variable.
 */
export function compileCommand({ command, shell, folder, services = [] }: RunAction): {
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
} {
  const names = new Map<string, string>();
  const asShellText = (template: string, literal: (text: string) => string): string =>
    parseTemplate(template)
      .map((part) => {
        if (part.kind === 'literal') return literal(part.text);
        const expression = `\${{ ${part.text.trim()} }}`;
        const name = names.get(expression) ?? `SKEIN_EXPR_${names.size + 1}`;
        names.set(expression, name);
        return `\${${name}}`;
      })
      .join('');
  // On the line of the command, so that the shell names the lines that people see.
  const enter =
    folder === undefined
      ? ''
      : `cd -- "${asShellText(folder, (text) => text.replaceAll(/[\\"$`]/g, '\\$&'))}"; `;
  const own =
    interpreterOf(command) === undefined && hasExpression(command)
      ? asShellText(command, (text) => text)
      : command;
  const start = startOf(services, (text) => asShellText(text, (literal) => literal));
  const program = shell ?? (interpreterOf(command) === undefined ? undefined : '{0}');
  return {
    command: enter + start.command + (program === undefined ? own : asScriptFile(own, program)),
    env: {
      ...start.env,
      ...Object.fromEntries(Array.from(names, ([expression, name]) => [name, expression])),
    },
  };
}
