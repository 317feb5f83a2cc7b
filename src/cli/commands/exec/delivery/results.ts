/** Downloads the files that the commands of `skein exec` created or changed, as each one finishes. */
import path from 'node:path';
import { pathExists } from '../../../download/backup-file.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { totalSize } from '../../../../core/lib/total-size.ts';
import { formatCount } from '../../../../core/text/count.ts';
import { firstLines } from '../../../../core/text/list.ts';
import { errorMessage, isSkeinError, SkeinError, usageError } from '../../../../errors.ts';
import type { ModuleJson } from '../../../../http/views/runs.ts';
import { inParallel } from '../../../../io/in-parallel.ts';
import type { DownloadFile } from '../../../../io/results/result-tree.ts';
import { isTransient, type Client } from '../../../../client/client.ts';
import { GroupQueue } from '../../../download/group-queue.ts';
import { ensureDirectory, FileSaver } from '../../../../client/download/save-file.ts';
import { Staging } from '../../../download/staging.ts';
import { Trees } from '../../../../client/download/trees.ts';
import { line } from '../../../io.ts';
import { oneLine } from '../../../output/format.ts';
import {
  filesOfTask,
  mirroredPath,
  nameOf,
  type Layout,
  type RunTask,
  type SentFile,
} from './layout.ts';
import { isOutOfSpace, LocalSpace, outOfSpaceText } from './local-space.ts';
import { isBytecode, Placer, type PlacerInit, type Result } from './placer.ts';
import { FILES, MIRROR, STDOUT } from '../invocation.ts';
import { sweepResults, type ExecLeftovers } from './leftovers.ts';
import { hasChangedTime, hasKeptTime } from './changed-times.ts';
import { removeSetAside, setAsideResults } from './set-aside.ts';
import { spoolStdout } from './stdout.ts';
import { recordStamp, type StampReport } from '../batches/share-items.ts';

const PROBLEMS_SHOWN_MAX = 10;
/** The number of items that are downloaded together when the run has ended. */
const GROUP_MAX = 500;
/** The time before an item of a streaming run is downloaded again after an error. */
const RETRY_MS = 2000;

/** A command that has ended. */
export type Finished = Pick<ModuleJson, 'name' | 'phase' | 'files'> & StampReport;
/** An event has `files` only if it carries the module's result. */
export type Announced = Omit<Finished, 'files'> & { readonly files: Finished['files'] | undefined };

/** A result that has not been downloaded yet. `file` is undefined for a symlink to a directory. */
type Change = Omit<Result, 'staged'> & { readonly file: Omit<DownloadFile, 'link'> | undefined };

interface Listed {
  readonly task: RunTask;
  readonly finished: Finished;
  readonly changes: readonly Change[];
  /** The new permissions of the inputs that are otherwise unchanged. */
  readonly modes: ReadonlyMap<SentFile, number>;
  readonly problems: string[];
}

interface DeliveryInit extends PlacerInit {
  readonly client: Client;
  /** The parent of the temporary directory, by default `home`. */
  readonly stagesIn?: string;
  /** Called when the files of more items are in place. */
  readonly onProgress?: () => void;
}

