/** Decides whether a shell script behaves the same on any POSIX system. */

/**
 * Shell builtins and POSIX utilities that every base image has. Those that start other programs
 * (`env`, `xargs`, `find`, `awk`, `eval`) or describe the system (`id`, `uname`) are left out.
 */
const BASIC_COMMANDS = new Set(
  `: [ basename break cat cd chmod cmp continue cp cut date diff dirname echo exit export expr false
  for grep head ls mkdir mv printenv printf pwd read rm rmdir sed seq set shift sleep sort tail tee
  test touch tr true uniq unset wait wc`.split(/\s+/),
);
/** Reserved words that are followed by a command, or by nothing. */
const RESERVED_WORDS = new Set('! { } do done elif else fi if then until while'.split(' '));

/** A comment, a redirection, an operator, or a word. */
const TOKEN =
  /#.*|&?\d*[<>]+[&|]?|[;&|()\n]|(?:\\[^]|'[^']*'|"(?:\\[^]|[^"\\])*"|[^\s;&|()<>'"\\])+|\S/g;

/** Whether text names a file outside the working directory, other than a standard stream. */
export function hasOutsidePath(text: string): boolean {
  return /(?:^|[\s=<>:;|&(,]|\s-\w+|:-)["']*(?:\/(?!\/\w|dev\/(?:null|stdout|stderr)\b)|~|\.\.(?![\w.]))|\$\{?HOME\b/.test(
    text,
  );
}

/**
 * Whether a script uses only shell builtins and basic POSIX utilities, and no absolute paths. The
 * answer is false for any syntax that this function does not understand.
 */
export function isPortableScript(script: string): boolean {
  let text = script
    .replaceAll(/\$\{\{[^{}]*\}\}/g, '$VALUE')
    .replaceAll(/\$\(\([^()`]*\)\)/g, '0')
    .replaceAll('\\\n', '');
  if (hasOutsidePath(text)) return false;
  const substituted: string[] = [];
  text = text.replaceAll(/\$\(([^()]*)\)/g, (_, inner: string) => {
    substituted.push(inner);
    return '$VALUE';
  });
  return [text, ...substituted].every((each) => !/`|\$\(|<</.test(each) && runsBasicCommands(each));
}

function runsBasicCommands(text: string): boolean {
  let command: string | undefined;
  let isTarget = false;
  for (const [token] of text.matchAll(TOKEN)) {
    if (/^['"\\]$/.test(token)) return false;
    if (token.startsWith('#')) continue;
    if (/^&?\d*[<>]/.test(token)) isTarget = true;
    else if (/^[;&|()\n]$/.test(token)) [command, isTarget] = [undefined, false];
    else if (isTarget) isTarget = false;
    // With an unset variable, `rm -r "$DIR"/*` would delete the node's files.
    else if (command === 'rm' && token.includes('$')) return false;
    else if (command === undefined && !RESERVED_WORDS.has(token) && !/^\w+=/.test(token)) {
      if (!BASIC_COMMANDS.has(token)) return false;
      command = token;
    }
  }
  return true;
}
