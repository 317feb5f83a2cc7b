/** The command line: a verb, or none to start a node. */
import { Command, CommanderError } from 'commander';
import { SkeinError } from '../errors.ts';
import { programName } from '../io/program-name.ts';
import { VERSION } from '../version.ts';
import { addBlob } from './commands/blob.ts';
import { addCache } from './commands/cache.ts';
import { printError } from './errors.ts';
import { exitCodeOf, exitCodes, type ExitCode } from './exit-codes.ts';
import type { CliIo } from './io.ts';
import { typedEnvironment, typedPath } from '../options/typed.ts';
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
import { addStatus } from './commands/status.ts';
import { addUp, nodeOptionsHelp, type UpContext } from './commands/up.ts';
import { addVersion } from './commands/version.ts';

export interface MainInit {
  /** Without the program itself. */
  readonly argv: readonly string[];
  readonly io: CliIo;
  /** Starts a node; loaded only when one is started. */
  readonly startNode: UpContext['startNode'];
}

/** @returns the exit code; errors are printed, never thrown. */
export async function main({ argv, io: given, startNode }: MainInit): Promise<number> {
  let io = given;
  try {
    io = { ...given, env: typedEnvironment(given.env) };
    const context: UpContext = { io, startNode, exitCode: exitCodes.ok };
    refuseKeys(argv);
    await buildProgram(context).parseAsync([...withVerb(argv)], { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return commanderExit(io, error);
    printError(io, error);
    return exitCodeOf(error);
  }
}

/** No verb means `up`; only help and version stand alone. */
function withVerb(argv: readonly string[]): readonly string[] {
  const [first] = argv;
  const isAlone = first === '--help' || first === '-h' || first === '--version' || first === '-V';
  return first === undefined || (first.startsWith('-') && !isAlone) ? ['up', ...argv] : argv;
}

function buildProgram(context: UpContext): Command {
  const { io } = context;
  const program = new Command('skein')
    .description(
      'A flock of equal machines that runs pipelines. Without a command a node is started.',
    )
    .version(VERSION, '-V, --version', 'version of Skein')
    .exitOverride()
    .showSuggestionAfterError(true)
    .configureOutput({
      writeOut: (text) => io.stdout.write(text),
      writeErr: (text) => io.stderr.write(text),
      outputError: () => undefined,
    })
    .addHelpText('after', () => `\n${nodeOptionsHelp()}`);
  for (const add of [
    addRun,
    addRuns,
    addShortCuts,
    addLogs,
    addLog,
    addModule,
    addQueue,
    addNode,
    addCluster,
    addStatus,
    addOpen,
    addPipeline,
    addBlob,
    addCache,
    addKey,
    addVersion,
  ])
    add(program, context);
  addUp(program, context);
  for (const command of commandsOf(program)) readPaths(command, io);
  return program;
}

function commandsOf(command: Command): Command[] {
  return [command, ...command.commands.flatMap((each) => commandsOf(each))];
}

/** Options that name a file or a folder: `--key-file=~/x` comes as it was typed. */
function readPaths(command: Command, { env }: CliIo): void {
  for (const option of command.options)
    if (/<(?:file|dir)>$/i.test(option.flags))
      option.argParser((text: string) => typedPath(text, `--${option.name()}`, env));
}

/** Every user of a machine can read the command lines of all processes. The value is not shown again here. */
function refuseKeys(argv: readonly string[]): void {
  const end = argv.indexOf('--');
  const flag = argv
    .slice(0, end === -1 ? argv.length : end)
    .find((word) => /^--(?:skein-|cluster-|swarm-)?(?:key|psk)(?:=|$)|^SKEIN_KEY=/i.test(word));
  if (flag === undefined) return;
  throw new SkeinError(
    'OPTION_INVALID',
    `The cluster key is never taken from the command line (${flag.split('=')[0]}): every user of this machine could read it there`,
    {
      hint: `Set it in the environment, SKEIN_KEY=… ${programName()}, or name its file with --key-file FILE.`,
    },
  );
}

/** Help asked for is a success; everything else that commander ends with is a mistyped command line. */
function commanderExit(io: CliIo, error: CommanderError): ExitCode {
  if (error.code === 'commander.helpDisplayed' || error.code === 'commander.version')
    return exitCodes.ok;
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
          ? 'Parameters are given as `-p name=value`, with quotes around a value that has spaces.'
          : 'Commands and flags are listed by `skein --help` and `skein COMMAND --help`.',
      }),
    );
  }
  return exitCodes.usage;
}
