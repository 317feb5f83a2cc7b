/** Reads `shell` and `working-directory`, in a module or in the pipeline's `defaults`. */
import { PATTERN_LENGTH_MAX } from '../../../../core/cell/spec/limits.ts';
import { isShell, programName } from '../../../shell/interpreters.ts';
import { Fields } from '../../../text/map-reader.ts';
import { didYouMean } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import type { Keys } from '../../value-types.ts';
import * as types from '../../value-types.ts';
import type { RunAction } from './run-action.ts';
import { interpreterOf } from './shebang.ts';
import { shellLineOf } from './shell-line.ts';

export type RunSettings = Pick<RunAction, 'shell' | 'folder'>;

/**
 * The command line for each `shell` name of GitHub Actions. `bash` has none, because it is the
 * default shell and runs the command directly.
 */
const named: Readonly<Record<string, string | undefined>> = {
  bash: undefined,
  sh: 'sh -e {0}',
  python: 'python3 {0}',
  pwsh: 'pwsh -NoProfile -NonInteractive -File {0}',
};
const FORM =
  'bash, sh, python, pwsh, or a command with {0} in place of the script file, such as `perl -w {0}`';

export const runSettingKeys: Keys<'shell' | 'working-directory'> = {
  shell: {
    type: types.nonEmptyText(),
    description:
      'The program that runs the command: `bash`, `sh`, `python`, `pwsh`, or a command line with `{0}` in place of the script file.',
    reference: 'src/pipeline/fields/module/action/shell.md',
    default: '`bash`',
  },
  'working-directory': {
    type: types.nonEmptyText(PATTERN_LENGTH_MAX),
    description:
      "The directory in which the command starts, relative to the module's working directory.",
    reference: [
      'For example, `working-directory: web`. Every execution gets a fresh working directory, which holds only the [source files](docs/reference/pipeline/top-level.md#source), and is deleted once the [`outputs`](docs/reference/pipeline/files.md#outputs) are stored.',
    ],
    default: '`.`',
    expressions: true,
  },
};
export const runKeys = Object.keys(runSettingKeys);

export function checkRunSettings(fields: Fields): RunSettings {
  const shell = readShell(fields);
  const folder = readFolder(fields);
  return {
    ...(shell === undefined ? {} : { shell }),
    ...(folder === undefined ? {} : { folder }),
  };
}

/** Returns the command line for `shell`, or '' for the default shell. */
function readShell(fields: Fields): string | undefined {
  const node = fields.get('shell');
  const text = fields.text('shell')?.trim();
  if (node === undefined || text === undefined) return undefined;
  if (Object.hasOwn(named, text)) return named[text] ?? '';
  if (/^[\w./+-]+$/.test(text) && !/^(?:cmd|powershell)$/.test(text)) {
    const meant = suggest(text, Object.keys(named));
    return meant === undefined || /^(?:z|k|da|fi)sh$/.test(text)
      ? `${text} {0}`
      : fields.wrong(node, 'shell', 'is not a known shell', {
          allowed: FORM,
          hint: didYouMean(meant),
        });
  }
  return /^[^\p{Cc}]*\{0\}[^\p{Cc}]*$/u.test(text) && !text.includes('${{')
    ? text
    : fields.wrong(node, 'shell', 'is not a known shell', { allowed: FORM });
}

/** The `shell` of a command that the default shell runs whatever its `#!` line says. */
export const DEFAULT_SHELL = 'bash';

/**
 * Returns the `shell` of a command. An explicit `shell: bash` is kept only where it overrules a
 * `#!` line.
 */
export function shellFor(command: string, shell: string | undefined): Pick<RunAction, 'shell'> {
  if (shell === '') return shellLineOf(command) === undefined ? {} : { shell: DEFAULT_SHELL };
  return shell === undefined ? {} : { shell };
}

function readFolder(fields: Fields): string | undefined {
  const key = 'working-directory';
  const node = fields.get(key);
  const text = fields.text(key);
  if (node === undefined || text === undefined) return undefined;
  if (
    text.trim() === '' ||
    text.length > PATTERN_LENGTH_MAX ||
    /[\p{Cc}]/u.test(text) ||
    !text.isWellFormed()
  )
    return fields.wrong(node, key, 'is not a valid path', {
      allowed: `a path of at most ${PATTERN_LENGTH_MAX} characters, relative to the module's working directory`,
    });
  return text;
}

/**
 * Returns the interpreter that runs the command, such as `python3`, or undefined if the command is
 * run by a POSIX-style shell.
 */
export function programOf({
  command,
  shell,
}: Pick<RunAction, 'command' | 'shell'>): string | undefined {
  if (shell === undefined) return interpreterOf(command);
  const name = programName(shell.split(/\s/)[0]!);
  return isShell(name) ? undefined : name;
}
