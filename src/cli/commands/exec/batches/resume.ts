/** `skein exec --resume`: finds the earlier batch, and decides which of its items must still run. */
import fs from 'node:fs';
import path from 'node:path';
import { fileVersion } from '../../../../io/blobs/by-path/import-request.ts';
import { formatCount } from '../../../../core/text/count.ts';
import { shellQuote } from '../../../../core/text/shell-quote.ts';
import { isSkeinError, tryOr, usageError } from '../../../../errors.ts';
import { hashFile } from '../../../../io/blobs/import-file.ts';
import { wasSettled } from '../../../../io/disk/settled-files.ts';
import { inParallel } from '../../../../io/in-parallel.ts';
import { REPLACED_DIRECTORY } from '../../../../core/lib/paths/system-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { Client } from '../../../../client/client.ts';
import { pathExists } from '../../../download/backup-file.ts';
import { waitForBlobQuietly } from '../../../../client/download/download.ts';
import { STAGING_NAME } from '../../../download/staging.ts';
import { line, type CliIo } from '../../../io.ts';
import { oneLine } from '../../../output/format.ts';
import { Batch, type Command } from './batch.ts';
import type { ExecFlags } from '../flags.ts';
import { digestOf, reopenJournal, storedBatches, type StoredBatch } from './journal.ts';
import { filesOfTask, nameOf, type RunTask, type SentFile } from '../delivery/layout.ts';
import type { Item, LocalFiles } from '../inputs/local-files.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import { recordPins } from './packages.ts';
import type { Delivery } from '../delivery/results.ts';
import { isSpooled, outputFileOf } from '../delivery/stdout.ts';
import { cancelRun } from '../watch.ts';
import { recordStamp } from './share-items.ts';

/** The options that can change a command's results. The others may differ on `--resume`. */
const DEFINING = [
  'shell',
  'values',
  'in',
  'out',
  'env',
  'secret',
  'container',
  'sandbox',
  'packages',
] as const satisfies readonly (keyof ExecFlags)[];
const CONNECTION = ['api', 'dataDir', 'tlsFingerprint', 'local'] as const;
const START_OVER = 'To run all items, omit --resume.';

export function keyOf({ words, flags }: Command): string {
  const sorted = (value: ExecFlags[(typeof DEFINING)[number]]): unknown =>
    typeof value === 'object' ? value.toSorted() : value;
  // The keys of stored batches without packages do not cover that option.
  const names = DEFINING.filter((name) => name !== 'packages' || flags.packages !== undefined);
  return digestOf(JSON.stringify([words, names.map((name) => sorted(flags[name]))]));
}

export function say(io: CliIo, text: string): void {
  line(io.stderr, oneLine(`skein: ${text}`));
}

export function shown({ words, flags }: Command): string {
  return `\`${(flags.shell === true ? words : words.map(shellQuote)).join(' ')}\``;
}

/**
 * Returns the command of the most recent batch in this directory, with the given options added.
 * @throws SkeinError OPTION_INVALID
 */
export function latestCommand(io: CliIo, given: ExecFlags): Command & { stored: StoredBatch } {
  const [stored] = storedBatches(io);
  const command = stored && Batch.load(stored).command;
  if (stored === undefined || command === undefined)
    throw usageError(
      'There is nothing to resume: no `skein exec` with items has run in this directory',
      'Change to the directory in which it ran. After --all-nodes, run `skein runs rerun RUN --failed`.',
    );
  const isMoved = CONNECTION.some((name) => given[name] !== undefined);
  const kept = Object.entries(command.flags).filter(
    ([name]) => !isMoved || !CONNECTION.some((other) => other === name),
  );
  const resumed = { words: command.words, flags: { ...Object.fromEntries(kept), ...given } };
  if (keyOf(resumed) !== stored.key) throw changedCommand(command, resumed);
  return { ...resumed, stored };
}

