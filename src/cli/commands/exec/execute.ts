/** Runs `skein exec`: reads the items, submits the run, follows it and delivers its results. */
import { fstatSync } from 'node:fs';
import { Readable } from 'node:stream';
import { formatCount } from '../../../core/text/count.ts';
import { usageError } from '../../../errors.ts';
import type { Client } from '../../../client/client.ts';
import { newRequestKey } from '../../../client/request-key.ts';
import { withAdvice } from '../../client/writes/write.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { prepareLocalRun, withClient } from '../../local/local-node.ts';
import { noteSent } from '../../client/submission/sent-files.ts';
import { compilePlan, planRun, type Compiled } from './compile.ts';
import type { ExecFlags } from './flags.ts';
import { listWarnings, readItems } from './inputs/items.ts';
import { findLocalFiles, remotePath, type LocalFiles } from './inputs/local-files.ts';
import { Batch, type Command, type OutputFile } from './batches/batch.ts';
import { Journal, type StoredBatch } from './batches/journal.ts';
import {
  checkItems,
  checkNewInputs,
  checkPartialEdits,
  checkShared,
  checkStdout,
  collectEarlier,
  findBatch,
  findDeleted,
  hasBatch,
  keyOf,
  latestCommand,
  numbersOf,
  say,
  shown,
  takeOver,
  warnOfChangedShared,
  warnOfOutdatedItems,
  withEarlierKeptFiles,
  withoutResults,
} from './batches/resume.ts';
import { withEarlierVersions } from './batches/packages.ts';
import { probeResultDirectories, warnOfAbsoluteResults } from './result-directories.ts';
import { Session, type Job } from './session.ts';
import { checkKeptFiles } from './share-results.ts';
import { continueStdout, orderWarning, outputFileOf } from './delivery/stdout.ts';
import { checkPlaceholders, hasPlaceholder, takesItems } from './inputs/placeholders.ts';
import type { Invocation } from './invocation.ts';
import { namedBlob } from '../../../client/submission/remote-blobs.ts';
import { uploading } from '../../client/submission/uploading.ts';
import { RunUpload } from '../../client/submission/run-upload.ts';
import { fullNodeName, checkNodeName } from '../../client/names/named-node.ts';
import { followAllNodes } from './all-nodes.ts';
import {
  checkStamps,
  DeclaredShares,
  expandPatterns,
  hintAtIn,
  hintAtShares,
} from './inputs/shares.ts';
import { offersList, splitArguments, type SplitArguments } from './inputs/argument-list.ts';
import { printCommands } from './dry-run.ts';
import { adaptToNodes, postSubmission } from './submission.ts';
import { reviewShareItems } from './batches/share-items.ts';
import { heed } from './lookahead/advice.ts';
import { closingNotes } from './lookahead/closing-notes.ts';
import { formatCommandLine, type CommandLine } from './lookahead/command-line.ts';
import { lookAhead, type Lookahead } from './lookahead/lookahead.ts';
import { measureFit, type BatchFit } from './streaming/capacity.ts';
import { confirmRest } from './streaming/confirm.ts';

const PIPE_NOTICE_MS = 3000;
const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/**
 * Returns the exit code.
 * @param given It is empty if `--resume` is to repeat the most recent command.
 * @param options The options as typed, for advice that repeats them.
 */
