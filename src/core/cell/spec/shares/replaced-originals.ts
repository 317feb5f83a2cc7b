/**
 * Recognises a command such as `gunzip "$IN"`, which would delete an original on a share. Its module
 * would fail afterwards anyway. Only commands that are certain to be reached count.
 */

const compressors = [
  { suffix: '.gz', packers: ['gzip', 'pigz', 'bgzip'], unpackers: ['gunzip', 'unpigz'] },
  { suffix: '.bz2', packers: ['bzip2'], unpackers: ['bunzip2'] },
  { suffix: '.xz', packers: ['xz'], unpackers: ['unxz'] },
];

/** The options with which these programs still replace their input. */
const REPLACING_OPTION = /^(?:-[dfqv\d]+|--decompress|--force)$/;
const UNPACK_OPTION = /^(?:-\w*d|--decompress)/;
const VARIABLE = /^\$(?:(\w+)|\{(\w+)\})$/;
/** After an assignment, a quoted line break or control flow, it is unknown what runs. */
const UNCERTAIN =
  /[='`()\\#]|<<|\|\||\b(?:if|case|for|while|until|function|exit|exec|eval|read|source)\b|^\s*\. |\{\s*$/;

/** These environment variables hold further options, such as `--keep`. */
const OPTIONS_VARIABLE = /^(?:GZIP|PIGZ|BZIP2?|XZ_OPT|XZ_DEFAULTS)$/;

/**
 * @param paths The path in each environment variable that names a file on a share.
 * @param variables The names of the environment variables that the pipeline sets.
 */
export function replacedOriginalProblem(
  script: string,
  paths: ReadonlyMap<string, string>,
  variables: readonly string[] = [],
): string {
  if (variables.some((name) => OPTIONS_VARIABLE.test(name))) return '';
  for (const line of script.split('\n')) {
    if (line.trimStart().startsWith('#')) continue;
    for (const statement of line.split(';')) {
      // A command after `&&` is conditional.
      const problem = statement.includes('||') ? '' : problemOf(statement.split('&&')[0]!, paths);
      if (problem !== '') return problem;
      const hasOpenQuote = statement.split('"').length % 2 === 0;
      const hasGroup = statement.includes('{ ');
      const continues = /[&|]\s*$/.test(statement);
      if (UNCERTAIN.test(statement) || hasOpenQuote || hasGroup || continues) return '';
    }
  }
  return '';
}

function problemOf(command: string, paths: ReadonlyMap<string, string>): string {
  const [program = '', ...words] = command.replaceAll('"', '').trim().split(/\s+/);
  const tool = compressors.find(({ packers, unpackers }) =>
    [...packers, ...unpackers].includes(program),
  );
  if (tool === undefined) return '';
  const options = words.filter((word) => REPLACING_OPTION.test(word));
  const files = words
    .filter((word) => !REPLACING_OPTION.test(word))
    .map((word) => {
      const [, plain, braced] = VARIABLE.exec(word) ?? [];
      return paths.get(plain ?? braced ?? '');
    });
  // Any other word may be an option that keeps the file, or a redirection.
  if (files.includes(undefined)) return '';
  const unpacks =
    tool.unpackers.includes(program) || options.some((word) => UNPACK_OPTION.test(word));
  const original = files.find((file) => file!.endsWith(tool.suffix) === unpacks);
  if (original === undefined) return '';
  const safe = [program, ...options, '-c FILE > NAME'].join(' ');
  return `\`${program}\` would delete ${original}, which is the original on a share: use \`${safe}\` to write to the working directory`;
}
