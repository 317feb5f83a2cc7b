/** Fetches a module into a directory, describes it, and opens a shell there. */
import { mkdirSync, mkdtempSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { firstLines, formatList } from '../../../core/text/list.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { errorMessage, isSkeinError, SkeinError, usageError } from '../../../errors.ts';
import { createReproduction, type Reproduction } from '../../../executor/reproduction/directory.ts';
import { LocalModule } from '../../../executor/reproduction/local-module.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import type { ModuleDefinitionJson } from '../../../http/views/specs.ts';
import { removeTree } from '../../../io/disk/remove-tree.ts';
import { availableRun } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';
import { saveAll } from '../../../client/download/download.ts';
import { FileSaver } from '../../../client/download/save-file.ts';
import { isLive, line, type CliIo } from '../../io.ts';
import { oneLine, titleOf } from '../../output/format.ts';
import { chooseModules } from './choose-module.ts';
import { differences } from './differences.ts';
import { nodeAdvice } from './node-advice.ts';

const COMMAND_LINES_MAX = 20;

interface Request {
  readonly run: string;
  readonly module: string | undefined;
  readonly directory: string | undefined;
}

export async function reproduce(io: CliIo, client: Client, request: Request): Promise<void> {
  const run = await availableRun(client, request.run);
  const modules = await chooseModules(client, run, request.module);
  const module = modules[0]!;
  const names = { run: run.runId, module: module.name };
  const say = (text: string): void => line(io.stdout, text);
  if (modules.length > 1) {
    const others = formatList(modules.slice(1).map(titleOf));
    say(oneLine(`Also failed: ${others}. To choose: skein debug ${run.shortId} MODULE`));
  }
  const { execution, platform } = await client
    .call('GET /api/v1/runs/{run}/modules/{module}/reproduction', names)
    .catch((error: unknown) => Promise.reject(withNextCommand(error, run)));
  const definition = await client.call('GET /api/v1/runs/{run}/modules/{module}/spec', {
    ...names,
    query: { display: 'true' },
  });

  const path = makeDirectory(io, run, request.directory);
  const downloads = new AbortController();
  const saver = new FileSaver(downloads.signal, undefined, true);
  let reproduction: Reproduction;
  try {
    reproduction = await createReproduction(
      path,
      { ...execution, bundle: () => undefined },
      module.node,
      (files, folder) => saveAll({ io, client, saver, folder }, files),
    );
  } catch (error) {
    downloads.abort();
    await saver.settled();
    await removeTree(path);
    throw withNextCommand(error, run);
  }

  say(`Fetched ${oneLine(titleOf(module))} of run ${run.shortId} into ${path}`);
  say('Command:');
  for (const text of commandLines(reproduction, definition)) say(text);
  say('Differences from the original run:');
  for (const text of differences(reproduction, definition, platform, io.env))
    say(`  - ${oneLine(text)}`);
  if (module.phase === 'failed' && module.node !== '') {
    const [heading = '', ...choices] = await nodeAdvice(client, run, module);
    say(oneLine(heading));
    for (const text of choices) say(`  - ${oneLine(text)}`);
  }
  if (execution.spec.effectful)
    line(io.stderr, 'warning: the module is effectful, so running it repeats its side effects');
  if (execution.isFork === true)
    line(io.stderr, 'warning: this code comes from a fork; read it before you use either script');
  await enter(io, reproduction);
}

async function enter(io: CliIo, reproduction: Reproduction): Promise<void> {
  const { folder, execution } = reproduction;
  const script = (name: string): string => shellQuote(join(folder.path, name));
  const hasTerminal = isLive(io) && 'isTTY' in io.stdin && io.stdin.isTTY === true;
  // Variables such as PATH and LD_LIBRARY_PATH could run a stranger's code in the shell.
  if (!hasTerminal || execution.isFork === true) {
    line(io.stdout, `\nRun it: ${script('run')}\nOpen a shell: ${script('shell')}`);
    return;
  }
  let module: LocalModule;
  try {
    module = new LocalModule(reproduction, io.env);
  } catch (error) {
    throw usageError(
      `Cannot set the module's environment variables: ${errorMessage(error)}`,
      `If they need a secret, export it and run ${script('shell')}`,
    );
  }
  line(io.stdout, '\nType `run` to run the command, and `exit` to leave.');
  await module.openShell();
  line(io.stdout, `The files stay until you delete them. To return: ${script('shell')}`);
}

function commandLines(
  { program }: Reproduction,
  { written, command }: ModuleDefinitionJson,
): string[] {
  const words = program?.isShell === true ? program.argv : program?.argv.map(shellQuote);
  const text = words?.join(' ') ?? written ?? command;
  return firstLines(text.trimEnd().split('\n'), COMMAND_LINES_MAX, {
    indent: '  | ',
    noun: 'lines',
  });
}

/** The default is outside the user's project, where `source: .` would upload it. */
function makeDirectory(io: CliIo, { shortId }: RunJson, given: string | undefined): string {
  const hint = 'Name a new directory with --dir.';
  try {
    const prefix = join(io.env['TMPDIR'] ?? tmpdir(), `skein-debug-${shortId}-`);
    if (given === undefined) return realpathSync(mkdtempSync(prefix));
    const path = resolve(io.cwd, given);
    const isNew = mkdirSync(path, { recursive: true, mode: 0o700 }) !== undefined;
    if (isNew) return realpathSync(path);
  } catch (error) {
    throw usageError(`Cannot create the directory: ${errorMessage(error)}`, hint);
  }
  throw usageError(`The directory ${given} already exists`, hint);
}

function keepCommand({ shortId }: RunJson): string {
  return `skein runs rerun ${shortId} --failed --keep-failed`;
}

function withNextCommand(error: unknown, run: RunJson): unknown {
  if (!isSkeinError(error)) return error;
  const instead =
    run.phase === 'failed'
      ? `To keep the working directory of a failed module on its node: ${keepCommand(run)}`
      : `To see the modules: skein runs view ${run.shortId}`;
  if (error.code === 'BLOB_NOT_FOUND')
    return new SkeinError(error.code, `A file of the module is unavailable: ${error.message}`, {
      hint: 'Start the nodes that are offline, or run the pipeline again.',
    });
  if (error.code !== 'REQUEST_INVALID') return error;
  return new SkeinError(error.code, error.message, { hint: instead });
}
