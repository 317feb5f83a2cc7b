/** Derives the completions of a command line from the command definitions. */
import { Help, type Argument, type Option } from 'commander';
import type { DocumentedCommand } from './documented-command.ts';

/** The first argument with which the completion scripts call the program. */
export const COMPLETE_COMMAND = '__complete';

type Candidate = readonly [word: string, description: string];
/** File and directory names are left to the shell, which knows how to quote them. */
type Completions = readonly Candidate[] | 'files' | 'directories';

/**
 * Returns the reply to a completion script. Its first line is `files`, `directories` or `words`.
 * Each further line is a word, a tab and a description. The shell filters the words by prefix.
 * @param words The arguments up to the cursor. The last one is incomplete, and may be empty.
 */
export function completionReply(program: DocumentedCommand, words: readonly string[]): string {
  const found = complete(program, words);
  if (typeof found === 'string') return `${found}\n`;
  return `words\n${found.map((candidate) => `${candidate.join('\t')}\n`).join('')}`;
}

function complete(program: DocumentedCommand, words: readonly string[]): Completions {
  let command = program;
  let position = 0;
  let awaitsValue: Option | undefined;
  let takesOptions = true;
  for (const word of words.slice(0, -1)) {
    if (awaitsValue !== undefined) awaitsValue = undefined;
    else if (takesOptions && word === '--') takesOptions = false;
    else if (takesOptions && /^-./.test(word)) {
      command = command.defaultSubcommand() ?? command;
      const option = optionNamed(command, word);
      if (option?.required === true) awaitsValue = option;
    } else if (word !== 'help' || command.commands.length === 0) {
      const next = position === 0 ? command.subcommand(word) : undefined;
      if (next === undefined) position++;
      else command = next;
    }
  }
  const current = words.at(-1) ?? '';
  if (awaitsValue !== undefined) return optionValues(awaitsValue);
  if (takesOptions && current.startsWith('-')) return options(command, current);
  if (command.commands.length > 0)
    return position > 0 ? [] : command.commands.map((each) => [each.name(), each.doc.summary]);
  const last = command.registeredArguments.at(-1);
  return argumentValues(
    command.registeredArguments[position] ?? (last?.variadic === true ? last : undefined),
  );
}

/** Completes the name of an option, or the value in `--name=value`. */
function options(command: DocumentedCommand, current: string): Completions {
  const target = command.defaultSubcommand() ?? command;
  const [name = '', value] = current.split('=');
  if (value !== undefined) {
    const option = optionNamed(target, name);
    return option === undefined ? [] : optionValues(option);
  }
  const all = [command, target].flatMap((each) => new Help().visibleOptions(each));
  return [...new Map(all.map((each) => [each.long ?? each.flags, each.description]))];
}

function optionNamed(command: DocumentedCommand, flag: string): Option | undefined {
  return command.options.find(({ long, short }) => flag === long || flag === short);
}

function optionValues({ argChoices, flags, description }: Option): Completions {
  const placeholder = /[<[](.*)[>\]]$/.exec(flags)?.[1] ?? '';
  return valuesOf(placeholder, argChoices ?? listedIn(description));
}

/**
 * Returns the values that a description lists, as in "Set the format: `a` or `b`" or
 * "Choose what happens. `a`: this. `b`: that".
 * Node options declare no choices to commander, because their values may also come from elsewhere.
 */
function listedIn(description: string): string[] {
  const list = /(?:: |^Choose .*?\. )(`[a-z]+`.*)/.exec(description)?.[1] ?? '';
  return [...new Set(list.match(/(?<=`)[a-z]+(?=`)/g))];
}

function argumentValues(argument: Argument | undefined): Completions {
  if (argument === undefined) return [];
  if (argument.name() === 'run') return [['latest', 'The most recently submitted run']];
  return valuesOf(argument.name(), argument.argChoices ?? []);
}

function valuesOf(placeholder: string, choices: readonly string[]): Completions {
  if (/^(?:file|path)$/i.test(placeholder)) return 'files';
  if (/^dir$/i.test(placeholder)) return 'directories';
  return choices.map((choice) => [choice, '']);
}