export async function execute(
  io: CliIo,
  given: readonly string[],
  flags: ExecFlags,
  options: readonly string[],
): Promise<number> {
  if (flags.allNodes === true && flags.resume === true)
    throw usageError(
      '--resume continues a list of items, so it cannot be used with --all-nodes',
      'To repeat the command on the nodes where it has not succeeded, find its run with `skein runs list`, and run `skein runs rerun RUN --failed`.',
    );
  const outputFile = outputFileOf(io);
  if (given.length === 0) {
    const { stored, ...latest } = latestCommand(io, { ...flags, ...withValues(io, flags) });
    say(io, `resuming ${shown(latest)}`);
    const shares = new DeclaredShares(io, latest.flags);
    return resume(io, latest, { stored, lines: undefined, outputFile, shares });
  }
  checkWords(given, flags);
  // A batch that got `:::` as text is resumed with the same words, but without its pipe.
  const resumesAsTyped = flags.resume === true && hasBatch(io, commandOf(io, given, flags));
  const hasBothLists =
    !resumesAsTyped && flags.stdin !== true && isPiped(io) && offersList(given, flags);
  const piped = hasBothLists ? await readBesideList(io, flags) : undefined;
  const split: SplitArguments = resumesAsTyped
    ? { words: given }
    : splitArguments(given, flags, isPiped(io) && piped?.length !== 0, options);
  const { words: typed, listed, notice } = split;
  if (notice !== undefined) line(io.stderr, `skein: ${notice}`);
  const warning = flags.literal === true ? undefined : checkPlaceholders(typed);
  if (warning !== undefined) line(io.stderr, warning);
  const isPlaced = flags.literal !== true && typed.some(hasPlaceholder);
  const hasItems = takesItems(typed, flags);
  if (flags.allNodes === true && hasItems)
    throw usageError(
      '--all-nodes runs the command once on each node, so it takes no list of items',
      'To pass {} to the command as it is, add --literal.',
    );
  if (flags.allNodes !== true && flags.offline !== undefined)
    throw usageError('--offline can only be used with --all-nodes');
  const command = commandOf(io, typed, flags);
  if (flags.resume === true && !hasItems)
    throw usageError('--resume continues a list of items, but the command has no {}');
  const readsList = hasItems && listed === undefined && (flags.resume !== true || isPiped(io));
  if (readsList) checkListOnStdin(io, flags);
  if (!hasItems && notice === undefined) warnOfUnreadStdin(io, flags, { options, words: typed });
  const shares = new DeclaredShares(io, flags);
  const items = readsList ? (piped ?? (await readItems(io.stdin, flags.null === true))) : listed;
  const lines = items && (await expandPatterns(io, flags, items, shares));
  if (lines?.length === 0) {
    const advice = isPlaced ? 'To pass {} to the command as it is, add --literal.' : '';
    const source = readsList ? 'standard input' : 'the list after :::';
    line(io.stderr, `skein: ${source} has no items, so nothing was run. ${advice}`.trimEnd());
    return exitCodes.ok;
  }
  for (const text of listWarnings(io.cwd, lines ?? [], flags)) say(io, `warning: ${text}`);
  const stored = flags.resume === true ? findBatch(io, command, lines) : undefined;
  return stored === undefined
    ? start(
        io,
        command,
        lines,
        shares,
        notice === undefined ? { options, words: typed, listed } : undefined,
      )
    : resume(io, command, { stored, lines, outputFile, shares });
}

/** Reads the piped items of a command that also has a list. A pipe such as that of `ssh` may never end. */
async function readBesideList(io: CliIo, flags: ExecFlags): Promise<string[]> {
  const timer = setTimeout(
    () => say(io, 'waiting for standard input to end; to use the items after :::, add < /dev/null'),
    PIPE_NOTICE_MS,
  );
  return readItems(io.stdin, flags.null === true).finally(() => clearTimeout(timer));
}

/** With `-0` or `--values` and no placeholder, the item is the last argument. */
function commandOf(io: CliIo, typed: readonly string[], flags: ExecFlags): Command {
  const appendsItem = takesItems(typed, flags) && !typed.some(hasPlaceholder);
  return {
    words: appendsItem ? [...typed, '{}'] : typed,
    flags: { ...flags, ...withValues(io, flags) },
  };
}

/** @param typed It is undefined if the user has already been advised to type another line. */
async function start(
  io: CliIo,
  command: Command,
  lines: readonly string[] | undefined,
  shares: DeclaredShares,
  typed: CommandLine | undefined,
): Promise<number> {
  checkKeptFiles(commandTextOf(io, command), command.flags.keepFile);
  const onShares = await shares.pathsAmong(lines);
  const foundMs = Date.now();
  const local = await findLocalFiles(io.cwd, command.words, command.flags, lines, onShares);
  hintAtIn(io, command.words, local);
  const ahead = await lookAhead(io, command, local);
  const planned = await jobOf(io, command, ahead, foundMs);
  const job = { ...planned, ...heed(io, ahead, typed) };
  if (command.flags.dryRun === true) {
    warnOfAbsoluteResults(io, job.absoluteResults);
    printCommands(io, job);
    return exitCodes.ok;
  }
  return withClient(io, command.flags, (client) => {
    const batch = new Batch();
    if (lines !== undefined) {
      const { requestKey: _, ...flags } = command.flags;
      batch.journal = Journal.create(io, keyOf(command));
      batch.add({ type: 'command', words: command.words, flags });
      batch.add({ type: 'lines', lines });
    }
    const session = new Session(io, client, batch, lines?.map((_, at) => at + 1) ?? [1], command);
    return session
      .perform(async () => {
        const code = await run(session, await withNamedNode(session, job));
        if (code === exitCodes.ok)
          for (const note of closingNotes(session, command.flags, ahead)) say(io, `note: ${note}`);
        return code;
      })
      .finally(() => {
        // `--resume` would take a batch that failed to start for the earlier one, and repeat its items.
        if (batch.runs.size === 0 && !session.signal.aborted) batch.journal?.remove();
      });
  });
}

