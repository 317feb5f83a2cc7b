/** Compiles the command of `run` into the text that a node's shell receives. */
import { hasExpression, parseTemplate } from '../../../expressions/syntax.ts';
import type { RunAction } from './run-action.ts';
import { servicesPrefix } from './services.ts';
import { asScriptFile, interpreterOf } from './shebang.ts';
import { obeyingShellLine, shellLineOf } from './shell-line.ts';
import { DEFAULT_SHELL } from './shell.ts';

/**
 * Replaces each expression with an environment variable: `echo ${{ params.x }}` becomes `echo
 * ${SKEIN_EXPR_1}`. The shell therefore treats any value as data. Quoting is up to the author, as
 * with any variable.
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
  // The `cd` shares the command's first line, so that line numbers in shell errors match the user's
  // text.
  const enter =
    folder === undefined
      ? ''
      : `cd -- "${asShellText(folder, (text) => text.replaceAll(/[\\"$`]/g, '\\$&'))}"; `;
  const own =
    interpreterOf(command) === undefined && hasExpression(command)
      ? asShellText(command, (text) => text)
      : command;
  const start = servicesPrefix(services, (text) =>
    obeyingShellLine(asShellText(text, (literal) => literal)),
  );
  return {
    command: enter + start.command + inItsShell(own, shell),
    env: {
      ...start.env,
      ...Object.fromEntries(Array.from(names, ([expression, name]) => [name, expression])),
    },
  };
}

/** Returns shell code that runs a script with `shell`, or else as its `#!` line says. */
function inItsShell(script: string, shell: string | undefined): string {
  if (shell === DEFAULT_SHELL) return script;
  if (shell !== undefined) return asScriptFile(script, shell);
  if (interpreterOf(script) !== undefined) return asScriptFile(script);
  const line = shellLineOf(script);
  return line?.type === 'shell'
    ? asScriptFile(script, `${line.start} {0}`)
    : obeyingShellLine(script);
}
