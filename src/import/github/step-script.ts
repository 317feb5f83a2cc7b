/** Translates the `run` and `shell` of a step, including the workflow commands that it prints. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { withCheckedVariables } from '../checked-variables.ts';
import type { Notes } from '../notes.ts';
import { markRead, textOf } from '../yaml-access.ts';
import { isPosixShell, type Script } from './expressions/script.ts';
import type { JobScope } from './workflow-scope.ts';
import { withInertShebang } from '../shell-text.ts';

/** GitHub's shell for a step that names none. Unlike `shell: bash`, it has no `pipefail`. */
export const DEFAULT_SHELL = 'bash -e {0}';

/** Returns the pipeline's `shell` for GitHub's, or undefined after a note. */
export function readShell(node: InputNode, scope: JobScope): string | undefined {
  const [only, ...others] = scope.possibleTexts(node) ?? [];
  const shell = others.length === 0 ? only?.trim() : undefined;
  if (
    shell !== undefined &&
    /^(?:bash|sh|python|pwsh)$|^[^\p{Cc}]*\{0\}[^\p{Cc}]*$/u.test(shell) &&
    !shell.includes('${{')
  )
    return shell;
  if (shell === 'powershell') {
    scope.notes.info(
      node,
      'Windows PowerShell was replaced with `pwsh`',
      'install PowerShell 7 on the nodes',
    );
    return 'pwsh';
  }
  scope.notes.attention(
    markRead(node),
    `the shell ${quote(textOf(node) ?? '')} is not supported`,
    'use bash, sh, python, pwsh, or one fixed command with {0} in place of the script',
  );
  return undefined;
}

export function readScript(node: InputNode, shell: string, scope: JobScope): Script {
  const written = textOf(node);
  if (written === undefined) {
    scope.notes.attention(markRead(node), '`run` is not a string', 'write the command as text');
    return { shell, run: 'exit 1' };
  }
  let text = written.replace(/\n$/, '');
  if (isPosixShell(shell)) text = withInertShebang(withOutputFile(text));
  reportCommands(node, text, scope.notes);
  scope.provideVariables(node, text);
  if (isPosixShell(shell)) text = withCheckedVariables(text, (name) => scope.maySet(name));
  const script = scope.script(node, text, shell);
  return script.run.trim() === '' ? { shell: 'sh', run: 'true' } : script;
}

/**
 * Rewrites each line that only prints `::set-output` into a write to `GITHUB_OUTPUT`. GitHub
 * decodes `%0A` in such a value, so a script that encodes line breaks is left to be reported.
 */
function withOutputFile(script: string): string {
  if (/%0[AD]|%25/i.test(script)) return script;
  return script.replaceAll(
    /^([ \t]*echo +["']?)::set-output name=([\w-]+)::(.*)$/gm,
    (line, start: string, name: string, rest: string) => {
      const outside = `${start}${rest}`
        .replaceAll(/\$\{\{[^}]*\}\}|\$\([^()]*\)/g, '')
        .replaceAll(/"[^"]*"|'[^']*'/g, '');
      return /["'#;&|<>\\]/.test(outside)
        ? line
        : `${start}${name}=${rest.trimEnd()} >> "$GITHUB_OUTPUT"`;
    },
  );
}

const COMMANDS: Readonly<Record<string, string>> = {
  'add-mask':
    'store the value with `skein secret set`, and remove this command, which would print it',
  'add-path': 'append the directory to "$GITHUB_PATH"',
  'set-env': 'append NAME=VALUE to "$GITHUB_ENV"',
  'set-output': 'append NAME=VALUE to "$GITHUB_OUTPUT"',
};

function reportCommands(node: InputNode, script: string, notes: Notes): void {
  const code = script.split('\n').filter((line) => !/^\s*#(?!#\[)/.test(line));
  for (const [name, instead] of Object.entries(COMMANDS))
    if (code.some((line) => line.includes(`::${name}`) || line.includes(`##[${name}`)))
      notes.attention(node, `the workflow command ::${name} has no effect`, instead);
}