interface Resumed {
  readonly shares: DeclaredShares;
  readonly stored: StoredBatch;
  /** The items, or undefined for those of the earlier commands. */
  readonly lines: readonly string[] | undefined;
  /** The file for standard output, as the shell left it. */
  readonly outputFile: OutputFile | undefined;
}

function resume(
  io: CliIo,
  given: Command,
  { stored, lines, outputFile, shares }: Resumed,
): Promise<number> {
  checkKeptFiles(commandTextOf(io, given), given.flags.keepFile);
  return withClient(io, given.flags, (client) => {
    const batch = takeOver(io, stored);
    const command = withEarlierKeptFiles(batch, given);
    const { words, flags } = command;
    batch.add({ type: 'command', words, flags });
    const numbers = numbersOf(io, batch, lines);
    const session = new Session(io, client, batch, numbers, command);
    const localFiles = async (own: readonly number[]): Promise<LocalFiles> => {
      const texts = own.map((number) => batch.lines[number - 1]!);
      return findLocalFiles(io.cwd, words, flags, texts, await shares.pathsAmong(texts), own);
    };
    return session.perform(async () => {
      const wanted = new Set(numbers);
      const note = continueStdout(io, batch, outputFile);
      await checkShared(io, batch, withoutResults(io, batch, await localFiles([])));
      await uploading(io, client, (place) => checkStamps(place, batch));
      await checkItems(io, batch, wanted);
      await collectEarlier(io, client, batch, session.delivery, wanted);
      await checkNewInputs(io, batch, wanted, localFiles);
      await session.delivery.placeAgain(wanted);
      await checkStdout(io, client, batch, wanted);
      for (const runId of batch.runs.keys()) await confirmRest(session, runId);
      const { held, messages } = await uploading(io, client, (place) =>
        reviewShareItems(place, batch, wanted),
      );
      for (const text of messages) say(io, text);
      session.hold(held);
      const open = numbers.filter((number) => !batch.isDone(number) && !held.has(number));
      const deleted = findDeleted(io, batch, open);
      session.skip(deleted);
      const rest = open.filter((number) => !deleted.has(number));
      await checkPartialEdits(io, batch, rest);
      await warnOfOutdatedItems(io, batch, wanted, localFiles);
      const finished = `${numbers.length - open.length - held.size} of ${formatCount(numbers.length, 'item')}`;
      say(
        io,
        `${finished} finished earlier${rest.length + held.size === 0 ? ', so nothing is left to run' : ''}`,
      );
      for (const text of [
        note,
        orderWarning(
          io,
          batch,
          numbers.filter((number) => !deleted.has(number)),
        ),
      ])
        if (text !== undefined) say(io, text);
      if (rest.length === 0) return (await session.finish()) ? exitCodes.ok : EXEC_FAILED;
      const foundMs = Date.now();
      const ahead = await lookAhead(io, command, await localFiles(rest), batch.results.keys());
      const local = withoutResults(io, batch, ahead.local);
      warnOfChangedShared(io, batch, local);
      heed(io, ahead, undefined);
      const job = await jobOf(io, command, { ...ahead, local }, foundMs);
      return run(session, await withNamedNode(session, job));
    });
  });
}

function commandTextOf(
  io: CliIo,
  { words, flags }: Command,
): Pick<Invocation, 'words' | 'isShell' | 'env'> {
  return { words, isShell: flags.shell === true, env: environmentOf(io, flags) };
}

async function jobOf(
  io: CliIo,
  { words, flags }: Command,
  { local, variables, absoluteResults }: Lookahead,
  foundMs: number,
): Promise<Job> {
  const invocation: Invocation = {
    ...commandTextOf(io, { words, flags }),
    directory: remotePath(local.root, io.cwd),
    directories: local.directories.map((directory) => remotePath(local.root, directory)),
    shareInputs: local.shareInputs,
    hasStdin: flags.stdin === true,
    // A log mixes both streams and repeats after a lost node, which suits only a terminal.
    capturesStdout:
      flags.keepOrder === true ||
      !(io.stdout.isTTY && (io.stderr.isTTY || flags.allNodes === true)),
  };
  if (local.items?.some((item) => item.isOnShare) && /\{(?:\.|\/\/)\}/.test(words.join(' ')))
    say(
      io,
      '{.} and {//} are paths on the share, and files written there are not downloaded; to get a result here, name it with {/.}',
    );
  const plan = await planRun(invocation, local, flags, io.cwd);
  return { flags, invocation, plan, foundMs, variables, absoluteResults };
}