/** `--keep-file` adds to the files of earlier attempts, so that omitting one cannot get it renamed. */
export function withEarlierKeptFiles(batch: Batch, { words, flags }: Command): Command {
  const kept = new Set([...(batch.command?.flags.keepFile ?? []), ...(flags.keepFile ?? [])]);
  return { words, flags: kept.size === 0 ? flags : { ...flags, keepFile: [...kept] } };
}

/** Whether the command has run in this directory with these options. */
export function hasBatch(io: CliIo, command: Command): boolean {
  const key = keyOf(command);
  return storedBatches(io).some((stored) => stored.key === key);
}

/**
 * Returns the most recent batch that has this command and any of these lines.
 * @param lines It is undefined if no list was given.
 * @throws SkeinError OPTION_INVALID if the user seems to mean a batch with another command
 */
export function findBatch(
  io: CliIo,
  command: Command,
  lines: readonly string[] | undefined,
): StoredBatch | undefined {
  const all = storedBatches(io);
  const given = new Set(lines);
  const overlaps = (batch: Batch): boolean =>
    batch.lines.some((text) => lines === undefined || given.has(text));
  const key = keyOf(command);
  const found = all.find((stored) => stored.key === key && overlaps(Batch.load(stored)));
  if (found !== undefined) return found;
  const latest = all[0] && Batch.load(all[0]);
  if (latest?.isInterrupted === true && overlaps(latest))
    throw changedCommand(latest.command!, command);
  if (lines === undefined)
    throw usageError(
      'There is nothing to resume: this command has not run in this directory with these options',
      'To start it, pipe the items in.',
    );
  say(io, 'this command has not run here with these options and items, so all items run');
  return undefined;
}

function changedCommand(earlier: Command, now: Command): Error {
  const differs = (name: keyof ExecFlags): boolean =>
    JSON.stringify(earlier.flags[name]) !== JSON.stringify(now.flags[name]);
  const what =
    earlier.words.join('\0') === now.words.join('\0')
      ? `another --${DEFINING.find(differs)}`
      : 'another command';
  return usageError(
    `The batch to resume, ${shown(earlier)}, ran with ${what}`,
    `To continue it as it was, run only \`skein exec --resume\`. ${START_OVER}`,
  );
}

/**
 * Loads a batch and takes it over from the process that worked on it.
 * @throws SkeinError OPTION_INVALID if that process is still running
 */
export function takeOver(io: CliIo, stored: StoredBatch): Batch {
  const batch = Batch.load(stored);
  const { worker } = batch;
  if (worker !== undefined && isRunning(worker.pid))
    throw usageError(
      `${shown(batch.command!)} is still running in this directory, as process ${worker.pid}`,
      'Wait for it, or interrupt it.',
    );
  if (worker !== undefined) fs.rmSync(worker.staging, { recursive: true, force: true });
  batch.journal = reopenJournal(io, stored);
  if (batch.journal.spoolBytes === 0) batch.spooled.clear();
  return batch;
}

