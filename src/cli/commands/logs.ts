/** `skein logs` and `skein module logs`: print or follow the output of modules. */
import { SkeinError, usageError } from '../../errors.ts';
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunJson } from '../../http/views/runs.ts';
import type { Client } from '../../client/client.ts';
import { listedName } from '../client/names/module-name.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../exit-codes.ts';
import { printError } from '../errors.ts';
import { line, type CliIo } from '../io.ts';
import { LogLines } from '../output/log-lines.ts';
import {
  LogFollower,
  jsonLines,
  LogReader,
  logsOf,
  namedLines,
  serviceNotes,
  withModuleName,
  type Print,
} from '../client/following/run-logs.ts';
import { finalPhases } from '../client/following/tracker.ts';
import { clientFor } from '../client/connect.ts';
import { LogSearch } from './logs/grep.ts';
import { compileSearch } from './logs/line-matcher.ts';
import { noteStoredStdout } from './logs/stored-stdout.ts';
import { defineCommand } from '../command.ts';
import { availableRun } from '../client/available.ts';
import { logsOptions, type LogsFlags } from './logs/flags.ts';

export const logsCommand = defineCommand({
  usage: 'logs [run] [module]',
  summary: 'Print or search the output of a run or module',
  details: [
    'For one module, the output is printed as it was written, oldest execution first. Notes such as `--- attempt 2 on node3` and `--- step build` go to stderr. For a `foreach` module, the output of its items is printed.',
    "For a whole run, each line is prefixed with its module's name, and a line of a service also with `[NAME]`. A line that is redrawn, such as a progress bar, is shown after 1 second, then at doubling intervals of up to 30 seconds, and once more when it ends. `-o jsonl` prints the log events of the HTTP API with a `module` field, in which an item is named like `test[1]`.",
    'With `--follow`, the exit code is 0 if the module or run succeeded, and 1 otherwise.',
    '`--grep` prints the matching lines of one run, or with `--since` of all runs, newest first. As with grep, the exit code is 0 if a line matches, 1 if none does, and 2 if some logs could not be searched.',
  ],
  reference: 'src/cli/commands/logs.md',
  examples: [
    ['Follow all modules of the most recent run', 'skein logs latest -f'],
    [
      "Print the output of yesterday's run of a pipeline or trigger",
      'skein logs nightly@yesterday',
    ],
    ['Show when each line was printed', 'skein logs 7f01 build --timestamps'],
    ['Print the last 50 lines of one module', 'skein logs 7f01 build --tail 50'],
    ["Print the log of a module's service", 'skein logs 7f01 test --service db'],
    ['Search the logs of the last two days', "skein logs --grep 'out of memory' -i --since 2d"],
  ],
  options: logsOptions,
  run: ({ io, flags }, run, module) => printLogs(io, run, module, flags),
});

/** @throws SkeinError OPTION_INVALID if the arguments and options do not fit together. */
function checkUsage(run: string | undefined, module: string | undefined, flags: LogsFlags): void {
  const { grep, since, name, service, ignoreCase, fixedStrings, limit } = flags;
  const refuse = (message: string, example: string): never => {
    throw usageError(message, `Run: skein logs ${example}`);
  };
  if (grep === undefined && since !== undefined)
    refuse(
      '--since requires --grep; to choose a run by its day, write NAME@DAY',
      'nightly@yesterday',
    );
  if (grep === undefined && (ignoreCase ?? fixedStrings ?? limit) !== undefined)
    refuse('--limit, -i and -F require --grep', 'RUN --grep PATTERN');
  if (name !== undefined && since === undefined)
    refuse('--name requires --since', '--grep PATTERN --since 2d --name PIPELINE');
  if (grep !== undefined && (run === undefined) === (since === undefined))
    refuse('--grep requires either a run or --since', '--grep PATTERN --since 2d');
  if (grep === undefined && run === undefined) refuse('a run is required', 'latest');
  if (service !== undefined && module === undefined)
    refuse('--service requires a module', `${run ?? 'RUN'} MODULE --service ${service}`);
}

export async function printLogs(
  io: CliIo,
  run: string | undefined,
  module: string | undefined,
  flags: LogsFlags,
): Promise<ExitCode> {
  checkUsage(run, module, flags);
  const find = flags.grep === undefined ? undefined : await compileSearch(flags.grep, flags);
  const client = clientFor(io, flags);
  const over = new AbortController();
  const off = io.onSignal('SIGINT', () => over.abort());
  const { signal } = over;
  try {
    const search = find && new LogSearch({ io, client, find, flags, signal });
    if (search !== undefined && flags.since !== undefined) {
      await search.searchRuns(flags.since(io.now()), flags.name);
      return search.finish();
    }
    const view = await availableRun(client, run!, { signal });
    const listed = module && (await listedName(client, view.runId, module));
    if (search !== undefined) {
      await search.searchRun(view, listed === undefined ? undefined : selectModules(view, listed));
      return search.finish();
    }
    if (flags.output === 'text') noteStoredStdout(io, view);
    const loop = listed === undefined ? undefined : loopCalled(view, listed);
    const isOne = module !== undefined && loop === undefined;
    const reader = new LogReader(client, view.runId, {
      follow: flags.follow === true,
      attempt: flags.attempt,
      tail: flags.tail,
      timestamps: flags.timestamps,
      // Programs that read `-o jsonl` get the newer kinds of event only on request.
      steps: flags.output === 'text' || flags.timestamps,
      service: flags.service,
      // Only lines with a prefix can show which service they are from.
      withServices: !isOne && flags.output === 'text' && flags.service === undefined,
      onOmittedService: serviceNotes(io, view),
      signal,
    });
    if (isOne) return await ofOne(io, reader, module, flags);
    const shown = loop === undefined ? view : itemsOf(view, loop);
    const print = flags.output === 'jsonl' ? jsonLines(io) : namedLines(io, shown, flags);
    if (flags.follow !== true) return await ofRun(io, shown, reader, print, signal);
    if (view.finishedAt !== null) {
      const code = await ofRun(io, shown, reader, print, signal);
      return code === exitCodes.ok ? exitCodeOfFollowed(view, loop) : code;
    }
    const crowd = new LogFollower(reader, print);
    return loop === undefined
      ? await followRun(client, view, crowd, signal)
      : await followItems({ client, runId: view.runId, loop, crowd, signal });
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted;
    throw error;
  } finally {
    off();
  }
}

