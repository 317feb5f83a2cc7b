/**
 * Keeps the npm packages of functions in the node's work directory, where they outlive pooled
 * processes and supervisors. They belong to the node, and a module user can only read them.
 */
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { tryOr } from '../../../../errors.ts';
import { removeTree } from '../../../../io/disk/remove-tree.ts';
import { decodePart } from '../../../../pipeline/files/bundles/npm/archive.ts';
import { NPM_BYTES_MAX, NPM_FILES_MAX } from '../../../../pipeline/limits.ts';
import { UNUSED_NPM_ARCHIVES_MAX } from '../../../shared/limits.ts';
import { grantAccess } from '../../../workdir/isolation/hand-over.ts';
import { intact } from '../../../workdir/place-files.ts';
import { npmDirectoryPath } from '../../../workdir/working-directory.ts';
import type { NpmArchive } from '../messages.ts';

const FILES_PER_TURN = 50;
/** This file is the oldest of an archive, so a tool that deletes old files takes it first. */
const MARK = 'unpacked';

export class UnpackedPackages {
  readonly #path: string;
  readonly #isInUse: (id: string) => boolean;
  readonly #unpacking = new Map<string, Promise<void>>();

  constructor(workDir: string, isInUse: (id: string) => boolean) {
    this.#path = npmDirectoryPath(workDir);
    this.#isInUse = isInUse;
  }

  /** Unpacks an archive, or returns undefined if it is ready. */
  prepare(archive: NpmArchive): Promise<void> | undefined {
    const directory = join(this.#path, archive.id);
    if (!fs.existsSync(join(directory, MARK)))
      return getOrCreate(this.#unpacking, archive.id, () =>
        this.#add(archive, directory).finally(() => this.#unpacking.delete(archive.id)),
      );
    tryOr(() => fs.utimesSync(directory, new Date(), new Date()), undefined);
    return undefined;
  }

  async #add({ parts }: NpmArchive, directory: string): Promise<void> {
    fs.mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    grantAccess(this.#path, 'enter');
    await Promise.all([directory, ...this.#surplus()].map((each) => this.#remove(each)));
    const temporary = `${directory}.${randomUUID()}`;
    try {
      await unpack(parts, temporary, directory);
      fs.renameSync(temporary, directory);
    } catch (error) {
      await removeTree(temporary);
      throw error;
    }
  }

  /** Returns the least recently used directories beyond the limit. */
  #surplus(): string[] {
    const isNeeded = (id: string): boolean => this.#unpacking.has(id) || this.#isInUse(id);
    const usedAt = (path: string): number => tryOr(() => fs.statSync(path).mtimeMs, 0);
    return fs
      .readdirSync(this.#path)
      .filter((name) => !isNeeded(name.split('.')[0]!))
      .map((name) => join(this.#path, name))
      .toSorted((a, b) => usedAt(b) - usedAt(a))
      .slice(UNUSED_NPM_ARCHIVES_MAX);
  }

  /** The directory is renamed first, so that no call finds a part of it. */
  async #remove(directory: string): Promise<void> {
    if (!fs.existsSync(directory)) return;
    const doomed = join(this.#path, randomUUID());
    fs.renameSync(directory, doomed);
    await removeTree(doomed);
  }
}

/** @param finalPath What `root` will be renamed to. The junctions of Windows are absolute. */
async function unpack(parts: readonly string[], root: string, finalPath: string): Promise<void> {
  makeDirectory(root);
  fs.writeFileSync(join(root, MARK), '');
  const links = new Map<string, string>();
  let [count, bytes] = [0, 0];
  let previous = '';
  for (const part of parts) {
    intact(part);
    const entries = await decodePart(await fs.promises.readFile(part));
    for (const { path, link, content, isExecutable } of entries) {
      const file = join(root, path);
      bytes += content.length;
      // Each part may continue one file.
      if (++count > NPM_FILES_MAX + parts.length || bytes > NPM_BYTES_MAX)
        throw new Error('the archive is too large');
      makeDirectory(dirname(file));
      if (link === undefined) {
        fs.writeFileSync(file, content, { flag: path === previous ? 'a' : 'wx', mode: 0o600 });
        fs.chmodSync(file, isExecutable === true ? 0o755 : 0o644);
      } else links.set(file, link);
      previous = path;
      if (count % FILES_PER_TURN === 0) await setImmediate();
    }
  }
  // Symlinks are made after all files and directories, so that nothing is written through one.
  for (const [file, link] of links) {
    const target =
      process.platform === 'win32'
        ? join(finalPath, link)
        : relative(dirname(file), join(root, link));
    // A junction leads only to a directory, and a symlink to a file needs a privilege on Windows.
    if (process.platform === 'win32' && isFile(join(root, link)))
      fs.linkSync(join(root, link), file);
    else fs.symlinkSync(target, file, 'junction');
  }
}

function isFile(path: string): boolean {
  return fs.statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

/** Creates a directory and its parents, with a mode that does not depend on the umask. */
function makeDirectory(path: string): void {
  if (fs.existsSync(path)) return;
  makeDirectory(dirname(path));
  fs.mkdirSync(path, 0o700);
  fs.chmodSync(path, 0o755);
}