/** Returns the job with the full name of the node that `--node` means. */
async function withNamedNode({ io, client }: Session, job: Job): Promise<Job> {
  if (job.flags.node === undefined) return job;
  const { nodes } = await client.call('GET /api/v1/nodes');
  const node = fullNodeName(job.flags.node, nodes);
  checkNodeName(node, nodes);
  if (node === job.flags.node) return job;
  const flags = { ...job.flags, node };
  return { ...job, flags, plan: await planRun(job.invocation, job.plan.local, flags, io.cwd) };
}

/** Returns the job with its large items last, and with the package versions of earlier runs. */
async function withFinalPlan({ io, batch }: Session, job: Job, fit?: BatchFit): Promise<Job> {
  const { invocation, flags } = job;
  const plan =
    fit === undefined || fit.large.size === 0
      ? job.plan
      : await planRun(invocation, job.plan.local, flags, io.cwd, fit.large);
  return { ...job, plan: withEarlierVersions(batch, plan) };
}

async function run(session: Session, given: Job): Promise<number> {
  const { io, client, batch } = session;
  const { flags } = given;
  const { local } = given.plan;
  const sharing = await probeResultDirectories(session, given);
  await hintAtShares(io, client, local);
  const mayStream =
    local.items !== undefined && flags.requestKey === undefined && batch.journal?.isOpen === true;
  const fit = mayStream ? await measureFit(client, local, flags.node) : undefined;
  const job = await withFinalPlan(session, given, fit);
  const upload = new RunUpload(io, client, flags.requestKey === undefined);
  const stream = fit && session.openStream(job, upload, fit);
  const { spec: compiled, sent } = await compile(io, client, job, upload);
  const spec = stream === undefined ? compiled : { ...compiled, delivers: true };
  if (flags.local === true) await prepareLocalRun(io, client, spec);
  const requestKey = flags.requestKey ?? newRequestKey(io.now());
  await (stream?.begin({ spec, sent }, requestKey) ?? upload.begin(spec, requestKey));
  const submit = async (): Promise<string> => {
    const submission = await adaptToNodes(session, job, spec, sharing);
    const { runId } = await upload
      .submit(() => postSubmission(session, submission, requestKey))
      .catch((error: unknown) => {
        throw withAdvice(error, 'Check `skein runs list` before you run the command again.');
      });
    session.submitted = submission.spec;
    return runId;
  };
  const ended =
    flags.allNodes === true
      ? session.follow(async () => followAllNodes(session, job, spec, await submit()))
      : session.run(job, sent, submit, upload);
  return ended.finally(() => upload.stop());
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

/** Returns `--env` with the value of each variable, so that `--resume` can notice a change. */
function withValues(io: CliIo, flags: ExecFlags): Pick<ExecFlags, 'env'> {
  const env = Array.from(environmentOf(io, flags), ([name, value]) => `${name}=${value}`);
  return env.length === 0 ? {} : { env };
}

/** Whether standard input is neither a terminal nor /dev/null. */
function isPiped(io: CliIo): boolean {
  const { fd, isTTY } = io.stdin as { readonly fd?: number; readonly isTTY?: boolean };
  return isTTY !== true && (fd === undefined || !fstatSync(fd).isCharacterDevice());
}

function checkListOnStdin(io: CliIo, flags: ExecFlags): void {
  const { fd, isTTY } = io.stdin as { readonly fd?: number; readonly isTTY?: boolean };
  const literal = 'To pass {} to the command as it is, add --literal.';
  const hint = `Pipe them in, as in \`ls *.wav | skein exec -- flac {}\`, or list them, as in \`skein exec flac {} ::: *.wav\`. ${literal}`;
  if (flags.stdin === true)
    throw usageError('Standard input cannot hold both the items for {} and --stdin', literal);
  if (isTTY === true)
    throw usageError('The items for {} come from standard input, which is a terminal', hint);
  // Scripts and CI jobs have /dev/null. Taking it for an empty list would skip their command.
  if (fd !== undefined && fstatSync(fd).isCharacterDevice())
    throw usageError('The items for {} come from standard input, but nothing is piped to it', hint);
}

function warnOfUnreadStdin(io: CliIo, flags: ExecFlags, { options, words }: CommandLine): void {
  const { fd } = io.stdin as { readonly fd?: number };
  if (flags.stdin === true || fd === undefined) return;
  const stats = fstatSync(fd);
  if (!stats.isFIFO() && !(stats.isFile() && stats.size > 0)) return;
  if (flags.literal !== true && flags.allNodes !== true)
    line(
      io.stderr,
      `skein: warning: the command has no {}, so it runs once. To run it for each line of standard input: ${formatCommandLine({ options, words: [...words, '{}'] })}`,
    );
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
      ? noteSent(client, namedBlob(await client.upload('/api/v1/blobs', Readable.from(io.stdin))))
      : undefined;
  return compilePlan(plan, flags, place, stdin).finally(() => meter.end());
}
