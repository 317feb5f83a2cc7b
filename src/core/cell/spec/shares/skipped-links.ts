/**
 * Recognises common commands that would succeed without reading a directory of symlinks, which is
 * how a module gets selected files of a share.
 */

const tools: readonly { name: string; skips: RegExp; follows: RegExp; fix: string }[] = [
  { name: 'find', skips: / -type f /, follows: / (-L|-follow|-type l) /, fix: 'find -L' },
  {
    name: 'tar',
    skips: /^ [a-zA-Z]*c| -[a-zA-Z]*c| --create /,
    follows: /^ [a-zA-Z]*h| -[a-zA-Z]*h| --dereference /,
    fix: 'tar -h',
  },
  { name: 'rsync', skips: / /, follows: / -[a-zA-Z]*L| --copy-(unsafe-)?links /, fix: 'rsync -L' },
  { name: 'grep', skips: / -[a-zA-Z]*r| --recursive /, follows: / -[a-zA-Z]*R/, fix: 'grep -R' },
];

/** Returns why a script would skip the symlinks in the directory `$variable`, or ''. */
export function skippedLinksProblem(script: string, variable: string): string {
  const names = new Set([`$${variable}`, `\${${variable}}`]);
  for (const line of script.replaceAll('\\\n', ' ').split('\n')) {
    if (line.trimStart().startsWith('#')) continue;
    let isInside = false;
    for (const command of line.split(/[;&|()`]/)) {
      const [program, ...words] = command.replaceAll('"', '').trim().split(/\s+/);
      const isNamed = words.some((word) => names.has(word.replace(/\/\.?$/, '')));
      if (program === 'cd') isInside = isNamed;
      const tool = tools.find(({ name }) => name === program);
      if (tool === undefined || !(isNamed || (isInside && words.includes('.')))) continue;
      const options = ` ${words.join(' ')} `;
      if (tool.skips.test(options) && !tool.follows.test(options))
        return `$${variable} holds symlinks to files on a share, which \`${tool.name}\` would not read: use \`${tool.fix}\``;
    }
  }
  return '';
}
