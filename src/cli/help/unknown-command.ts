/**
 * Rejects unknown commands and suggests the nearest one. This runs before commander, which would
 * answer `skein nonsense --help` with the general help and exit code 0.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { SkeinError, usageError } from '../../errors.ts';
import { suggest } from '../../pipeline/text/suggest.ts';
import type { DocumentedCommand } from './documented-command.ts';
import { fullName } from './help-page.ts';

/** Subcommands that only read. Users mix them up, and get the first one that the group has. */
const READING_VERBS = ['view', 'list', 'stats', 'status', 'show', 'ls', 'info', 'get'];
const SUGGESTIONS_MAX = 2;

/** What to do instead of a command that people know from other tools. */
export const replacements: ReadonlyMap<string, string> = new Map([
  [
    'restart',
    'Run `skein stop`, and start the node again. Restart a service with systemctl or launchctl.',
  ],
]);

/** A word that should name a subcommand or a file of `command`, but does not. */
interface UnknownWord {
  readonly command: DocumentedCommand;
  readonly word: string;
  readonly expected: 'subcommand' | 'file';
}

export function refuseUnknownCommand(
  program: DocumentedCommand,
  argv: readonly string[],
  cwd: string,
): void {
  const unknown = findUnknownWord(program, argv, cwd);
  if (unknown === undefined) return;
  const { command, word, expected } = unknown;
  if (expected === 'file') return refuseMistakenFile(command, word);
  const replacement = command.parent === null ? replacements.get(word) : undefined;
  if (replacement !== undefined) throw usageError(`unknown command '${word}'`, replacement);
  throw unknownCommand(command, word, nearestCommand(command, word, cwd));
}

/** Returns whether `refuseUnknownCommand` would search the other commands for a suggestion. */
export function hasUnknownWord(
  program: DocumentedCommand,
  argv: readonly string[],
  cwd: string,
): boolean {
  return findUnknownWord(program, argv, cwd) !== undefined;
}

function findUnknownWord(
  program: DocumentedCommand,
  argv: readonly string[],
  cwd: string,
): UnknownWord | undefined {
  let command = program;
  for (const word of argv) {
    const isGroup = command.commands.length > 0;
    if (word === '--help' || word === '-h' || (isGroup && word === 'help')) continue;
    // The word after any other option may be its value.
    if (word.startsWith('-')) break;
    const next = command.subcommand(word);
    if (next !== undefined) command = next;
    else if (isGroup && command.registeredArguments.length === 0)
      return { command, word, expected: 'subcommand' };
    else if (command.registeredArguments[0]?.name() === 'file' && !existsSync(resolve(cwd, word)))
      return { command, word, expected: 'file' };
    else break;
  }
  return undefined;
}

/** Catches `skein run list`, where `list` is not a file but a subcommand of a similar command. */
function refuseMistakenFile(command: DocumentedCommand, word: string): void {
  const meant = similarSibling(command)?.subcommand(word);
  if (meant === undefined) return;
  throw usageError(
    `there is no file or directory '${word}' (did you mean \`${fullName(meant)}\`?)`,
    `\`${fullName(command)}\` takes a file. Run \`${fullName(meant)} --help\` for the other command.`,
  );
}

export function nearestCommand(
  group: DocumentedCommand,
  word: string,
  cwd: string,
): string | undefined {
  const names = group.commands.map((command) => command.name());
  const misspelt = suggest(word, names);
  if (misspelt !== undefined) return misspelt;
  if (group.parent !== null && READING_VERBS.includes(word)) {
    const synonym = READING_VERBS.find((verb) => names.includes(verb));
    if (synonym !== undefined) return synonym;
  }
  // The word may be a command of another group, as in `skein validate`.
  const root = group.parent === null ? group : (group.parent as DocumentedCommand);
  const elsewhere = root
    .tree()
    // Nobody should be led to print or change the cluster key by a guess.
    .filter((command) => command.name() !== 'key')
    .flatMap((command) => command.subcommand(word) ?? [])
    .slice(0, SUGGESTIONS_MAX);
  if (elsewhere.length > 0)
    return elsewhere.map((command) => `\`${fullName(command)}\``).join(' or ');
  if (/\.(?:ya?ml|json|ts)$/.test(word) && existsSync(resolve(cwd, word)))
    return `\`skein run ${word}\``;
  return word === '' ? undefined : names.find((name) => name.startsWith(word));
}

function similarSibling(command: DocumentedCommand): DocumentedCommand | undefined {
  const parent = command.parent as DocumentedCommand | null;
  const names = parent?.commands.map((sibling) => sibling.name()) ?? [];
  return parent?.subcommand(suggest(command.name(), names) ?? '');
}

function unknownCommand(group: DocumentedCommand, word: string, meant?: string): SkeinError {
  const help = group.parent === null ? 'skein help' : `${fullName(group)} --help`;
  return usageError(
    `unknown command '${word}'${meant === undefined ? '' : ` (did you mean ${meant}?)`}`,
    `Run \`${help}\` to list the commands.`,
  );
}
