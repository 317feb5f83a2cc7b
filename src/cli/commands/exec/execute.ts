/** Runs `skein exec`: reads the items, submits the run, follows it and delivers its results. */
import { fstatSync } from 'node:fs';
import { constants } from 'node:os';
import { Readable } from 'node:stream';
import { isSkeinError, usageError } from '../../../errors.ts';
import type { Client } from '../../client/client.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { withAdvice, writer } from '../../client/write.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { line, type CliIo, type StopSignal } from '../../io.ts';
import { prepareLocalRun, withClient } from '../../local/local-node.ts';
import { warningLines } from '../../output/module-warnings.ts';
import { postRun } from '../run.ts';
import { compilePlan, planRun, type Compiled, type Plan } from './compile.ts';
import type { ExecFlags } from './flags.ts';
import { readItems } from './items.ts';
import { findLocalFiles, remotePath } from './local-files.ts';
import { reportFailures, writeStdout } from './outcome.ts';
import { downloadChanges, type Delivery } from './results.ts';
import { foreignPlaceholderWarning, hasPlaceholder } from './placeholders.ts';
import type { Invocation } from './script.ts';
import { watchRun } from './watch.ts';
import { namedBlob } from '../../client/remote-blobs.ts';
import { RunUpload } from '../../client/run-upload.ts';

const VARIABLE_NAME = /^[A-Za-z_]\w*$/;
/** Masking would corrupt the output of a command that is meant to write a secret into a file. */
const UNMASKED_STDOUT =
  'skein: warning: secrets are not masked in redirected standard output, which is stored as an artifact that viewers can read. Print anything that may contain a secret to standard error';

interface Job {
  readonly flags: ExecFlags;
  readonly invocation: Invocation;
  readonly plan: Plan;
}

/** Returns the exit code. */
export async function execute(
  io: CliIo,
  typed: readonly string[],
  flags: ExecFlags,
): Promise<number> {
  checkWords(typed, flags);
  const foreign = flags.literal === true ? undefined : foreignPlaceholderWarning(typed);
  if (foreign !== undefined) line(io.stderr, foreign);
  const env = environmentOf(io, flags);
  const isPlaced = flags.literal !== true && typed.some(hasPlaceholder);
  const hasItems = isPlaced || flags.null === true || flags.values === true;
  checkStdin(io, flags, hasItems);
  const lines = hasItems ? await readItems(io.stdin, flags.null === true) : undefined;
  if (lines?.length === 0) {
    const advice = isPlaced ? ' To pass {} to the command as it is, add --literal.' : '';
    line(io.stderr, `skein: standard input has no items, so nothing was run.${advice}`);
    return exitCodes.ok;
  }
  const local = await findLocalFiles(io.cwd, typed, flags, lines);
  const invocation: Invocation = {
    words: hasItems && !isPlaced ? [...typed, '{}'] : typed,
    isShell: flags.shell === true,
    env,
    directory: remotePath(local.root, io.cwd),
    directories: local.directories.map((directory) => remotePath(local.root, directory)),
    hasStdin: flags.stdin === true,
    // A log mixes both streams and repeats after a lost node, which suits only a terminal.
    capturesStdout: !(io.stdout.isTTY && io.stderr.isTTY),
  };
  const job = { flags, invocation, plan: await planRun(invocation, local, flags) };
  if (invocation.capturesStdout && flags.secret !== undefined && flags.local !== true)
    line(io.stderr, UNMASKED_STDOUT);
  return withClient(io, flags, async (client) => {
    const upload = new RunUpload(io, client, flags.requestKey === undefined);
    const compiled = await compile(io, client, job, upload);
    if (flags.local === true) await prepareLocalRun(io, client, compiled.spec);
    const requestKey = flags.requestKey ?? newRequestKey(io.now());
    await upload.begin(compiled.spec, requestKey);
    const post = () => upload.submit(() => postRun(client, compiled.spec, requestKey));
    return untilSignal(io, (signal) =>
      run(io, client, job, compiled, post, signal).finally(() => upload.stop()),
    );
  });
}

function checkWords(words: readonly string[], { shell }: ExecFlags): void {
  // Node.js has already replaced the bytes that are not UTF-8.
  if (words.some((word) => word.includes('\ufffd')))
    throw usageError(
      'An argument is not UTF-8 text',
      'Put it into a file, and send that with --in.',
    );
  if (shell !== true && /^(?:-|$)/.test(words[0]!))
    throw usageError(
      `${JSON.stringify(words[0])} is not the name of a program`,
      'Options of `skein exec` go before `--`.',
    );
}