function isRunning(pid: number): boolean {
  if (pid === process.pid || !tryOr(() => process.kill(pid, 0), false)) return false;
  // After a reboot, another program may have the ID. A process that has ended has no arguments.
  const words = tryOr(() => fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0'), undefined);
  return words?.includes('exec') ?? true;
}

/** Whether the batch made the file, or Skein did on its behalf. */
function isMadeBy(batch: Batch, cwd: string, file: string): boolean {
  const [top = ''] = path.relative(cwd, file).split(path.sep);
  const isAside = [...batch.runs.keys()].some((runId) => top === `skein-${runId.split('-')[0]}`);
  const isOwn = isAside || top === REPLACED_DIRECTORY || STAGING_NAME.test(top);
  return isOwn || batch.results.has(file.replace(/\.~\d+~$/, ''));
}

/**
 * Returns the numbers of the given lines, in ascending order, and adds the new lines to the batch.
 * A list such as `ls` now also has the results so far, which are left out.
 */
export function numbersOf(io: CliIo, batch: Batch, lines: readonly string[] | undefined): number[] {
  if (lines === undefined) return batch.lines.map((_, at) => at + 1);
  const positions = Map.groupBy([...batch.lines.keys()].toReversed(), (at) => batch.lines[at]);
  const parents = new Set<string>();
  for (const file of batch.results.keys())
    for (let above = path.dirname(file); !parents.has(above); above = path.dirname(above))
      parents.add(above);
  const numbers: number[] = [];
  const added: string[] = [];
  const made: string[] = [];
  for (const text of lines) {
    const known = positions.get(text)?.pop();
    const file = path.resolve(io.cwd, text);
    if (known !== undefined) numbers.push(known + 1);
    else if (parents.has(file) || isMadeBy(batch, io.cwd, file)) made.push(text);
    else numbers.push(batch.lines.length + added.push(text));
  }
  if (made.length > 0)
    say(io, `leaving out ${formatCount(made.length, 'result')} in the list, such as ${made[0]}`);
  if (added.length > 0) say(io, `adding ${formatCount(added.length, 'item')}, such as ${added[0]}`);
  batch.add({ type: 'lines', lines: added });
  return numbers.toSorted((a, b) => a - b);
}

/** Whether the local file has the content that was sent. Only one that may have changed is read. */
async function isUnchanged(sent: SentFile, foundMs: number): Promise<boolean> {
  const there = tryOr(() => fs.statSync(sent.path, { bigint: true }), undefined);
  if (there?.isFile() !== true || there.size !== BigInt(sent.size)) return false;
  const isOld = wasSettled(Number(there.ctimeNs) / 1e6, foundMs);
  if (isOld && String(there.mtimeNs) === sent.modifiedNs) return true;
  return hasContent(sent.path, sent.cid);
}

async function hasContent(file: string, cid: string): Promise<boolean> {
  return (await hashFile(file).catch(() => undefined))?.cid === cid;
}

/** Whether the file has the content that an item of the batch gave it. */
async function isResult(batch: Batch, file: string): Promise<boolean> {
  const { writers, placement } = batch.results.get(file) ?? {};
  const content = writers?.[0]?.content;
  if (content === undefined) return false;
  const version = tryOr(() => fileVersion(fs.statSync(file, { bigint: true })), '');
  if (version === placement?.version) return true;
  const link = tryOr(() => path.resolve(path.dirname(file), fs.readlinkSync(file)), undefined);
  return link === content || hasContent(file, content);
}

/** Whether the item's result has replaced its input, or was about to. */
function hasReplacedInput(batch: Batch, task: RunTask, files = filesOfTask(task)): boolean {
  return files.some((file) => {
    const results = batch.results.get(file.path);
    return results?.placement !== undefined && results.writers[0]?.number === task.number;
  });
}

/** Returns the first of these files that has neither the content that was sent, nor a result. */
async function firstEdited(
  batch: Batch,
  files: readonly SentFile[],
  foundMs: number,
): Promise<string | undefined> {
  for (const file of files) {
    if (!pathExists(file.path) || isOutputFile(batch, file.path)) continue;
    if (!(await isResult(batch, file.path)) && !(await isUnchanged(file, foundMs)))
      return file.path;
  }
  return undefined;
}

/** Returns the files that no item has written. */
function untouched(batch: Batch, files: readonly SentFile[] = []): SentFile[] {
  return files.filter((file) => !batch.results.has(file.path));
}

function isOutputFile({ outputFile }: Batch, file: string): boolean {
  const there = outputFile && tryOr(() => fs.statSync(file, { bigint: true }), undefined);
  return there !== undefined && `${there.dev} ${there.ino}` === outputFile?.id;
}

/** Yields each item that has been part of a run, as that run knows it. */
function* tasksOf(batch: Batch): Generator<RunTask & { readonly foundMs: number }> {
  for (const { layout, foundMs } of batch.runs.values())
    for (const task of layout.tasks)
      if (batch.runOf.get(task.number) === layout.runId) yield { ...task, foundMs };
}

/**
 * Marks the items whose inputs have changed to run again, and warns of results that are gone.
 * @throws SkeinError OPTION_INVALID if an item would run again on its own result
 */
export async function checkItems(
  io: CliIo,
  batch: Batch,
  wanted: ReadonlySet<number>,
): Promise<void> {
  const changed: RunTask[] = [];
  const unrepeatable = new Map<number, RunTask>();
  await inParallel([...tasksOf(batch)], async (task) => {
    const { number, file, foundMs } = task;
    if (!wanted.has(number)) return;
    // An input that has been deleted, perhaps to free its space, cannot give another result.
    if (file !== undefined && !pathExists(file.path)) return;
    if (file && batch.isDone(number) && (await isResult(batch, file.path)))
      unrepeatable.set(number, task);
    else if (file && (hasReplacedInput(batch, task, [file]) || !(await isUnchanged(file, foundMs))))
      changed.push(task);
    else if (hasReplacedInput(batch, task)) unrepeatable.set(number, task);
    else if (await firstEdited(batch, untouched(batch, task.inputs), foundMs)) changed.push(task);
  });
  const repeated = changed.filter(({ number }) => batch.isDone(number));
  if (repeated.length > 0)
    say(
      io,
      `repeating ${formatCount(repeated.length, 'item')} whose input has changed, such as ${repeated[0]!.argument}`,
    );
  const numbers = changed.map(({ number }) => number);
  const missing: string[] = [];
  const emptied: string[] = [];
  for (const [file, { writers, placement }] of batch.results) {
    if (placement === undefined || !writers.some(({ number }) => wanted.has(number))) continue;
    const size = tryOr(() => fs.lstatSync(file).size, undefined);
    if (size === undefined) missing.push(path.relative(io.cwd, file));
    // A power failure can leave a file without its content.
    else if (size === 0 && placement.size > 0 && placement.replaced !== 'input') {
      emptied.push(path.relative(io.cwd, file));
      for (const { number } of writers) {
        const task = unrepeatable.get(number);
        if (task !== undefined)
          throw usageError(
            `${emptied.at(-1)} has become empty, and ${nameOf(task)} cannot run again, because its input has been replaced`,
            'Restore the input, or delete the empty file to continue without it.',
          );
        numbers.push(number);
      }
    }
  }
  if (emptied.length > 0)
    say(
      io,
      `repeating the items of ${formatCount(emptied.length, 'result')} that became empty, such as ${emptied[0]}`,
    );
  if (missing.length > 0)
    say(
      io,
      `warning: ${formatCount(missing.length, 'result has', 'results have')} been moved or deleted, such as ${missing[0]}; finished items do not run again`,
    );
  batch.add({ type: 'redo', numbers });
}

/** Warns of finished items whose results are already out of date. */
export async function warnOfEditedInputs(io: CliIo, batch: Batch, runId: string): Promise<void> {
  const { layout, foundMs } = batch.runs.get(runId)!;
  const edited = new Set<RunTask>();
  await inParallel(layout.tasks, async (task) => {
    const files = batch.isDone(task.number) ? untouched(batch, filesOfTask(task)) : [];
    if (await firstEdited(batch, files, foundMs)) edited.add(task);
  });
  const first = layout.tasks.find((task) => edited.has(task));
  if (first === undefined) return;
  const others = edited.size === 1 ? '' : ` and ${formatCount(edited.size - 1, 'other input')}`;
  say(
    io,
    `warning: ${first.argument}${others} changed while the batch ran; to update the results: ${resumeCommand(io, '>')}`,
  );
}

/**
 * Marks the items to run again for which a placeholder of `--in` now matches a new file. An item
 * that has edited its own files stays finished, because it would edit them twice.
 * @param find Returns the files that these items would get now.
 */
export async function checkNewInputs(
  io: CliIo,
  batch: Batch,
  wanted: ReadonlySet<number>,
  find: (numbers: readonly number[]) => Promise<LocalFiles>,
): Promise<void> {
  if (batch.command?.flags.in?.some(hasPlaceholder) !== true) return;
  const tasks = [...tasksOf(batch)].filter((task) => {
    const onShare = batch.shareItems.get(task.number);
    const hasEdited = hasReplacedInput(batch, task) || onShare?.after !== onShare?.before;
    return (
      wanted.has(task.number) && batch.isDone(task.number) && !hasEdited && !isDeleted(io, task)
    );
  });
  if (tasks.length === 0) return;
  const { items = [] } = withoutResults(io, batch, await find(tasks.map(({ number }) => number)));
  const repeated = tasks.filter((task, at) => {
    const item = items[at]!;
    return addedFiles(batch, task, item).some(
      (file) => item.directory === undefined || !isWithin(item.directory, file),
    );
  });
  if (repeated.length === 0) return;
  say(
    io,
    `repeating ${formatCount(repeated.length, 'item')} with a new file of --in, such as ${repeated[0]!.argument}`,
  );
  batch.add({ type: 'redo', numbers: repeated.map(({ number }) => number) });
}

/** Returns the files that an item would get now, but did not get in its run. */
function addedFiles(batch: Batch, task: RunTask, { inputs }: Item): string[] {
  const sent = new Set(filesOfTask(task).map((file) => file.path));
  return (inputs?.files ?? [])
    .map((file) => file.path)
    .filter((file) => !sent.has(file) && !isOutputFile(batch, file));
}

/**
 * Warns of finished items whose own files have changed, but which do not run again: a new file in an
 * item's directory may be a renamed result, a deleted one may only have freed its space, and an item that has edited its
 * files would edit them twice.
 * @param find Returns the files that these items would get now.
 */
export async function warnOfOutdatedItems(
  io: CliIo,
  batch: Batch,
  wanted: ReadonlySet<number>,
  find: (numbers: readonly number[]) => Promise<LocalFiles>,
): Promise<void> {
  const hasOwnInputs = batch.command?.flags.in?.some(hasPlaceholder) === true;
  const tasks = [...tasksOf(batch)].filter(
    ({ number, inputs }) =>
      wanted.has(number) && batch.isDone(number) && (hasOwnInputs || inputs !== undefined),
  );
  if (tasks.length === 0) return;
  const { items = [] } = withoutResults(io, batch, await find(tasks.map(({ number }) => number)));
  const examples: string[] = [];
  for (const [at, task] of tasks.entries()) {
    const file =
      addedFiles(batch, task, items[at]!)[0] ??
      firstDeleted(io, batch, task) ??
      (await firstEdited(batch, task.inputs ?? [], task.foundMs));
    if (file !== undefined) examples.push(`${path.relative(io.cwd, file)} of ${nameOf(task)}`);
  }
  if (examples.length > 0)
    say(
      io,
      `warning: ${formatCount(examples.length, 'finished item has', 'finished items have')} new, changed or deleted files, such as ${examples[0]}; to repeat an item, run the command for it without --resume`,
    );
}

/** Returns the first of an item's own files that is gone, unless the item itself is gone too. */
function firstDeleted(io: CliIo, batch: Batch, task: RunTask): string | undefined {
  if (isDeleted(io, task)) return undefined;
  return untouched(batch, task.inputs).find((file) => !pathExists(file.path))?.path;
}

/** Returns the local files without those that the batch has added to `--in` or to its items. */
export function withoutResults(io: CliIo, batch: Batch, local: LocalFiles): LocalFiles {
  const layouts = Array.from(batch.runs.values(), ({ layout }) => layout);
  const { shared = [], links = [] } = layouts.at(-1) ?? {};
  const own = layouts
    .flatMap(({ tasks }) => tasks)
    .flatMap((task) => [...filesOfTask(task), ...(task.links ?? [])]);
  const sent = new Set([...shared, ...links, ...own].map((entry) => entry.path));
  const isKept = ({ path: file }: { readonly path: string }): boolean =>
    sent.has(file) || !isMadeBy(batch, io.cwd, file);
  const keptOf = ({ files, folders }: Pick<LocalFiles, 'files' | 'folders'>) => ({
    files: files.filter(isKept),
    folders: folders.filter(isKept),
  });
  const items = local.items?.map(({ inputs, ...item }) => {
    const kept = inputs && keptOf(inputs);
    return kept && kept.files.length + kept.folders.length > 0 ? { ...item, inputs: kept } : item;
  });
  return { ...local, ...keptOf(local), items };
}

/** @throws SkeinError OPTION_INVALID if the remaining items would get other files of `--in` */
export async function checkShared(io: CliIo, batch: Batch, { files }: LocalFiles): Promise<void> {
  const last = [...batch.runs.values()].at(-1);
  if (last === undefined) return;
  const sent = new Map(last.layout.shared.map((file) => [file.path, file]));
  const streams = [io.stdout, io.stderr].map((stdout) => outputFileOf({ ...io, stdout })?.id);
  const changed = new Set(sent.keys());
  await inParallel(files, async ({ path: file }) => {
    const { dev, ino } = fs.statSync(file, { bigint: true });
    const before = sent.get(file);
    const isSame =
      [...streams, batch.outputFile?.id].includes(`${dev} ${ino}`) ||
      (before !== undefined && (await isUnchanged(before, last.foundMs))) ||
      (await isResult(batch, file));
    if (isSame) changed.delete(file);
    else changed.add(file);
  });
  const [first] = changed;
  if (first !== undefined && batch.ended.size > 0)
    throw usageError(
      `${path.relative(io.cwd, first)} of --in has changed since the finished items ran`,
      `Restore it to continue. ${START_OVER}`,
    );
  if (first !== undefined) batch.add({ type: 'redo', numbers: [...batch.runOf.keys()] });
}

/**
 * Warns if an item has changed a file of `--in` other than its own. Without the interruption, the
 * remaining items would have got the original.
 */
export function warnOfChangedShared(io: CliIo, batch: Batch, { files }: LocalFiles): void {
  for (const { path: file } of files) {
    const { writers: [writer] = [], placement } = batch.results.get(file) ?? {};
    if (writer === undefined || placement === undefined) continue;
    if (path.resolve(io.cwd, writer.argument!) !== file)
      return say(
        io,
        `warning: ${nameOf(writer)} has changed ${path.relative(io.cwd, file)} of --in, and the remaining items get the changed file`,
      );
  }
}

/**
 * Returns those of the items that were sent as a file or directory that is gone, and warns of them.
 * They stay unfinished, so a later `--resume` runs them if their files are back.
 * @throws SkeinError OPTION_INVALID if the files seem to have moved, or their disk is not mounted
 */
export function findDeleted(io: CliIo, batch: Batch, numbers: readonly number[]): Set<number> {
  const remaining = new Set(numbers);
  const deleted = new Map<number, RunTask>();
  for (const { layout } of batch.runs.values())
    for (const task of layout.tasks)
      if (remaining.has(task.number) && isDeleted(io, task)) deleted.set(task.number, task);
  const [first] = deleted.values();
  const hasAnyInput = (): boolean =>
    [...batch.runs.values()].some(({ layout }) =>
      layout.tasks.some((task) => !isDeleted(io, task)),
    );
  const lacksDirectory = ({ argument }: RunTask): boolean =>
    !pathExists(path.dirname(path.resolve(io.cwd, argument!)));
  const lost = first && (hasAnyInput() ? [...deleted.values()].find(lacksDirectory) : first);
  if (lost !== undefined)
    throw usageError(
      `The file of ${nameOf(lost)} no longer exists`,
      'Restore it, or repeat the command with --resume and a list without it.',
    );
  if (first !== undefined)
    say(
      io,
      `warning: skipping ${formatCount(deleted.size, 'item')} whose input no longer exists, such as ${first.argument}`,
    );
  return new Set(deleted.keys());
}

/** Whether the item itself was sent, and is gone. */
function isDeleted(io: CliIo, task: RunTask): boolean {
  if (task.file !== undefined) return !pathExists(task.file.path);
  const item = path.resolve(io.cwd, task.argument!);
  return filesOfTask(task).some((file) => isWithin(item, file.path)) && !pathExists(item);
}

/** @throws SkeinError OPTION_INVALID if a killed process delivered only some of an item's edits */
export async function checkPartialEdits(
  io: CliIo,
  batch: Batch,
  numbers: readonly number[],
): Promise<void> {
  const remaining = new Set(numbers);
  for (const { number, argument, inputs = [], foundMs } of tasksOf(batch))
    for (const file of remaining.has(number) ? inputs : []) {
      const { placement, writers = [] } = batch.results.get(file.path) ?? {};
      if (placement?.replaced !== 'input' || writers.length > 0) continue;
      if (pathExists(file.path) && !(await isUnchanged(file, foundMs)))
        throw usageError(
          `The unfinished ${nameOf({ argument })} has already changed ${path.relative(io.cwd, file.path)}, and would change it twice`,
          'Restore the file, or repeat the command with --resume and a list without that item.',
        );
    }
}

/** Stops the runs that a killed process left, and delivers the items that succeeded in them. */
export async function collectEarlier(
  io: CliIo,
  client: Client,
  batch: Batch,
  delivery: Delivery,
  wanted: ReadonlySet<number>,
): Promise<void> {
  for (const { layout } of batch.runs.values()) {
    const { runId } = layout;
    const undelivered = layout.tasks.filter(({ number }) => !batch.isDone(number));
    if (undelivered.length === 0) continue;
    const view = await cancelRun(io, client, runId).catch((error: unknown) => {
      // The run was on the private node of `--local`, or has been deleted.
      if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
    });
    if (view !== undefined) recordPins(batch, view);
    const tasks = undelivered.filter(
      ({ number }) => wanted.has(number) && batch.runOf.get(number) === runId,
    );
    const modules = new Map(view?.moduleList.map((module) => [module.name, module]));
    for (const { number, module } of tasks) recordStamp(batch, number, modules.get(module) ?? {});
    delivery.begin({ ...layout, tasks });
    await delivery.complete(
      view?.moduleList.filter(({ phase }) => phase === 'succeeded') ?? [],
      false,
    );
  }
  delivery.forgetLost();
}

/**
 * Marks the items to run again whose standard output is still to be written, but no longer stored.
 * @throws SkeinError OPTION_INVALID if such an item has already replaced its input
 */
export async function checkStdout(
  io: CliIo,
  client: Client,
  batch: Batch,
  wanted: ReadonlySet<number>,
): Promise<void> {
  const lost: RunTask[] = [];
  await inParallel([...tasksOf(batch)], async (task) => {
    const { number } = task;
    const ref = batch.ended.get(number)?.stdout;
    if (
      ref === undefined ||
      !wanted.has(number) ||
      batch.written.has(number) ||
      isSpooled(batch, ref)
    )
      return;
    await waitForBlobQuietly(client, ref.cid).catch((error: unknown) => {
      if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
      lost.push(task);
    });
  });
  if (lost.length === 0) return;
  const unrepeatable = lost.find((task) => hasReplacedInput(batch, task));
  if (unrepeatable !== undefined)
    throw usageError(
      `The standard output of ${nameOf(unrepeatable)} is no longer stored, and the item cannot run again, because it has changed its input`,
      'Repeat the command with --resume and a list without that item.',
    );
  say(
    io,
    `repeating ${formatCount(lost.length, 'item')} whose standard output is no longer stored`,
  );
  batch.add({ type: 'redo', numbers: lost.map(({ number }) => number) });
}

/**
 * Returns the command that continues the batch.
 * @param redirection With `>`, the file of standard output is rewritten instead of completed.
 */
export function resumeCommand(io: CliIo, redirection: '>' | '>>' = '>>'): string {
  if (outputFileOf(io) === undefined) return 'skein exec --resume';
  const link = `/proc/self/fd/${io.stdout.descriptor}`;
  const file = tryOr(() => shellQuote(path.relative(io.cwd, fs.readlinkSync(link))), 'FILE');
  return `skein exec --resume ${redirection} ${file}`;
}
