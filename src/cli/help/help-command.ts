/** Implements `skein help WORD`, which prints the help of a command or the entry of a topic. */
import { usageError, type SkeinError } from '../../errors.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { painter } from '../output/format.ts';
import type { DocumentedCommand } from './documented-command.ts';
import { fullName } from './help-page.ts';
import { nearestCommand, replacements } from './unknown-command.ts';

const COMMANDS_SUGGESTED_MAX = 3;

/** Returns whether the arguments are `help` and a word that may be a topic. Commander handles the rest. */
export function asksForTopic(
  program: DocumentedCommand,
  [first, word, ...rest]: readonly string[],
): boolean {
  if (first !== 'help' || word === undefined) return false;
  if (['help', '--help', '-h', '--version', '-V'].includes(word)) return false;
  return rest.length === 0 || program.subcommand(word) === undefined;
}

/** @param words A command, or the path of a topic, such as `retry` and `backoff`. */
export async function printHelp(
  io: CliIo,
  program: DocumentedCommand,
  words: readonly string[],
): Promise<void> {
  const { lookUp } = await import('../commands/help/look-up.ts');
  const word = words.filter((each) => !['--', '--help', '-h'].includes(each)).join('.');
  const paint = painter(hasColour(io, io.stdout));
  const answer = await lookUp(word, {
    columns: io.stdout.columns,
    emphasise: (text) => paint('bold', text),
    isCommand: (name) => program.subcommand(name) !== undefined,
  });
  const command = program.subcommand(word);
  command?.outputHelp();
  if ('text' in answer) line(io.stdout, command === undefined ? answer.text : `\n${answer.text}`);
  else if (command === undefined) throw unknownTopic(program, word, answer.suggestions, io.cwd);
}

function unknownTopic(
  program: DocumentedCommand,
  word: string,
  topics: readonly string[],
  cwd: string,
): SkeinError {
  const replacement = replacements.get(word);
  if (replacement !== undefined) return usageError(`unknown command '${word}'`, replacement);
  const withFlag = program
    .tree()
    .filter(({ options }) => options.some(({ long, short }) => word === long || word === short))
    .slice(0, COMMANDS_SUGGESTED_MAX)
    .map((command) => `\`${fullName(command)} --help\``);
  if (withFlag.length > 0)
    return usageError(
      `'${word}' is an option of a command, not of a node`,
      `Run ${withFlag.join(' or ')}.`,
    );
  const command = nearestCommand(program, word, cwd);
  const meant = new Set([...(command === undefined ? [] : [command]), ...topics]);
  return usageError(
    `unknown command or topic '${word}'${meant.size === 0 ? '' : ` (did you mean ${[...meant].join(', ')}?)`}`,
    'A topic is a pipeline key, a node option or an error code. Run `skein help` to list the commands and node options.',
  );
}
