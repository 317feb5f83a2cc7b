/** Collects the content of a command's help, independently of whether it is shown in a terminal or as Markdown. */
import { Help, type Argument, type Command, type Option } from 'commander';
import type { DocumentedCommand, Example, HelpSection } from './documented-command.ts';

export interface HelpPage {
  /** The words that invoke the command, such as `skein runs list`. */
  readonly name: string;
  readonly usage: string;
  /** The summary, followed by the details. */
  readonly paragraphs: readonly string[];
  /** The subcommands, arguments and options, grouped under headings. */
  readonly sections: readonly HelpSection[];
  readonly examples: readonly Example[];
}

export const commonArguments: Readonly<Record<string, string>> = {
  run: 'A run ID or a unique prefix of one, `latest`, or the name of a pipeline or trigger: `nightly` is its newest run, and `nightly@yesterday` or `nightly@2026-03-01` the newest of that day. A command that changes something accepts a name only if exactly one run fits',
  module: 'A module name, or a prefix that is unique within the run',
  node: 'A node name or peer ID, or a unique prefix or suffix of one',
  cid: 'The content ID of a blob',
};

export function helpPageOf(command: DocumentedCommand): HelpPage {
  const { doc, commands, registeredArguments } = command;
  const name = fullName(command);
  const isGroup = commands.length > 0;
  const aliases = command.aliases().map((alias) => `Alias: \`${alias}\``);
  const operands = isGroup ? ['<command>'] : registeredArguments.map(argumentTerm);
  return {
    name,
    usage: [name, ...operands, '[options]'].join(' '),
    paragraphs: [`${doc.summary}.`, ...(doc.details ?? []), ...aliases],
    sections: [
      ...grouped(
        commands,
        (each) => each.helpGroup() || 'Commands',
        (each) => [each.name(), each.doc.summary],
      ),
      ...grouped(
        registeredArguments,
        () => 'Arguments',
        (each) => [
          argumentTerm(each),
          doc.arguments?.[each.name()] ?? commonArguments[each.name()] ?? '',
        ],
      ),
      ...optionSections(command),
      ...(doc.sections ?? []),
    ],
    examples: doc.examples ?? commands.flatMap((each) => helpPageOf(each).examples.slice(0, 1)),
  };
}

/** Returns the words that invoke a command, such as `skein runs list`. */
export function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`;
}

function argumentTerm(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

/** Options without a group come first, because they are the ones specific to the command. */
function optionSections(command: Command): HelpSection[] {
  const isGrouped = (option: Option): number => Number(option.helpGroupHeading !== undefined);
  return grouped(
    new Help().visibleOptions(command).toSorted((a, b) => isGrouped(a) - isGrouped(b)),
    (option) => option.helpGroupHeading ?? 'Options',
    (option) => [option.flags, optionText(option)],
  );
}

function optionText({ description, argChoices, defaultValue }: Option): string {
  const choices = argChoices === undefined ? '' : `: ${argChoices.join(', ')}`;
  const hasDefault = typeof defaultValue === 'string' || typeof defaultValue === 'number';
  return `${description}${choices}${hasDefault ? ` (default: ${defaultValue})` : ''}`;
}

function grouped<T>(
  items: readonly T[],
  headingOf: (item: T) => string,
  rowOf: (item: T) => HelpSection['rows'][number],
): HelpSection[] {
  return Array.from(Map.groupBy(items, headingOf), ([heading, members]) => ({
    heading,
    rows: members.map(rowOf),
  }));
}