export class Delivery {
  readonly staging: Staging;
  /** The local paths of the directories among the outputs. Only those with files are created. */
  readonly directories = new Set<string>();
  /** The relative paths of the inputs that came back with the same content but another time. */
  readonly changedTimes = new Set<string>();
  readonly #init: DeliveryInit;
  readonly #placer: Placer;
  /** An item that cannot be delivered during the run is left to `complete`, which reports why. */
  readonly #queue = new GroupQueue<Announced>((group) =>
    this.#deliverEarly(group).then(
      () => this.#noteUnsaved(group, undefined),
      (error: Error) => this.#noteUnsaved(group, error),
    ),
  );
  /** The offered items that could not be delivered, each with its last error and when that was. */
  readonly #unsaved = new Map<string, { readonly error: Error | undefined; readonly at: number }>();
  /** Those of them that replace the input of another item. */
  readonly #postponed = new Map<string, Listed>();
  /** The items of which an earlier attempt may have staged some files. */
  readonly #repeated = new Set<string>();
  /** The results that are already in place, for each item whose other results wait for space. */
  readonly #placedEarlier = new Map<string, Set<string>>();
  readonly #space: LocalSpace;
  readonly #offered = new Set<string>();
  readonly #lost: string[] = [];
  /** Results are placed by one item at a time. */
  #placing: Promise<unknown> = Promise.resolve();
  #run!: ReturnType<typeof indexOf>;

  constructor(init: DeliveryInit) {
    this.#init = init;
    this.staging = new Staging(init.io, init.client, init.stagesIn ?? init.home);
    this.#placer = new Placer(init, this.staging);
    this.#space = new LocalSpace({
      io: init.io,
      home: init.stagesIn ?? init.home,
      sync: () => this.sync(),
    });
    for (const { layout } of init.batch.runs.values()) this.#allow(layout);
  }

  /** Whether the result of a finished command could not be downloaded. */
  get hasLostResults(): boolean {
    return this.#lost.length > 0;
  }

  /** Whether a result was set aside because its place could not be written. */
  get hasFailedWrites(): boolean {
    return this.#placer.hasFailedWrites;
  }

  /** The directories and symlinks that were created as results, or for them. */
  get made(): ReadonlySet<string> {
    return this.#placer.made;
  }

  /** Delivers the results of these finished items that an earlier process had to set aside. */
  async placeAgain(wanted: ReadonlySet<number>): Promise<void> {
    for (const result of await setAsideResults(this.#init, wanted))
      if (await this.#placer.placeAgain(result)) removeSetAside(this.#init.home, result);
  }

  /** Forgets the results that could not be downloaded, because their items will run again. */
  forgetLost(): void {
    this.#lost.length = 0;
  }

  /** Selects the run whose commands `offer` and `complete` receive. */
  begin(layout: Layout, aside = `skein-${layout.runId.split('-')[0]}`): void {
    this.#run = indexOf(layout);
    this.#placer.aside = aside;
    this.#offered.clear();
    this.#placedEarlier.clear();
    this.#allow(layout);
  }

  #allow({ allowed }: Layout): void {
    for (const directory of allowed) this.#placer.allowed.add(directory);
  }

  /** Delivers the results of a command in the background. */
  offer(finished: Announced): void {
    if (!this.#run.tasks.has(finished.name) || this.#offered.has(finished.name)) return;
    this.#offered.add(finished.name);
    this.#queue.add(finished);
  }

  /**
   * Like `offer`, but repeats an attempt that has failed, because a run that streams cannot end
   * before that succeeds. Returns what keeps the item from being delivered, if that is known.
   */
  offerAgain(finished: Announced): 'postponed' | Error | undefined {
    const { name } = finished;
    const last = this.#unsaved.get(name);
    if (last === undefined) {
      this.offer(finished);
      return undefined;
    }
    const postponed = this.#postponed.get(name);
    if (postponed !== undefined && this.#replacesOtherInput(postponed)) return 'postponed';
    if (postponed !== undefined || performance.now() - last.at >= RETRY_MS) {
      this.#unsaved.delete(name);
      this.#postponed.delete(name);
      this.#repeated.add(name);
      this.#queue.add(finished);
    }
    // The cluster makes a lost result again.
    return isLost(last.error) || isTransient(last.error) ? undefined : last.error;
  }

  #noteUnsaved(group: readonly Announced[], error: Error | undefined): void {
    for (const { name } of group)
      if (!this.#init.batch.ended.has(this.#run.tasks.get(name)!.number))
        this.#unsaved.set(name, { error, at: performance.now() });
  }

  /** Makes the results that are in place or set aside durable. */
  async sync(): Promise<void> {
    // An item counts as ended just before its result replaces its input.
    await this.#placing;
    await this.#placer.written.sync();
  }

  /** Leaves most of this disk to the results and to a node on it, from now on. */
  limitOriginals(): Promise<void> {
    this.#space.isStreaming = true;
    return this.#space.dropOriginals();
  }

  /**
   * Delivers the results of those commands that have not been delivered yet.
   * @param isFinal Whether the other items will not run again, so that their inputs may be replaced.
   */
  async complete(modules: readonly Finished[], isFinal = true): Promise<void> {
    const { batch } = this.#init;
    const { layout, tasks } = this.#run;
    this.#queue.clear();
    await this.#queue.drain();
    for (const { name, phase } of modules) {
      const task = tasks.get(name);
      // A merge after a partition can overrule a failure whose output has already been delivered.
      if (task && phase === 'succeeded' && batch.ended.get(task.number)?.hasSucceeded === false)
        this.#lost.push(
          `${nameOf(task)} succeeded after it had been reported as failed, so its results are still in run ${layout.runId.split('-')[0]}`,
        );
    }
    const rest = modules
      .filter(({ name }) => tasks.has(name) && !batch.ended.has(tasks.get(name)!.number))
      .toSorted((a, b) => tasks.get(a.name)!.number - tasks.get(b.name)!.number);
    try {
      for (let at = 0; at < rest.length; at += GROUP_MAX) {
        const group = rest.slice(at, at + GROUP_MAX);
        await this.#deliver(group, isFinal, false).catch((error: unknown) => {
          if (!isLost(error)) throw error;
          return this.#deliverEach(group, isFinal);
        });
      }
    } catch (error) {
      if (isOutOfSpace(error)) throw this.#fullDiskError(error);
      if (isSkeinError(error) || this.staging.signal.aborted) throw error;
      throw usageError(`A result cannot be saved: ${errorMessage(error)}`);
    }
  }

  #fullDiskError(cause: unknown): SkeinError {
    const { home, stagesIn = home } = this.#init;
    return new SkeinError(
      'OPTION_INVALID',
      `Some results are not saved, because the disk of ${stagesIn} ${outOfSpaceText(cause)}`,
      { hint: 'Free some space there before you continue.' },
      { cause },
    );
  }

  /**
   * Prints what is not in its place, and returns whether all results of successful commands are.
   * @param label Precedes each message.
   */
  report(label = ''): boolean {
    const { io, batch } = this.#init;
    const { setAside } = this.#placer;
    const { problems: misplaced, merged } = this.#placer.findings();
    const ended = [...batch.ended.values()].toSorted((a, b) => a.number - b.number);
    const problems = [...this.#lost, ...ended.flatMap((each) => each.problems ?? []), ...misplaced];
    for (const text of [
      ...firstLines(merged, PROBLEMS_SHOWN_MAX, { noun: 'files' }),
      ...firstLines(problems, PROBLEMS_SHOWN_MAX, { noun: 'problems' }),
    ])
      line(io.stderr, `skein: ${oneLine(label + text)}`);
    for (const [top, own] of Map.groupBy(setAside, ([where]) => where.split(path.sep)[0])) {
      const count = formatCount(
        own.reduce((sum, [, files]) => sum + files, 0),
        'file',
      );
      const where = own.length === 1 ? `${own[0]![0]}/` : `${top}/, by item number`;
      line(
        io.stderr,
        `skein: ${oneLine(label + count)} that may be incomplete or misplaced went to ${where}`,
      );
    }
    return problems.length === 0;
  }

  /** Names or removes the files that an earlier result has left beside the delivered ones. */
  async sweep(options: ExecLeftovers): Promise<void> {
    const earlier = Array.from(this.#init.batch.runs.values(), ({ layout }) => layout);
    const inputs = [...new Set([...earlier, this.#run.layout])]
      .flatMap(({ shared, links, tasks }) => [...shared, ...links, ...tasks.flatMap(filesOfTask)])
      .map((file) => file.path);
    await sweepResults(this.#init, options, inputs, this.staging.signal);
  }

  /** Ends the downloads, and deletes the temporary files. */
  async close(): Promise<void> {
    this.#queue.clear();
    this.staging.abort();
    await this.#queue.drain();
    await this.#placing;
    await this.staging.remove();
  }

  async #deliverEarly(group: readonly Announced[]): Promise<void> {
    const known: Finished[] = [];
    await inParallel(group, async ({ name, phase, files }) => {
      // An event lacks the output values, which have the stamp of an item on a share.
      const module =
        files === undefined || this.#run.tasks.get(name)!.stamp !== undefined
          ? await this.#init.client.call('GET /api/v1/runs/{run}/modules/{module}', {
              run: this.#run.layout.runId,
              module: name,
              signal: this.staging.signal,
            })
          : { name, phase, files };
      if (module.phase === phase) known.push(module);
    });
    await this.#deliver(known, false, true);
  }

  /** Delivers one item at a time, so that a lost file does not hold back the other items. */
  async #deliverEach(group: readonly Finished[], isFinal: boolean): Promise<void> {
    for (const finished of group) {
      const task = this.#run.tasks.get(finished.name)!;
      if (this.#init.batch.ended.has(task.number)) continue;
      await this.#deliver([finished], isFinal, false).catch((error: unknown) => {
        if (!isLost(error)) throw error;
        this.#lost.push(
          `the results of ${nameOf(task)} cannot be downloaded: ${errorMessage(error)}`,
        );
      });
    }
  }

  async #deliver(group: readonly Finished[], isFinal: boolean, isEarly: boolean): Promise<void> {
    const { client, batch } = this.#init;
    const { signal } = this.staging;
    const trees = new Trees(client, signal);
    await trees.load(
      group.flatMap(({ files }) => Object.values(files).filter(({ count }) => count > 0)),
    );
    const listed: Listed[] = [];
    for (const finished of group) listed.push(await this.#list(finished, trees));
    const { ready = [], postponed = [] } = Object.groupBy(listed, (each) =>
      isFinal || !this.#replacesOtherInput(each) ? 'ready' : 'postponed',
    );
    for (const each of postponed) this.#postponed.set(each.finished.name, each);
    const isFirstAttempt = isEarly && !group.some(({ name }) => this.#repeated.has(name));
    const filesOf = ({ changes }: Listed) => changes.flatMap(({ file }) => file ?? []);
    await this.#space.inPortions(ready, spaceFor, async (portion) => {
      const files = portion.flatMap(filesOf);
      const stdouts = portion.flatMap(({ finished }) => stdoutOf(finished) ?? []);
      await Promise.all([
        isFirstAttempt ? this.staging.add(files, true) : this.staging.addMissing(files, isEarly),
        spoolStdout(client, batch, stdouts, signal),
      ]);
      // The cluster can wait for space only while a streaming run is in progress.
      await this.#place(portion, isEarly && this.#space.isStreaming);
    });
  }

  /** Such a result must wait, because the other item may still need to send its file. */
  #replacesOtherInput({ task, changes }: Listed): boolean {
    return changes.some(({ target }) =>
      this.#run.readers
        .get(target)
        ?.some(({ number }) => number !== task.number && !this.#init.batch.ended.has(number)),
    );
  }

  /** Lists the files of a command, except those that came back as they were sent. */
  async #list(finished: Finished, trees: Trees): Promise<Listed> {
    const { home } = this.#init;
    const { layout, tasks, shared, links } = this.#run;
    const task = tasks.get(finished.name)!;
    const local = (remote: string): string => mirroredPath(home, layout.directory, remote);
    const own = new Map(filesOfTask(task).map((file) => [file.path, file]));
    const ownLinks = new Map(
      [...own.values(), ...(task.links ?? [])].map((entry) => [entry.path, entry.link]),
    );
    const changes = new Map<string, Change>();
    const modes = new Map<SentFile, number>();
    const problems: string[] = [];
    for (const [output, pattern] of Object.entries(layout.outputs)) {
      const ref = finished.files[output];
      if (ref === undefined || ref.count === 0) {
        const missing = path.relative(home, local(pattern));
        if (pattern !== FILES && finished.phase === 'succeeded')
          problems.push(`${nameOf(task)} made no file that matches --out ${missing}`);
        continue;
      }
      const tree = await trees.of(ref);
      for (const { link: remoteLink, ...entry } of [...tree.files, ...(tree.folders ?? [])]) {
        const remote = ref.kind === 'tree' ? entry.path : pattern;
        const target = local(remote);
        const file = 'cid' in entry ? { ...entry, path: path.relative(home, target) } : undefined;
        const link = remoteLink === undefined ? undefined : local(remoteLink);
        if (file === undefined && link === undefined) this.directories.add(target);
        const original = own.get(target) ?? shared.get(target);
        const isUnchanged =
          link !== undefined || file === undefined
            ? link === (ownLinks.get(target) ?? links.get(target))
            : original?.executable === file.executable && original.cid === file.cid;
        const marks = link === undefined ? file?.marks : undefined;
        const isRewritten = original && marks && !(isUnchanged && hasKeptTime(original, marks));
        const withheld = isRewritten ? (layout.withheldBits ?? 0) & ~(original.mode ?? 0o777) : 0;
        const mode = marks && marks.mode & ~withheld;
        if (isUnchanged) {
          if (mode !== undefined && original?.mode !== undefined && mode !== original.mode)
            modes.set(original, mode);
          if (original && marks && hasChangedTime(original, marks))
            this.changedTimes.add(path.relative(home, target));
          continue;
        }
        const writer = {
          number: task.number,
          argument: task.argument,
          content: link ?? file!.cid,
          isChange: original !== undefined,
          aside: asidePath(remote),
          ...(original && { mode }),
        };
        if (this.#placedEarlier.get(finished.name)?.has(changeKey({ target, writer })) !== true)
          changes.set(target, { target, file, link, original, mode, writer });
      }
    }
    return { task, finished, changes: [...changes.values()], modes, problems };
  }

  #place(listed: readonly Listed[], waitsForSpace: boolean): Promise<void> {
    const placing = this.#placing.then(async () => {
      for (const each of listed) {
        this.staging.signal.throwIfAborted();
        await this.#placeItem(each, waitsForSpace);
      }
      this.#init.onProgress?.();
    });
    this.#placing = placing.catch(() => undefined);
    return placing;
  }

  /**
   * An item's own input is replaced last, and only after the item has been recorded as ended. Its
   * content then tells `--resume` whether a killed process got that far.
   */
  async #placeItem(
    { task, finished, changes, modes, problems }: Listed,
    waitsForSpace: boolean,
  ): Promise<void> {
    const { batch } = this.#init;
    const { number } = task;
    const hasSucceeded = finished.phase === 'succeeded';
    const stdout = stdoutOf(finished);
    recordStamp(batch, number, finished);
    const end = (): void => {
      if (batch.ended.has(number)) return;
      const more = { ...(stdout && { stdout }), ...(problems.length > 0 && { problems }) };
      batch.add({ type: 'ended', number, runId: this.#run.layout.runId, hasSucceeded, ...more });
    };
    for (const [original, mode] of hasSucceeded ? modes : []) {
      const problem = await this.#placer.changeMode(original, mode);
      if (problem !== undefined) problems.push(problem);
    }
    const isInput = ({ target }: Change): boolean => target === task.file?.path;
    const ordered = changes.toSorted((a, b) => Number(isInput(a)) - Number(isInput(b)));
    for (const [at, change] of ordered.entries()) {
      const staged = await this.#stagedFile(change);
      if (hasSucceeded)
        await this.#placer
          .place({ ...change, staged, waitsForSpace }, isInput(change) ? end : undefined)
          .catch((error: unknown) => {
            this.#keepForRetry(finished.name, ordered.slice(0, at), change, staged);
            throw error;
          });
      // The files of a failed command may be partial.
      else if (!isBytecode(change.target)) await this.#placer.putAside(staged, change.writer);
    }
    end();
    for (const change of changes) this.#noteOriginal(change);
  }

  /** Lets the next attempt continue with the result that could not be placed. */
  #keepForRetry(
    name: string,
    placed: readonly Change[],
    { file, link }: Change,
    staged: string,
  ): void {
    const keys = getOrCreate(this.#placedEarlier, name, () => new Set());
    for (const change of placed) keys.add(changeKey(change));
    if (file !== undefined && link === undefined && pathExists(staged))
      this.staging.giveBack(file, staged);
  }

  /** The original of a file that other items were sent too always stays, since they may change it. */
  #noteOriginal({ target, original }: Change): void {
    const { readers, shared } = this.#run;
    const { replaced, kept } = this.#init.batch.results.get(target)?.placement ?? {};
    if (
      original &&
      replaced === 'input' &&
      readers.get(target)?.length === 1 &&
      !shared.has(target)
    )
      this.#space.addOriginal(kept!, original.size);
  }

  /** Where the system does not allow symlinks, a symlink to a file becomes a copy. */
  async #stagedFile({ file, link, target }: Change): Promise<string> {
    const { staging } = this;
    const copy = file && staging.take(file);
    if (link === undefined) return copy!;
    await ensureDirectory(staging.directory);
    const staged = staging.newPath();
    const text = path.relative(path.dirname(target), link) || '.';
    const isLinked = await new FileSaver(staging.signal).link(text, staged, file === undefined);
    return isLinked ? staged : (copy ?? staged);
  }
}

