/** Parses the command line and runs the command. Without a command, it starts a node. */
import { CommanderError, type Command } from 'commander';
import { usageError } from '../errors.ts';
import { programName } from '../io/program-name.ts';
import { VERSION } from '../version.ts';
import { commandGroups } from './command-groups.ts';
import { withDefaultCommand } from './default-command.ts';
import { addCommand, type CommandContext } from './command.ts';
import { helpHint, printError } from './errors.ts';
import { exitCodeOf, exitCodes, EXEC_FAILED, type ExitCode } from './exit-codes.ts';
import { COMPLETE_COMMAND, completionReply } from './help/completions.ts';
import { DocumentedCommand } from './help/documented-command.ts';
import { asksForTopic, printHelp } from './help/help-command.ts';
import { fullName, helpPageOf } from './help/help-page.ts';
import { helpText } from './help/help-text.ts';
import { nodeOptionsSection } from './help/node-options.ts';
import { overviewText } from './help/overview.ts';
import { refuseRoleWords } from './help/role-words.ts';
import { hasUnknownWord, refuseUnknownCommand } from './help/unknown-command.ts';
import type { CliIo } from './io.ts';
import { configuredLocations } from '../options/config-file.ts';
import { normaliseEnvironment, expandPath } from '../options/normalise.ts';

export interface MainInit {
  /** The arguments after the program name. */
  readonly argv: readonly string[];
  readonly io: CliIo;
  /**
   * Imports the function that starts a node, so that other commands do not load the node's code.
   */
  readonly startNode: CommandContext['startNode'];
}

/**
 * Most commands see the data directory, key file and token file of the configuration file as
 * environment variables. These commands read the file themselves, or must not depend on it.
 */
const withoutConfiguredLocations: ReadonlySet<string> = new Set([
  'up',
  'config',
  'join',
  'doctor',
  'service',
  'version',
  'completion',
]);

