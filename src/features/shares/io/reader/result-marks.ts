/**
 * Marks the files that an item of `skein exec` is about to write on a share, so that its next
 * execution can tell a half-written result from an older file. The mark is a hidden file on the
 * share, because it must outlast the node and the run, and file times depend on the server's clock.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { systemErrorName } from '../../../../core/lib/system-error.ts';
import { errorMessage, tryOr } from '../../../../errors.ts';
import type {
  BegunResult,
  EndedResult,
  ResultFinding,
  ResultPath,
  ResultWriter,
  SpoiltFile,
} from '../../../../ports/shares.ts';
import { isRecord } from '../../../../records/json.ts';
import type { ShareView } from './share-view.ts';

const MARK_BYTES_MAX = 16 * 1024;
/** The suffix keeps a pattern such as `*.mp4` from matching the file. */
const SUFFIX = '.incomplete';

/** Says that the file did not exist when this execution started, and that it has not succeeded. */
interface Mark extends ResultWriter {
  /** Set if another item of the batch names the file too. */
  readonly isShared?: boolean;
  /** Set if the file of an earlier execution was renamed, which may still be running. */
  readonly hasRenamed?: boolean;
  /** The version of the file's checkpoints before it was begun. An attempt that wrote none removes it. */
  readonly checkpoint?: string | undefined;
}

type Owner = 'nobody' | 'item' | 'batch' | 'other';

function ownerOf(mark: Mark | undefined, { batch, item }: ResultWriter): Owner {
  if (mark === undefined) return 'nobody';
  if (mark.batch !== batch) return 'other';
  return mark.item === item ? 'item' : 'batch';
}

/** Prepares a path for a command that is about to start. */
export function beginResult(view: ShareView, path: ResultPath, writer: ResultWriter): BegunResult {
  const file = new MarkedFile(view, path.path);
  const finding = findingIfLeft(file, path) ?? prepare(file, writer, path.checkpoint);
  return { path, finding, version: file.version() };
}

/** Returns undefined unless the file exists and stays. */
function findingIfLeft(file: MarkedFile, { stays }: ResultPath): ResultFinding | undefined {
  const there = stays && file.stats();
  if (there === undefined || (stays === 'ifEmpty' && there.isFile() && there.size > 0))
    return undefined;
  return { type: file.readMark() === undefined ? 'clear' : 'left' };
}

function prepare(
  file: MarkedFile,
  by: ResultWriter,
  checkpoint: string | undefined,
): ResultFinding {
  const writer = { ...by, checkpoint };
  const there = file.stats();
  let mark = file.readMark();
  if (there === undefined && mark === undefined) {
    if (file.createMark(writer)) return { type: 'clear' };
    // Another item may have been faster.
    mark = file.readMark();
  }
  const owner = ownerOf(mark, writer);
  if (mark === undefined)
    return { type: there === undefined || file.canMark() ? 'clear' : 'unmarkable' };
  if (owner === 'batch') {
    if (mark.isShared !== true) file.replaceMark({ ...mark, isShared: true });
    return { type: 'clear' };
  }
  if (there === undefined) {
    file.replaceMark(owner === 'item' ? { ...mark, ...writer } : writer);
    return { type: 'clear' };
  }
  if (hasCheckpoint(mark, checkpoint)) return { type: 'left' };
  if (owner === 'other' || mark.isShared === true || !there.isFile()) return { type: 'doubtful' };
  // The mark comes first, so that an execution that still runs cannot miss the renaming.
  file.replaceMark({ ...writer, hasRenamed: true });
  try {
    return { type: 'renamed', name: file.rename() };
  } catch (error) {
    return { type: 'stuck', reason: systemErrorName(error) || errorMessage(error) };
  }
}

/** Whether a checkpoint has been written since the marked file was begun, and so describes it. */
function hasCheckpoint({ checkpoint: before }: Mark, now: string | undefined): boolean {
  return before !== undefined && now !== undefined && now !== '' && now !== before;
}

export function isWritten(view: ShareView, { path, version }: BegunResult): boolean {
  return !['', version].includes(new MarkedFile(view, path.path).version());
}

/** Renames a file that may be cut off, unless other items write it too. Returns its new name, or ''. */
export function setAside(view: ShareView, { path, mayBeDirectory }: SpoiltFile): string {
  const file = new MarkedFile(view, path.path);
  const isOwn = (mayBeDirectory || file.stats()?.isFile()) && file.readMark()?.isShared !== true;
  return isOwn === true ? tryOr(() => file.rename(), '') : '';
}

