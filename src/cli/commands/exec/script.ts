/**
 * Writes the script that runs the command on a node. It uses only POSIX sh, which every container
 * image with a shell has. The working directory holds the command's files below `FILES`, and its
 * standard streams beside them.
 */
import path from 'node:path';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { usageError } from '../../../errors.ts';
import { unexpandedExpressions } from '../../../pipeline/expressions/shell-scan.ts';
import { interpreterPattern } from '../../../pipeline/shell/interpreters.ts';
import { EXEC_FAILED } from '../../exit-codes.ts';

export const FILES = 'files';
/**
 * The directory that mirrors `LocalFiles.root`. It has spare parents below `FILES`, so that a file
 * that the command writes to `../results` is noticed instead of lost.
 */
export const MIRROR = `${FILES}/_/_/_`;
export const STDIN = 'stdin';
export const STDOUT = 'stdout';

/** The environment variables of the module from which the script takes its item. */
export const itemVariables = {
  command: {},
  values: { EXEC_ITEM: '${{ item }}' },
  files: { EXEC_ITEM: '${{ item.relpath }}', EXEC_FILE: '${{ item.path }}' },
} as const;

export type ModuleKind = keyof typeof itemVariables;

export interface Invocation {
  /** The program and its arguments as typed. */
  readonly words: readonly string[];
  readonly isShell: boolean;
  readonly env: ReadonlyMap<string, string>;
  /** The directory in which the command starts. */
  readonly directory: string;
  /** Further directories to create before the command starts. */
  readonly directories: readonly string[];
  readonly hasStdin: boolean;
  /** Whether standard output goes to the file `STDOUT` instead of the log. */
  readonly capturesStdout: boolean;
}

const PLACEHOLDER = /(\{\.?\})/;
const SHELLS = new RegExp(`^${interpreterPattern('exec-script')}$`);

export function hasPlaceholder(word: string): boolean {
  return PLACEHOLDER.test(word);
}

/**
 * Returns the path of a file item in the uploaded list: `POSITION-MODE-PREFIX/REST`. A list cannot
 * hold `.` or `..`, so PREFIX has a `d` for the argument's leading `./` and a `u` for each `../`.
 */
export function listedPath(position: number, mode: number, argument: string): string {
  const [prefix] = /^(?:\.\.?\/)*/.exec(argument)!;
  const letters = prefix.replaceAll('../', 'u').replaceAll('./', 'd');
  const head = `${String(position).padStart(6, '0')}-${mode.toString(8)}-${letters}`;
  return `${head}/${argument.slice(prefix.length)}`;
}

/** Decodes `listedPath`, and copies the file to where the argument points. */
const PLACE_FILE = `skein_head=\${EXEC_ITEM%%/*} SKEIN_ITEM=\${EXEC_ITEM#*/}
while :; do case $skein_head in
  *u) SKEIN_ITEM=../$SKEIN_ITEM ;;
  *d) SKEIN_ITEM=./$SKEIN_ITEM ;;
  *) break ;;
esac; skein_head=\${skein_head%?}; done
skein_head=\${skein_head#*-}
case $SKEIN_ITEM in */*) mkdir -p "./\${SKEIN_ITEM%/*}" || exit ${EXEC_FAILED} ;; esac
cp -fp "$EXEC_FILE" "./$SKEIN_ITEM" && chmod "\${skein_head%-}" "./$SKEIN_ITEM" || exit ${EXEC_FAILED}`;

const EXPORT_ITEM = `case \${SKEIN_ITEM##*/} in
  ?*.*) SKEIN_ITEM_STEM=\${SKEIN_ITEM%.*} ;;
  *) SKEIN_ITEM_STEM=$SKEIN_ITEM ;;
esac
export SKEIN_ITEM SKEIN_ITEM_STEM; unset EXEC_ITEM EXEC_FILE`;

/** @throws SkeinError OPTION_INVALID if a placeholder is where a shell cannot take a value */
export function scriptOf(invocation: Invocation, kind: ModuleKind): string {
  const { env, directory, directories, hasStdin, capturesStdout } = invocation;
  const exports = Array.from(env, ([name, value]) => `export ${name}=${singleQuote(value)}; `).join(
    '',
  );
  const input = hasStdin ? ` < "$skein_work/${STDIN}"` : '';
  // `exec` runs the program itself, even if the shell has a builtin of that name.
  const run = `(${exports}exec ${commandLine(invocation, kind !== 'command')})${input}`;
  return [
    'set +e; skein_work=$PWD',
    `mkdir -p ${[directory, ...directories].map(singleQuote).join(' ')} && cd ${singleQuote(`./${directory}`)} || exit ${EXEC_FAILED}`,
    ...(invocation.isShell ? ['skein_shell=$(command -v bash) || skein_shell=sh'] : []),
    ...(kind === 'command'
      ? []
      : [kind === 'files' ? PLACE_FILE : 'SKEIN_ITEM=$EXEC_ITEM', EXPORT_ITEM]),
    // The output passes through a pipe, because opening /dev/stdout would truncate a file.
    ...(capturesStdout
      ? [
          `skein_code=$({ { ${run} 3>&-; echo $? >&3; } | cat > "$skein_work/${STDOUT}"; } 3>&1) || exit ${EXEC_FAILED}`,
          'exit "$skein_code"',
        ]
      : [run, 'exit $?']),
  ].join('\n');
}

function commandLine({ words, isShell }: Invocation, hasItems: boolean): string {
  const script = (text: string): string => singleQuote(hasItems ? withVariables(text) : text);
  if (isShell) return `"$skein_shell" -c -- ${script(words.join(' '))}`;
  const shell = words.findIndex((word) => SHELLS.test(path.posix.basename(word)));
  const option = words.findIndex((word, at) => at > shell && /^-[a-z]*c[a-z]*$/.test(word));
  const scriptAt =
    shell === -1 || option === -1 ? -1 : option + (words[option + 1] === '--' ? 2 : 1);
  return words
    .map((word, at) =>
      at === scriptAt ? script(word) : hasItems ? withItem(word) : singleQuote(word),
    )
    .join(' ');
}

function withItem(word: string): string {
  return word
    .split(PLACEHOLDER)
    .map((piece, at) => (at % 2 === 0 ? singleQuote(piece) : `"$${variableOf(piece)}"`))
    .join('');
}

/**
 * Replaces the placeholders of a shell script with variables, so that an item is never code. The
 * form `${X+"$X"}` is one word both inside and outside double quotes.
 */
function withVariables(script: string): string {
  const pieces = script.split(PLACEHOLDER);
  const probe = '${{ x }}';
  const probed = pieces.map((piece, at) => (at % 2 === 0 ? piece.replaceAll('${{', '___') : probe));
  const causes = new Map(
    unexpandedExpressions(probed.join('')).map(({ start, cause }) => [start, cause]),
  );
  let end = 0;
  return pieces
    .map((piece, at) => {
      const cause = causes.get(end);
      end += probed[at]!.length;
      if (at % 2 === 0) return piece;
      const value = `\${${variableOf(piece)}+"$${variableOf(piece)}"}`;
      if (cause === undefined) return value;
      if (cause === 'single-quotes') return `'${value}'`;
      throw usageError(
        `The script has ${piece} in a place where the shell does not expand variables`,
        'Move it out of the quoted text, or use --literal to keep it as it is.',
      );
    })
    .join('');
}

function variableOf(placeholder: string): string {
  return placeholder === '{}' ? 'SKEIN_ITEM' : 'SKEIN_ITEM_STEM';
}