/** Runs the command line and returns the exit code. Errors are printed, never thrown. */
export async function main({ argv, io: given, startNode }: MainInit): Promise<number> {
  if (argv.length === 1 && (argv[0] === '--help' || argv[0] === '-h')) {
    given.stdout.write(overviewText());
    return exitCodes.ok;
  }
  let io = given;
  /** The command whose help a usage error points to. */
  let invoked = 'skein';
  try {
    const env = { ...normaliseEnvironment(given.env) };
    io = { ...given, env, givenEnv: { ...env } };
    const context: CommandContext = { io, startNode, exitCode: exitCodes.ok };
    const program = await programFor(context, argv);
    if (argv[0] === COMPLETE_COMMAND) {
      io.stdout.write(completionReply(program, argv.slice(1)));
      return exitCodes.ok;
    }
    const words =
      argv[0] === 'exec'
        ? (await import('./commands/exec/exec.ts')).withExecSeparator(program, argv)
        : argv;
    refuseKeys(words);
    refuseRoleWords(words);
    if (asksForTopic(program, words)) {
      await printHelp(io, program, words.slice(1));
      return exitCodes.ok;
    }
    refuseUnknownCommand(program, words, io.cwd);
    program.hook('preAction', ({ args: [name = ''] }) => {
      if (!withoutConfiguredLocations.has(name)) Object.assign(env, configuredLocations(env));
    });
    for (const group of program.tree())
      group.hook('preSubcommand', (_, subcommand) => void (invoked = fullName(subcommand)));
    await program.parseAsync([...withDefaultCommand(words)], { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (!(error instanceof CommanderError)) printError(io, error, invoked);
    const code =
      error instanceof CommanderError ? commanderExit(io, error, invoked) : exitCodeOf(error);
    // The other exit codes of `exec` belong to the command that it runs.
    return argv[0] === 'exec' && code !== exitCodes.ok ? EXEC_FAILED : code;
  }
}

/** Declares only the command that the arguments name, unless a suggestion may need the others. */
async function programFor(
  context: CommandContext,
  argv: readonly string[],
): Promise<DocumentedCommand> {
  const program = await buildProgram(context, withDefaultCommand(argv)[0]);
  return hasUnknownWord(program, argv, context.io.cwd) ? buildProgram(context) : program;
}

/**
 * Declares the commands.
 * @param only The name of the only command that is needed. If no command has this name, all are
 * declared.
 */
export async function buildProgram(context: CommandContext, only = ''): Promise<DocumentedCommand> {
  const { io } = context;
  const program = new DocumentedCommand('skein')
    .document({
      summary: 'Run pipelines on a masterless cluster, with no database or queue server',
      details: [
        'Without a command, `skein` starts a node. Use `skein COMMAND --help` for the options and examples of a command.',
        '`skein help TOPIC` describes a pipeline key, a node option or an error code, such as `retry`, `--slots` or `NO_QUORUM`.',
      ],
      sections: [nodeOptionsSection()],
      examples: [
        ['Start a node', 'skein'],
        ['Run a pipeline and stream its output', 'skein run pipeline.yaml --logs'],
        ['Open the web UI', 'skein open'],
      ],
    })
    .version(VERSION, '-V, --version', 'Print the version of Skein')
    .helpOption('-h, --help', 'Show this help')
    .exitOverride()
    .showSuggestionAfterError(true)
    .configureOutput({
      writeOut: (text) => io.stdout.write(text),
      writeErr: (text) => io.stderr.write(text),
      getOutHelpWidth: () => io.stdout.columns,
      getErrHelpWidth: () => io.stderr.columns,
      outputError: () => undefined,
    })
    .configureHelp({
      formatHelp: (command, { helpWidth = io.stdout.columns }) =>
        helpText(helpPageOf(command as DocumentedCommand), helpWidth),
    });
  const all = Object.values(commandGroups).flatMap((group) => Object.keys(group));
  const named = all.find((names) => names.split('|').includes(only));
  for (const [heading, group] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    const needed = Object.entries(group).filter(
      ([names]) => named === undefined || names === named,
    );
    for (const row of await Promise.all(needed.map(([, load]) => load())))
      addCommand(program, row, context);
  }
  for (const command of program.tree()) readPaths(command, io);
  return program;
}

/**
 * Expands `~/` in options that take a path, because shells do not expand it in `--key-file=~/x`.
 */
function readPaths(command: Command, { env }: CliIo): void {
  for (const option of command.options)
    if (/<(?:file|dir)>$/i.test(option.flags))
      option.argParser((text: string) => expandPath(text, `--${option.name()}`, env));
}

/**
 * Rejects a cluster key among the arguments, which all users of the host can read. The error does
 * not repeat the key.
 */
function refuseKeys(argv: readonly string[]): void {
  const end = argv.indexOf('--');
  const flag = argv
    .slice(0, end === -1 ? argv.length : end)
    .find((word) => /^--(?:skein-|cluster-|swarm-)?(?:key|psk)(?:=|$)|^SKEIN_KEY=/i.test(word));
  if (flag === undefined) return;
  throw usageError(
    `The cluster key is not accepted on the command line (${flag.split('=')[0]}), because all users of this host could read it`,
    `Set it in the environment (SKEIN_KEY=… ${programName()}), or use --key-file FILE.`,
  );
}

/**
 * Maps a commander error to an exit code. Requested help is a success, and anything else is a usage
 * error.
 */
function commanderExit(io: CliIo, error: CommanderError, invoked: string): ExitCode {
  if (error.exitCode === 0) return exitCodes.ok;
  if (error.code !== 'commander.help') {
    const [message = '', ...suggestion] = error.message.replace(/^error: /, '').split('\n');
    const meant = suggestion
      .join(' ')
      .replace(/^\(Did you mean/, '(did you mean')
      .trim();
    printError(
      io,
      usageError(
        `${message}${meant === '' ? '' : ` ${meant}`}`,
        message.startsWith('too many arguments')
          ? excessArgumentsHint(message, invoked)
          : helpHint(invoked),
      ),
    );
  }
  return exitCodes.usage;
}

function excessArgumentsHint(message: string, invoked: string): string {
  if (message.startsWith("too many arguments for 'run'"))
    return 'Pass parameters as `-p name=value`, and quote values that contain spaces.';
  if (/^skein node (?!list)/.test(invoked))
    return `Name one node at a time: run \`${invoked} NODE\` for each.`;
  return helpHint(invoked);
}