/** Removes the mark after a command has ended, unless the file may be half written. */
export function endResult(
  view: ShareView,
  { path, version }: BegunResult,
  writer: ResultWriter,
  hasSucceeded: boolean,
): EndedResult {
  const file = new MarkedFile(view, path.path);
  const mark = file.readMark();
  if (mark === undefined) return { path, isSuperseded: false };
  const isOfItem = ownerOf(mark, writer) === 'item';
  const isOwn = isOfItem && mark.execution === writer.execution;
  const isSuperseded = isOfItem && !isOwn && mark.hasRenamed === true && version === '';
  const isFinished = hasSucceeded && !isSuperseded && (isOfItem || file.version() !== version);
  const isUnwritten = isOwn && mark.hasRenamed !== true && file.stats() === undefined;
  if (isFinished || isUnwritten) file.removeMark();
  // A later change, such as a corrected model, must not count as this attempt's checkpoint.
  else if (isOwn && mark.checkpoint !== undefined && !hasCheckpoint(mark, path.checkpoint))
    file.replaceMark({ ...mark, checkpoint: undefined });
  return { path, isSuperseded: isSuperseded && hasSucceeded };
}

/**
 * A path on a share, whose directory may not exist yet. Its mark is in the highest directory above
 * it that can be written, where it is least in the way of commands that list or remove directories.
 */
class MarkedFile {
  readonly #view: ShareView;
  readonly #where: string;
  /** The existing directories above the file, from the share's root on. */
  readonly #directories: readonly string[];
  readonly #markName: string;

  constructor(view: ShareView, where: string) {
    this.#view = view;
    this.#where = where;
    const parts = where.split('/');
    this.#directories = parts.flatMap((_, count) =>
      tryOr(() => [view.find(parts.slice(0, count).join('/')).real], []),
    );
    this.#markName = `.skein-unfinished-${hash('sha256', where).slice(0, 32)}`;
  }

  /** A symlink is not followed. */
  stats(): fs.Stats | undefined {
    return tryOr(() => fs.lstatSync(this.#view.placeOf(this.#where)), undefined);
  }

  /** Returns a text that changes with the file, or '' if there is none. */
  version(): string {
    const stats = this.stats();
    return stats === undefined ? '' : `${stats.size} ${stats.mtimeMs}`;
  }

  /** Returns the new name, which no other file had. */
  rename(): string {
    const place = this.#view.placeOf(this.#where);
    let suffix = SUFFIX;
    for (let again = 2; fs.lstatSync(place + suffix, { throwIfNoEntry: false }); again++)
      suffix = `${SUFFIX}-${again}`;
    fs.renameSync(place, place + suffix);
    return this.#where.split('/').at(-1)! + suffix;
  }

  /** A mark that cannot be read, as after a power failure, counts as that of another batch. */
  readMark(): Mark | undefined {
    for (const directory of this.#directories) {
      const place = join(directory, this.#markName);
      const stats = tryOr(() => fs.lstatSync(place, { throwIfNoEntry: false }), undefined);
      if (stats === undefined) continue;
      const isReadable = stats.isFile() && stats.size <= MARK_BYTES_MAX;
      const read = (): unknown => JSON.parse(fs.readFileSync(place, 'utf8'));
      const mark = isReadable ? tryOr(read, undefined) : undefined;
      return { batch: '', item: 0, execution: '', ...(isRecord(mark) && mark) };
    }
    return undefined;
  }

  canMark(): boolean {
    return this.#directories.some((directory) =>
      tryOr(() => (fs.accessSync(directory, fs.constants.W_OK), true), false),
    );
  }

  /** Returns false if there is a mark already, or no directory can be written. */
  createMark(mark: Mark): boolean {
    const text = `${JSON.stringify({ ...mark, file: this.#where })}\n`;
    for (const directory of this.#directories)
      try {
        fs.writeFileSync(join(directory, this.#markName), text, { flag: 'wx', flush: true });
        return true;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
        // A full share takes the name but not the text, which would look like another batch's mark.
        tryOr(() => fs.unlinkSync(join(directory, this.#markName)), undefined);
      }
    return false;
  }

  /** The old mark may belong to another node's user, so it is not written to. */
  replaceMark(mark: Mark): void {
    this.removeMark();
    this.createMark(mark);
  }

  removeMark(): void {
    for (const directory of this.#directories)
      tryOr(() => fs.unlinkSync(join(directory, this.#markName)), undefined);
  }
}
