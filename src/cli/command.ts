/** Declares commands as rows, and gives each the client and the printers that its options select. */
import type { StartNode } from '../start/running-node.ts';
import type { Client } from '../client/client.ts';
import { isNotUnderstood } from '../client/old-node.ts';
import { clientFor } from './client/connect.ts';
import { withNamedRun, type NameRule } from './client/names/named-run.ts';
import { writer, type Write } from './client/writes/write.ts';
import { exitCodes, type ExitCode } from './exit-codes.ts';
import { optionOf, type ArgumentsOf, type FlagsOf, type OptionRows } from './flags.ts';
import type { CommandDoc, DocumentedCommand } from './help/documented-command.ts';
import type { CliIo } from './io.ts';
import type { writeOptions } from './options.ts';
import { printList, printOne, type Format, type Listing } from './output/output.ts';

export interface CommandContext {
  readonly io: CliIo;
  /** Imports the function that starts a node, so that other commands do not load its code. */
  readonly startNode: () => Promise<StartNode>;
  /** The exit code of the command that ran. */
  exitCode: ExitCode;
}

interface Printers {
  /** Prints one object: `name` for `-o name`, `text` for people, and otherwise `data`. */
  readonly print: (data: unknown, name: string, text: string | (() => string)) => void;
  readonly printList: <T>(listing: Listing<T>) => void;
}

/**
 * What a command with the options `O` works with. It has `client` only with `--api`, `write` only
 * with `--request-key`, and the printers only with `--output`.
 */
export type Session<O> = Omit<CommandContext, 'exitCode'> & {
  readonly flags: FlagsOf<O>;
  readonly command: DocumentedCommand;
} & ('--api <url>' extends keyof O ? { readonly client: Client } : unknown) &
  ('--request-key <key>' extends keyof O ? { readonly write: Write } : unknown) &
  (FlagsOf<O> extends { readonly output: Format } ? Printers : unknown);

/** A command that returns no exit code has succeeded. */
type Outcome = ExitCode | void | Promise<ExitCode | void>;

interface Row<Usage, O, Run> extends CommandDoc {
  /** The name and the arguments, such as `explain <run> [module]`. */
  readonly usage: Usage;
  readonly alias?: string;
  /** The values that the first argument may have. */
  readonly choices?: readonly string[];
  /** Set if the command runs when its parent is given no known subcommand. */
  readonly isDefault?: true;
  /**
   * Which run a pipeline's or trigger's name stands for, if the first argument is `run`.
   * @default 'only' for a command with `--request-key`, and otherwise 'newest'
   */
  readonly namedRun?: NameRule;
  readonly options?: O | undefined;
  readonly run?: Run | undefined;
  readonly subcommands?: readonly CommandRow[];
}

type FullSession = Session<typeof writeOptions>;
export type CommandRow = Row<
  string,
  OptionRows,
  (on: FullSession, ...values: unknown[]) => Outcome
>;

/** Declares a command. The parameter types of `run` follow from `options` and `usage`. */
export function defineCommand<Usage extends string, const O extends OptionRows = {}>(
  row: Row<Usage, O, NoInfer<(session: Session<O>, ...values: ArgumentsOf<Usage>) => Outcome>>,
): CommandRow {
  return row as unknown as CommandRow;
}

/** Adds a command and its subcommands to the parser. */
export function addCommand(
  parent: DocumentedCommand,
  row: CommandRow,
  context: CommandContext,
): void {
  const { usage, alias, choices, isDefault = false, options = {}, subcommands = [], run } = row;
  const command = parent.command(usage, { isDefault }).document(row);
  if (isDefault) command.allowExcessArguments();
  if (alias !== undefined) command.alias(alias);
  if (choices !== undefined) command.registeredArguments[0]!.choices(choices);
  for (const entry of Object.entries(options)) command.addOption(optionOf(...entry));
  for (const subcommand of subcommands) addCommand(command, subcommand, context);
  if (run === undefined) return;
  command.action(async () => {
    const connection: Connection = {};
    const session = sessionOf(command, context, connection);
    const values: unknown[] = command.processedArgs;
    const [first, ...rest] = values;
    const takesRun = command.registeredArguments[0]?.name() === 'run' && typeof first === 'string';
    try {
      const code = takesRun
        ? await withNamedRun(session, first, nameRuleOf(row), (id) => run(session, id, ...rest))
        : await run(session, ...values);
      context.exitCode = code ?? exitCodes.ok;
    } catch (error) {
      // A node that is too old may refuse a stream, or omit a field that the command reads.
      const mayBeOld = error instanceof TypeError || isNotUnderstood(error);
      throw mayBeOld && connection.client ? await connection.client.explain(error) : error;
    }
  });
}

function nameRuleOf({ namedRun, options = {} }: CommandRow): NameRule {
  return namedRun ?? ('--request-key <key>' in options ? 'only' : 'newest');
}

/** Holds the client of a command, once the command has asked for one. */
interface Connection {
  client?: Client;
}

function sessionOf(
  command: DocumentedCommand,
  { io, startNode }: CommandContext,
  connection: Connection,
): FullSession {
  const flags = command.opts<FullSession['flags']>();
  return {
    io,
    startNode,
    flags,
    command,
    // Creating the client validates the addresses, which must not fail a command that needs no node.
    get client() {
      return (connection.client ??= clientFor(io, flags));
    },
    get write() {
      return writer(io, this.client, flags.requestKey);
    },
    print: (data, name, text) =>
      printOne(io, flags.output, data, name, typeof text === 'string' ? () => text : text),
    printList: (listing) => printList(io, flags.output, listing),
  };
}
