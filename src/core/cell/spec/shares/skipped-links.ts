/**
 * Recognises common commands that would succeed without reading a directory of symlinks, which is
 * how a module gets selected files of a share.
 */

interface Tool {
  readonly name: string;
  readonly skips: RegExp;
  readonly follows: RegExp;
  readonly fix: string;
  /** Selects the arguments that may be directories to read. */
  readonly sources: (words: readonly string[]) => readonly string[];
}

const tools: readonly Tool[] = [
  {
    name: 'find',
    skips: / -type f /,
    follows: / (-L|-follow|-type l) /,
    fix: 'find -L',
    sources: (words) =>
      words.slice(
        0,
        words.findIndex((word) => /^-[a-z]/.test(word)),
      ),
  },
  {
    name: 'tar',
    skips: /^ [a-zA-Z]*c| -[a-zA-Z]*c| --create /,
    follows: /^ [a-zA-Z]*h| -[a-zA-Z]*h| --dereference /,
    fix: 'tar -h',
    sources: (words) => words,
  },
  {
    name: 'rsync',
    // Links that are copied within the working directory can still be read.
    skips: /^(?!.* (-[a-zA-Z]*[al]|--archive |--links ))| ([/~$]|[^ :]*:)\S* $/,
    follows: / -[a-zA-Z]*L| --copy-(unsafe-)?links /,
    fix: 'rsync -L',
    sources: (words) => words.slice(0, -1),
  },
  {
    name: 'grep',
    skips: / -[a-zA-Z]*r| --recursive /,
    follows: / -[a-zA-Z]*R/,
    fix: 'grep -R',
    sources: (words) => words.filter((word) => !word.startsWith('-')).slice(1),
  },
];

/** Returns why a script would skip the symlinks in the directory `$variable`, or ''. */
export function skippedLinksProblem(script: string, variable: string): string {
  const names = new Set([`$${variable}`, `\${${variable}}`]);
  const isInput = (word: string): boolean => names.has(word.replace(/\/\.?$/, ''));
  for (const line of script.replaceAll('\\\n', ' ').split('\n')) {
    if (line.trimStart().startsWith('#')) continue;
    let isInside = false;
    for (const command of line.split(/([;&|()`])/)) {
      const [program, ...words] = command.replaceAll('"', '').trim().split(/\s+/);
      // A `cd` ends with its subshell.
      if (program === 'cd' || program === ')') isInside = words.some(isInput);
      const tool = tools.find(({ name }) => name === program);
      if (tool === undefined) continue;
      const sources = tool.sources(words);
      if (!sources.some(isInput) && !(isInside && sources.includes('.'))) continue;
      const options = ` ${words.join(' ')} `;
      if (tool.skips.test(options) && !tool.follows.test(options))
        return `$${variable} holds symlinks to files on a share, which \`${tool.name}\` would not read: use \`${tool.fix}\``;
    }
  }
  return '';
}
