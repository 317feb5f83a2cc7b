/**
 * Decides which values in a shell script are code, from the quoting and the commands that the shell
 * scanner finds. A parameter that is code accepts only its default, so a wider rule here would break
 * workflows that run correctly, such as those with `sudo VALUE` or `"VALUE" a`.
 */
import { interpreterPattern } from '../../pipeline/shell/interpreters.ts';
import { HOLE, scanShell } from '../../pipeline/shell/scanner.ts';
import type { SimpleCommand } from '../../pipeline/shell/simple-command.ts';
import type { Variable } from './text.ts';

export const IS_INTERPRETER = new RegExp(
  String.raw`(?:^|/)${interpreterPattern('argo-code')}[\d.]*$`,
);

/** The deepest nesting of here-documents that is followed. Deeper values count as code. */
const DOCUMENT_DEPTH_MAX = 4;
/** Only this many characters before a value are matched against patterns. */
const CONTEXT_LENGTH = 200;
/** A word that ends inside its first quotes. */
const OPEN_STRING = /^(?:'[^']*|"(?:\\[^]|[^"\\])*)$/;
/** A `case` pattern, an assignment with spaces or a redirection. A command name after it is data. */
const BEFORE_DATA = /(?:(?<!=\S*)[)"']|[<>] ?[^\s;&|(`]+)[ \t]*$/;

/** @param before The script up to the value. */
export function isShellCode(variable: Variable, before: string, depth = 0): boolean {
  const has = (special: RegExp) => (variable.samples ?? []).some((each) => special.test(each));
  const { quoting, enclosing, document, isRun } = scanUpTo(before);
  const end = before.slice(-CONTEXT_LENGTH);
  const isInString =
    /"\$\([^()]*$/.test(end) ||
    enclosing.some(({ lastWord }) => OPEN_STRING.test(lastWord.replace(/^[^'"(`]*/, '')));
  if (document !== undefined)
    return (
      depth === DOCUMENT_DEPTH_MAX ||
      isRun ||
      endsInInterpreter(wordsBefore(document.command, document.start)) ||
      (quoting === 'document' && has(/[$`]|\\(?:[\\\n]|$)/)) ||
      // The document may be a script that runs later, or the text of a string.
      isShellCode(variable, (isInString ? '"' : '') + before.slice(document.body.start), depth + 1)
    );
  if (/(?:[$\\]|\$\{!?)$/.test(end) || isRun) return true;
  if (quoting === 'single' || quoting === 'double') {
    // The string may be a command for another shell, as in `ssh host "python -c 'VALUE'"`.
    const word = enclosing[0]?.lastWord ?? '';
    const inner = word.slice(word.search(/['"]/) + 1, -1);
    return has(quoting === 'single' ? /'/ : /["$`\\]/) || scanUpTo(inner).isRun;
  }
  if (isInString && /\$\(\([^)]*$/.test(end)) return has(/["$`\\]/);
  // Inside `"$(…)"`, only the first command counts, and wildcards are data.
  if (isInString) return /(?:\$\(\s*|`)$/.test(end) || has(/["'$`\\;&|<>()\n]/);
  const isCommand = enclosing.some(startsWithValue) && !BEFORE_DATA.test(end);
  return isCommand || end.endsWith('{') || has(/[^\p{L}\w@%+=:,./ -]/u);
}

/** Returns the quoting at the end of the text, and the commands and here-document that are open. */
function scanUpTo(before: string) {
  const at = before.length;
  const { places, commands, documents } = scanShell(before + HOLE, new Map([[at, at + 1]]));
  const enclosing = commands.filter(({ lastWord }) => lastWord.endsWith(HOLE));
  return {
    quoting: places.get(at)?.quoting,
    enclosing,
    isRun: enclosing.some((command) => runsLastWord(command, before)),
    document: documents.find(({ body }) => body.end > at),
  };
}

function wordsBefore({ words }: SimpleCommand, end: number): string[] {
  return words.filter(({ start }) => start < end).map(({ text }) => text);
}

function startsWithValue({ head, words, lastWord }: SimpleCommand): boolean {
  const previous = words.findLast(({ text }) => text !== HOLE && !/^\w+=/.test(text));
  return head === HOLE || (lastWord === HOLE && /^(?:exec|time)$/.test(previous?.text ?? ''));
}

/** Whether the words end with an interpreter and its options, whichever program launches it. */
function endsInInterpreter(words: readonly string[]): boolean {
  return IS_INTERPRETER.test(words.findLast((word) => !/^-[\w-]*$/.test(word)) ?? '');
}

/** Whether `eval` or an interpreter runs the last word of the command. */
function runsLastWord(command: SimpleCommand, script: string): boolean {
  // Only the words on the line where the last word starts count.
  const line = script.lastIndexOf('\n', command.words.at(-1)!.start);
  const words = command.words.filter(({ start }) => start > line).map(({ text }) => text);
  const word = words.pop()!;
  if (words.includes('eval') && !/[\n;]/.test(word)) return true;
  if (word.replace(/^['"]/, '') === HOLE && /sh -\w*c$/.test(words.slice(-2).join(' ')))
    return true;
  return (
    OPEN_STRING.test(word) && /^-[a-z]*[ce]$/.test(words.pop() ?? '') && endsInInterpreter(words)
  );
}