function indexOf(layout: Layout) {
  const { tasks, shared, links } = layout;
  const readers = new Map<string, RunTask[]>();
  for (const task of tasks)
    for (const file of filesOfTask(task)) getOrCreate(readers, file.path, () => []).push(task);
  return {
    layout,
    tasks: new Map(tasks.map((task) => [task.module, task])),
    /** The tasks that were sent each file. */
    readers,
    shared: new Map(shared.map((file) => [file.path, file])),
    links: new Map([...shared, ...links].map((entry) => [entry.path, entry.link])),
  };
}

function changeKey({ target, writer }: Pick<Change, 'target' | 'writer'>): string {
  return `${writer.content}\0${target}`;
}

function stdoutOf({
  files,
}: Finished): { readonly cid: string; readonly size: number } | undefined {
  const ref = files[STDOUT];
  return ref === undefined || ref.size === 0 ? undefined : { cid: ref.cid, size: ref.size };
}

/** Keeps a file that was written above the mirrored directory inside the separate directory. */
function asidePath(remote: string): string {
  const parts = path.posix.relative(`/${MIRROR}`, `/${remote}`).split('/');
  return parts.map((part) => (part === '..' ? 'parent' : part)).join('/');
}

function isLost(error: unknown): boolean {
  return isSkeinError(error, 'BLOB_NOT_FOUND') || isSkeinError(error, 'BLOB_INVALID');
}

/** An original that cannot be linked is copied. */
function spaceFor({ changes }: Listed): number {
  return totalSize(changes.flatMap(({ file, original }) => [file ?? [], original ?? []].flat()));
}
