/** Decides whether a shell script behaves the same on any POSIX system. */
import { scanShell } from '../pipeline/shell/scanner.ts';
import type { SimpleCommand } from '../pipeline/shell/simple-command.ts';

/**
 * Shell builtins and POSIX utilities that every base image has. Those that start other programs
 * (`env`, `xargs`, `find`, `awk`, `eval`) or describe the system (`id`, `uname`) are left out.
 */
const BASIC_COMMANDS = new Set(
  `: [ basename break cat cd chmod cmp continue cp cut date diff dirname echo exit export expr false
  for grep head ls mkdir mv printenv printf pwd read rm rmdir sed seq set shift sleep sort tail tee
  test touch tr true uniq unset wait wc`.split(/\s+/),
);
/** The reserved words that end a block. */
const BLOCK_END = /^(?:\}|done|fi)$/;
/** Backticks, here-documents, arithmetic commands and nested substitutions. */
const ADVANCED_SYNTAX = /`|<<|\(\(|\$\((?![^()]*\))/;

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
  const text = script
    .replaceAll(/\$\{\{[^{}]*\}\}/g, '$VALUE')
    .replaceAll(/\$\(\([^()`]*\)\)/g, '0')
    .replaceAll('\\\n', '');
  if (hasOutsidePath(text) || ADVANCED_SYNTAX.test(text)) return false;
  const { commands, isComplete } = scanShell(text);
  return isComplete && commands.every(isBasic);
}

function isBasic({ head, words }: SimpleCommand): boolean {
  const start = words.findIndex(({ text }) => text === head);
  // With an unset variable, `rm -r "$DIR"/*` would delete the node's files.
  if (head === 'rm') return !words.slice(start).some(({ text }) => text.includes('$'));
  return head === undefined || BASIC_COMMANDS.has(head) || BLOCK_END.test(head);
}
