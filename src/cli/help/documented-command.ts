/** A commander command that carries its own documentation, from which `--help` and docs/reference/cli are generated. */
import { Command } from 'commander';
import type { ReferenceText } from '../../pipeline/fields/reference-text.ts';

export interface CommandDoc {
  /** One line that begins with a verb and has no full stop. */
  readonly summary: string;
  /** Paragraphs that follow the summary. Code is written in backticks. */
  readonly details?: readonly string[];
  /** Details that the reference shows, but `--help` does not. */
  readonly reference?: ReferenceText;
  /** Descriptions of the positional arguments by name. Arguments such as `run` and `node` have a default description. */
  readonly arguments?: Readonly<Record<string, string>>;
  /**
   * Usage examples. Every command needs at least one. For a command with subcommands, the default
   * is the first example of each subcommand.
   */
  readonly examples?: readonly Example[];
  /** Additional lists, which are shown after the options. */
  readonly sections?: readonly HelpSection[];
}

export type Example = readonly [purpose: string, commandLine: string];

export interface HelpSection {
  readonly heading: string;
  readonly rows: readonly (readonly [term: string, description: string])[];
}

export class DocumentedCommand extends Command {
  declare readonly commands: readonly DocumentedCommand[];
  doc: CommandDoc = { summary: '' };

  override createCommand(name?: string): DocumentedCommand {
    return new DocumentedCommand(name);
  }

  document(doc: CommandDoc): this {
    this.doc = doc;
    return this;
  }

  /** Returns the subcommand with this name or alias. */
  subcommand(name: string): DocumentedCommand | undefined {
    return this.commands.find((each) => each.name() === name || each.aliases().includes(name));
  }

  /** Returns the subcommand that runs if the arguments name none. For the program, it is `up`. */
  defaultSubcommand(): DocumentedCommand | undefined {
    // Commander has no accessor for the subcommand that was declared with `isDefault`.
    const declared: unknown = Reflect.get(this, '_defaultCommandName');
    if (typeof declared === 'string') return this.subcommand(declared);
    return this.parent === null ? this.subcommand('up') : undefined;
  }

  /** Returns this command and all commands below it, parents first. */
  tree(): DocumentedCommand[] {
    return [this, ...this.commands.flatMap((command) => command.tree())];
  }
}