function environmentOf(io: CliIo, { env = [], secret = [] }: ExecFlags): Map<string, string> {
  const variables = new Map<string, string>();
  for (const given of env) {
    const [name = ''] = given.split('=', 1);
    const value = name === given ? io.env[name] : given.slice(name.length + 1);
    if (!VARIABLE_NAME.test(name))
      throw usageError(`--env ${JSON.stringify(name)} is not the name of an environment variable`);
    if (value === undefined)
      throw usageError(`--env ${name} has no value, and ${name} is not set here`);
    variables.set(name, value);
  }
  // The message must not quote the option, which may be the secret's value by mistake.
  if (!secret.every((name) => VARIABLE_NAME.test(name)))
    throw usageError('--secret takes only the name of a secret');
  return variables;
}

function checkStdin(io: CliIo, flags: ExecFlags, hasItems: boolean): void {
  const { fd, isTTY } = io.stdin as { readonly fd?: number; readonly isTTY?: boolean };
  const literal = 'To pass {} to the command as it is, add --literal.';
  const hint = `Pipe them in, as in \`ls *.wav | skein exec -- flac {}\`. ${literal}`;
  if (hasItems && flags.stdin === true)
    throw usageError('Standard input cannot hold both the items for {} and --stdin', literal);
  if (hasItems && isTTY === true)
    throw usageError('The items for {} come from standard input, which is a terminal', hint);
  if (flags.stdin === true || fd === undefined) return;
  const stats = fstatSync(fd);
  // Scripts and CI jobs have /dev/null. Taking it for an empty list would skip their command.
  if (hasItems && stats.isCharacterDevice())
    throw usageError('The items for {} come from standard input, but nothing is piped to it', hint);
  if (hasItems) return;
  if (stats.isFIFO() || (stats.isFile() && stats.size > 0))
    line(io.stderr, 'skein: standard input is not sent to the command; to send it, add --stdin');
}

async function compile(
  io: CliIo,
  client: Client,
  { plan, flags }: Job,
  { place, meter }: RunUpload,
): Promise<Compiled> {
  const stdin =
    flags.stdin === true
      ? namedBlob(await client.upload('/api/v1/blobs', Readable.from(io.stdin)))
      : undefined;
  return compilePlan(plan, flags, place, stdin).finally(() => meter.end());
}

/**
 * Aborts the signal of `work` when the process gets a stop signal, and then returns 128 plus the
 * signal's number. A second signal ends the wait for `work`.
 */
async function untilSignal(
  io: CliIo,
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const stop = new AbortController();
  const again = Promise.withResolvers<number>();
  let code: number | undefined;
  const names: StopSignal[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  const offs = names.map((name) =>
    io.onSignal(name, () => {
      // Closing a terminal can send SIGHUP several times.
      if (name === 'SIGHUP' && (io.ignoresHangup || code !== undefined)) return;
      if (code !== undefined) again.resolve(code);
      code = 128 + constants.signals[name];
      stop.abort();
    }),
  );
  try {
    const own = await Promise.race([work(stop.signal), again.promise]);
    return code ?? own;
  } catch (error) {
    if (code === undefined || isSkeinError(error)) throw error;
    return code;
  } finally {
    for (const off of offs) off();
  }
}

async function run(
  io: CliIo,
  client: Client,
  { flags, invocation, plan }: Job,
  { sent }: Compiled,
  post: () => Promise<{ readonly runId: string }>,
  signal: AbortSignal,
): Promise<number> {
  const { runId } = await post().catch((error: unknown) => {
    throw withAdvice(error, 'Check `skein runs list` before you run the command again.');
  });
  const shortId = runId.split('-')[0]!;
  const isLocal = flags.local === true;
  const { tasks } = plan;
  try {
    const final = await watchRun(io, client, { ...invocation, runId, tasks, isLocal, signal });
    if (final === undefined) {
      await writer(io, client)('POST /api/v1/runs/{run}:cancel', {
        run: runId,
        body: { reason: '`skein exec` was interrupted' },
        command: `\`skein cancel ${shortId}\``,
      }).catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_FINAL')) throw error;
      });
      line(io.stderr, 'skein: cancelled; no results were downloaded');
      return exitCodes.interrupted;
    }
    const results = new Map(final.moduleList.map((module) => [module.name, module]));
    // The items of a module that was cancelled before it expanded have no results of their own.
    const ended = tasks.map((task) => ({
      ...task,
      result: results.get(task.module) ?? results.get(task.module.split('[')[0]!)!,
    }));
    const delivery: Delivery = { io, client, plan, sent, ended, signal, aside: `skein-${shortId}` };
    // Files come first, so that they exist when a reader of standard output learns their names.
    const isComplete = await downloadChanges(delivery);
    await writeStdout(delivery);
    for (const warning of warningLines(final, (_colour, text) => text))
      line(io.stderr, `skein: ${warning}`);
    const code = reportFailures(delivery, invocation);
    return isComplete ? code : EXEC_FAILED;
  } catch (error) {
    if (!isLocal)
      line(io.stderr, `skein: run ${shortId} is still in the cluster: skein runs view ${shortId}`);
    throw error;
  }
}
