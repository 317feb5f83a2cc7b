/** Parses the command line and runs the command. Without a command, it starts a node. */
import { CommanderError, type Command } from 'commander';
import { SkeinError } from '../errors.ts';
import { programName } from '../io/program-name.ts';
import { VERSION } from '../version.ts';
import { addAudit } from './commands/access/audit.ts';
import { addTrigger } from './commands/automation/trigger.ts';
import { addToken } from './commands/access/token.ts';
import { addSecret } from './commands/automation/secret.ts';
import { addNotify } from './commands/automation/notify.ts';
import { addWorker } from './commands/automation/worker.ts';
import { addBench } from './commands/bench/bench.ts';
import { addBlob } from './commands/blob.ts';
import { addCache } from './commands/cache.ts';
import { printError } from './errors.ts';
import { exitCodeOf, exitCodes, type ExitCode } from './exit-codes.ts';
import { COMPLETE_COMMAND, completionReply } from './help/completions.ts';
import { DocumentedCommand } from './help/documented-command.ts';
import { helpPageOf } from './help/help-page.ts';
import { helpText } from './help/help-text.ts';
import { refuseRoleWords } from './help/role-words.ts';
import { refuseUnknownCommand } from './help/unknown-command.ts';
import type { CliIo } from './io.ts';
import { configuredLocations } from '../options/config-file.ts';
import { normaliseEnvironment, expandPath } from '../options/normalise.ts';
import { addExec, withExecSeparator } from './commands/exec/exec.ts';
import { EXEC_FAILED } from './commands/exec/flags.ts';
import { addKey } from './commands/key.ts';
import { addLog } from './commands/log.ts';
import { addLogs } from './commands/logs.ts';
import { addModule } from './commands/module.ts';
import { addCluster } from './commands/cluster.ts';
import { addNode } from './commands/node.ts';
import { addOpen } from './commands/open.ts';
import { addPipeline } from './commands/pipeline.ts';
import { addQueue } from './commands/queue.ts';
import { addRun } from './commands/run.ts';
import { addRuns, addShortCuts } from './commands/runs.ts';
import { addConfig } from './commands/setup/config.ts';
import { addBackup } from './commands/service/backup.ts';
import { addService } from './commands/service/service.ts';
import { addStop } from './commands/service/stop.ts';
import { addDoctor } from './commands/setup/doctor.ts';
import { addInvite } from './commands/setup/invite.ts';
import { addJoin } from './commands/setup/join.ts';
import { addStatus } from './commands/status.ts';
import { addUp, nodeOptionsSection, type UpContext } from './commands/up.ts';
import { addCompletion } from './commands/setup/completion.ts';
import { addInit } from './commands/setup/init.ts';
import { addVersion } from './commands/version.ts';

export interface MainInit {
  /** The arguments after the program name. */
  readonly argv: readonly string[];
  readonly io: CliIo;
  /**
   * Imports the function that starts a node, so that other commands do not load the node's code.
   */
  readonly startNode: UpContext['startNode'];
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
  let io = given;
  try {
    const env = { ...normaliseEnvironment(given.env) };
    io = { ...given, env };
    const context: UpContext = { io, startNode, exitCode: exitCodes.ok };
    const program = buildProgram(context);
    if (argv[0] === COMPLETE_COMMAND) {
      io.stdout.write(completionReply(program, argv.slice(1)));
      return exitCodes.ok;
    }
    const words = withExecSeparator(program, argv);
    refuseKeys(words);
    refuseRoleWords(words);
    refuseUnknownCommand(program, words, io.cwd);
    program.hook('preAction', ({ args: [name = ''] }) => {
      if (!withoutConfiguredLocations.has(name)) Object.assign(env, configuredLocations(env));
    });
    await program.parseAsync([...withDefaultCommand(words)], { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (!(error instanceof CommanderError)) printError(io, error);
    const code = error instanceof CommanderError ? commanderExit(io, error) : exitCodeOf(error);
    // The other exit codes of `exec` belong to the command that it runs.
    return argv[0] === 'exec' && code !== exitCodes.ok ? EXEC_FAILED : code;
  }
}

/**
 * Inserts the default command `up` if the arguments name no command, except for `--help` and
 * `--version`.
 */
export function withDefaultCommand(argv: readonly string[]): readonly string[] {
  const [first] = argv;
  const isAlone = first === '--help' || first === '-h' || first === '--version' || first === '-V';
  return first === undefined || (first.startsWith('-') && !isAlone) ? ['up', ...argv] : argv;
}

/** The commands under their headings, in the order in which the help lists them. */
const commandGroups: Readonly<
  Record<string, readonly ((program: DocumentedCommand, context: UpContext) => void)[]>
> = {
  'Core commands': [addUp, addInit, addRun, addExec, addLogs, addStatus, addOpen],
  'Pipeline and run commands': [
    addPipeline,
    addRuns,
    addModule,
    addQueue,
    addTrigger,
    addShortCuts,
  ],
  'Cluster commands': [
    addInvite,
    addJoin,
    addNode,
    addWorker,
    addKey,
    addCluster,
    addLog,
    addBench,
  ],
  'Configuration commands': [addConfig, addDoctor, addNotify],
  'Access commands': [addToken, addSecret, addAudit],
  'Service commands': [addService, addStop],
  'Storage commands': [addBlob, addCache, addBackup],
  'Other commands': [addCompletion, addVersion],
};

export function buildProgram(context: UpContext): DocumentedCommand {
  const { io } = context;
  const program = new DocumentedCommand('skein')
    .document({
      summary: 'Run pipelines on a masterless cluster, with no database or queue server',
      details: [
        'Without a command, `skein` starts a node. Use `skein COMMAND --help` for the options and examples of a command.',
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
  for (const [heading, group] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    for (const add of group) add(program, context);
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
  throw new SkeinError(
    'OPTION_INVALID',
    `The cluster key is not accepted on the command line (${flag.split('=')[0]}), because all users of this host could read it`,
    {
      hint: `Set it in the environment (SKEIN_KEY=… ${programName()}), or use --key-file FILE.`,
    },
  );
}

/**
 * Maps a commander error to an exit code. Requested help is a success, and anything else is a usage
 * error.
 */
function commanderExit(io: CliIo, error: CommanderError): ExitCode {
  if (error.exitCode === 0) return exitCodes.ok;
  if (error.code !== 'commander.help') {
    const [message = '', ...suggestion] = error.message.replace(/^error: /, '').split('\n');
    const meant = suggestion
      .join(' ')
      .replace(/^\(Did you mean/, '(did you mean')
      .trim();
    printError(
      io,
      new SkeinError('OPTION_INVALID', `${message}${meant === '' ? '' : ` ${meant}`}`, {
        hint: message.startsWith("too many arguments for 'run'")
          ? 'Pass parameters as `-p name=value`, and quote values that contain spaces.'
          : 'Run `skein --help` or `skein COMMAND --help` to list the commands and options.',
      }),
    );
  }
  return exitCodes.usage;
}