async function ofOne(
  io: CliIo,
  reader: LogReader,
  module: string,
  flags: LogsFlags,
): Promise<ExitCode> {
  const { tail, timestamps } = flags;
  const lines = new LogLines({ io, name: '', width: 0, colour: 'cyan', tail, timestamps });
  const print: Print =
    flags.output === 'jsonl' ? jsonLines(io) : (_name, event) => lines.take(event);
  let executions = 0;
  const end = await reader.read(module, (name, event) => {
    if (event.type === 'execution' || event.type === 'lost') executions++;
    print(name, event);
  });
  if (end === undefined) return exitCodes.interrupted;
  // Without this note, a module that never ran would look like one that printed nothing.
  if (executions === 0)
    line(
      io.stderr,
      flags.attempt === undefined
        ? `--- ${module} is ${end.phase} and has not run`
        : `--- ${module} has no attempt ${flags.attempt}`,
    );
  return flags.follow === true && end.phase !== 'succeeded' && end.phase !== 'cached'
    ? exitCodes.runFailed
    : exitCodes.ok;
}

/**
 * Returns the full name of the `foreach` module that `name` refers to, or undefined for any other
 * module. Such a module has no log of its own, so the logs of its items are shown.
 */
function loopCalled({ moduleList }: RunJson, name: string): string | undefined {
  const own = moduleList.filter(({ item }) => item === null);
  const exact = own.filter((module) => module.name === name);
  const found = exact.length > 0 ? exact : own.filter((module) => module.name.startsWith(name));
  return found.length === 1 && found[0]!.items !== null ? found[0]!.name : undefined;
}

/**
 * Returns the module that `name` refers to, or the items of a `foreach` module.
 * @throws SkeinError MODULE_NOT_FOUND
 */
function selectModules(view: RunJson, name: string): Set<string> {
  const loop = loopCalled(view, name);
  if (loop !== undefined) return new Set(itemsOf(view, loop).moduleList.map((item) => item.name));
  const names = view.moduleList.map((module) => module.name);
  const found = names.includes(name) ? [name] : names.filter((other) => other.startsWith(name));
  if (found.length === 1) return new Set(found);
  throw new SkeinError(
    'MODULE_NOT_FOUND',
    `${found.length === 0 ? 'no' : 'more than one'} module of run ${view.shortId} matches "${name}"`,
  );
}

function itemsOf(view: RunJson, loop: string): RunJson {
  return { ...view, moduleList: view.moduleList.filter(({ item }) => item?.of === loop) };
}

/**
 * Prints the logs of all modules in turn. An unreadable log is reported and does not stop the
 * others.
 */
async function ofRun(
  io: CliIo,
  view: RunJson,
  reader: LogReader,
  print: Print,
  signal: AbortSignal,
): Promise<ExitCode> {
  let code: ExitCode = exitCodes.ok;
  for await (const item of reader.inTurn(logsOf(view))) {
    if ('event' in item) print(item.module, item.event, item.service);
    else {
      printError(io, withModuleName(item.module, item.error));
      code = exitCodeOf(item.error);
    }
  }
  return signal.aborted ? exitCodes.interrupted : code;
}

async function followRun(
  client: Client,
  { runId }: RunJson,
  crowd: LogFollower,
  signal: AbortSignal,
): Promise<ExitCode> {
  let final: RunJson | undefined;
  for await (const { event, data } of client.runEvents(runId, signal)) {
    if (event === 'final') final = JSON.parse(data) as RunJson;
    else if (event === 'module') crowd.onModuleEvent(JSON.parse(data) as RunEventJson);
  }
  await crowd.ended(final);
  if (signal.aborted || final === undefined) return exitCodes.interrupted;
  return exitCodeOfFollowed(final, undefined);
}

interface FollowedItems {
  readonly client: Client;
  readonly runId: string;
  readonly loop: string;
  readonly crowd: LogFollower;
  readonly signal: AbortSignal;
}

/**
 * Follows the items of a `foreach` module until that module finishes, which may be long before the
 * run does.
 */
async function followItems({
  client,
  runId,
  loop,
  crowd,
  signal,
}: FollowedItems): Promise<ExitCode> {
  for await (const { event, data } of client.runEvents(runId, signal)) {
    if (event === 'final') break;
    if (event !== 'module') continue;
    const change = JSON.parse(data) as RunEventJson;
    if (change.module.startsWith(`${loop}[`)) crowd.onModuleEvent(change);
    else if (change.module === loop && finalPhases.includes(change.phase)) break;
  }
  if (signal.aborted) return exitCodes.interrupted;
  const view = await availableRun(client, runId, { signal });
  await crowd.ended(itemsOf(view, loop));
  return exitCodeOfFollowed(view, loop);
}

/** Returns the exit code for a finished run, or for its `foreach` module `loop`. */
function exitCodeOfFollowed(view: RunJson, loop: string | undefined): ExitCode {
  const phase = (loop === undefined ? view : view.moduleList.find(({ name }) => name === loop))
    ?.phase;
  return phase === 'succeeded' || phase === 'cached' ? exitCodes.ok : exitCodes.runFailed;
}
