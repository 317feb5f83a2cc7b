/** Lists files on a share with their stamps: CIDs that identify a version of a file on every node. */
import { posix, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShareFiles } from '../../../../core/cell/spec/run-types.ts';
import { shareFilesText } from '../../../../core/cell/spec/shares/share-files.ts';
import {
  withDirectoriesMark,
  withoutDirectoriesMark,
} from '../../../../core/cell/spec/shares/share-selection.ts';
import type { Cid } from '../../../../core/lib/ids.ts';
import type { ShareQuery } from '../../../../pipeline/files/params/param-files.ts';
import { isFileName } from '../../../../pipeline/params/given-files.ts';
import type { StampedFile, StampRequest, Stamps } from '../../../../ports/shares.ts';
import { byPath, encodeTree } from '../../../../protocol/blobs/tree-codec.ts';
import type { Listed } from '../messages.ts';
import { checksumOf } from './checksums.ts';
import { entryProblem, PathProblem, problemOf } from './problem.ts';
import { Selection, splitSelection } from './select.ts';
import { below, type Entry, type ShareView } from './share-view.ts';
import { Sidecars } from './sidecars.ts';
import { equalFiles } from '../publisher/equal-files.ts';
import { cidOfText } from './text-cid.ts';

export class Stamper {
  readonly #view: ShareView;
  readonly #sidecars: Sidecars;
  /** The digests of the content by identity, because many rows of a table may name one file. */
  readonly #checksums = new Map<string, string>();
  #tickMs = 0;
  /** A listing decides cache keys, so it never relies on a checksum from an earlier request. */
  #isListing = false;

  constructor(view: ShareView) {
    this.#view = view;
    this.#sidecars = new Sidecars(view);
  }

  async list(queries: readonly ShareQuery[]): Promise<Listed[]> {
    this.#isListing = true;
    const results: Listed[] = [];
    for (const query of queries) {
      await this.#view.pause();
      const listing = query.type === 'file' ? this.#file(query) : this.#tree(query);
      results.push(await listing.catch(problemOf));
    }
    // A second write within one tick of the file system's clock keeps the stamp, so no module may
    // read a file until that tick is over. The server's clock may be wrong, so the age is no guide.
    await sleep(this.#tickMs);
    return results;
  }

  async stamp({ share, paths, equalTo, trusts }: StampRequest): Promise<Stamps> {
    if (equalTo !== undefined) return { files: await equalFiles(this.#view, equalTo, trusts) };
    try {
      if (paths === undefined)
        return { files: await this.#stampAll(share, await this.#select(share)) };
      const files: StampedFile[] = [];
      for (const path of paths) files.push(await this.#stampOne(share, path));
      return { files };
    } catch (error) {
      return { problem: `${shareFilesText(share)} ${problemOf(error).problem}` };
    }
  }

  async #file({ name, path, checksum }: ShareQuery): Promise<Listed> {
    const file = this.#view.file(path);
    const alone: ShareFiles = { name, path, ...(checksum && { checksum }) };
    let stamps = '';
    for (const sidecar of this.#sidecars.of(path))
      stamps += (await this.#stampOne({ ...alone, path: '' }, sidecar)).cid;
    const share = stamps === '' ? alone : { ...alone, sidecars: cidOfText(stamps) };
    const { cid, size } = await this.#stampOne(share, '', file);
    const fileName = posix.basename(path);
    if (!isFileName(fileName))
      throw new PathProblem('has a name that is too long or not valid on every platform');
    return { kind: 'file', cid, name: fileName, size, count: 1, share };
  }

  async #tree({ name, path, checksum }: ShareQuery): Promise<Listed> {
    const plain = withoutDirectoriesMark(path);
    const [base, pattern] = splitSelection(this.#view, plain);
    const shareOf = (selected: string): ShareFiles => ({
      name,
      path: base,
      ...(pattern !== '' && { patterns: [selected] }),
      ...(checksum && { checksum }),
    });
    const asked = shareOf(plain === path ? pattern : withDirectoriesMark(pattern));
    const selection = await this.#select(asked);
    // The pattern identifies a request, so it stays as it was written if the mark adds nothing.
    const share = selection.hasDirectoryFiles ? asked : shareOf(pattern);
    const { hidden, system } = await selection.leftOut();
    if (selection.files.size === 0)
      throw new PathProblem(
        `matches no files${system && `; it leaves out system files: ${system}`}${hidden && `; it ${hidden}`}`,
        true,
      );
    const files = await this.#stampAll(share, selection);
    const size = files.reduce((sum, file) => sum + file.size, 0);
    // Permissions depend on how a node mounts the share, so they are not recorded.
    const list = encodeTree(files.map((file) => ({ ...file, executable: false })));
    const sidecar = await this.#firstSidecar(base, files);
    const rest = {
      ...(hidden + system !== '' && { leftOut: { hidden, system } }),
      ...(sidecar !== undefined && { sidecar }),
    };
    return { tree: { kind: 'tree', name: '', size, count: files.length, share, ...rest }, list };
  }

  async #firstSidecar(base: string, files: readonly StampedFile[]): Promise<string | undefined> {
    for (const { path } of files) {
      await this.#view.pause();
      const [sidecar] = this.#sidecars.of(below(base, path));
      if (sidecar !== undefined) return sidecar;
    }
    return undefined;
  }

  async #select({ path, patterns = [''] }: ShareFiles): Promise<Selection> {
    const selection = new Selection(this.#view, path);
    for (const pattern of patterns) await selection.add(pattern);
    return selection;
  }

  async #stampAll(share: ShareFiles, { files }: Selection): Promise<StampedFile[]> {
    const stamped: StampedFile[] = [];
    for (const [path, entry] of files) stamped.push(await this.#stampOne(share, path, entry));
    return stamped.sort(byPath);
  }

  async #stampOne(share: ShareFiles, path: string, found?: Entry): Promise<StampedFile> {
    await this.#view.pause();
    try {
      const where = below(share.path, path);
      const file = this.#view.refreshed(found ?? this.#view.file(where));
      const { size, modifiedUs, tickMs } = file;
      this.#tickMs = Math.max(this.#tickMs, tickMs);
      const stampOf = (state: string): Cid =>
        cidOfText(`share\0${share.name}\0${where}\0${state}${share.sidecars ?? ''}`);
      // A symlink may be pointed at another file of the same size and time.
      const target = file.real
        .slice(this.#view.root.length)
        .replaceAll(sep, '/')
        .replace(/^\//, '');
      const version = stampOf(`${target}\0${size}\0${modifiedUs}`);
      const cid = share.checksum ? stampOf(await this.#checksum(file)) : version;
      return { path, cid, version, size };
    } catch (error) {
      throw entryProblem(path, error);
    }
  }

  async #checksum(file: Entry): Promise<string> {
    if (!this.#checksums.has(file.identity))
      this.#checksums.set(file.identity, await checksumOf(this.#view, file, this.#isListing));
    return this.#checksums.get(file.identity)!;
  }
}
