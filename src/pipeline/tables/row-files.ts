/** Finds the files that the cells of a table name, and uploads the local ones. */
import { hash } from 'node:crypto';
import { constants } from 'node:fs';
import type { Stats } from 'node:fs';
import path from 'node:path';
import { ROW_FILES, storedFile } from '../../core/cell/spec/lists/rows.ts';
import {
  isSharePath,
  readSharePath,
  sharePathText,
} from '../../core/cell/spec/shares/share-path.ts';
import type { BlobFile, FilesRef, Json } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import {
  checkUnchanged,
  FilesProblem,
  findFiles,
  hasPattern,
  type FoundFile,
} from '../files/params/find-files.ts';
import type { BlobPlace, ShareProblem, ShareQuery } from '../files/params/param-files.ts';
import { putTree } from '../files/params/submit-files.ts';
import { readGivenFiles } from '../params/given-files.ts';
import { quote } from '../text/problems.ts';
import { fileColumnsOf, type TableSpec } from '../params/table-spec.ts';
import { TableProblem, type Table } from './read/table.ts';
import { accessSync, statSync } from '../disk.ts';
import { resolveOnShare } from './absolute-paths.ts';
import { NOT_AVAILABLE } from './read/cells.ts';

/** What the paths in a table are resolved against. */
export interface TableSite {
  readonly place: BlobPlace;
  /** The table's directory, if it is a local file. */
  readonly directory: string | undefined;
  readonly share: FilesRef['share'];
  /** The `uploaded` of an earlier run with the same table. */
  readonly earlier: FilesRef | undefined;
  readonly isOnlySeen: boolean;
}

export interface RowsWithFiles {
  readonly values: readonly Json[];
  /** A tree of the uploaded files, each in a directory that is named after its cell's text. */
  readonly uploaded: FilesRef | undefined;
  readonly localFiles: readonly string[];
}

interface FileCell {
  readonly text: string;
  readonly row: number;
  readonly column: string;
  /** The `ROW_FILES` entry of the cell's row. */
  readonly files: Record<string, Json>;
  /** Makes the cell null. It is set for `NA` in an optional column, in case no file has that name. */
  readonly clear: (() => void) | undefined;
}

const DIRECTORY_REMEDY =
  'declare the column as `string`, list the parent directory in `inputs`, and read "$DIR/${{ item.COLUMN }}"';
const URL_START = /^[a-z][a-z\d+.-]+:\/\//i;

/** @throws TableProblem */
export async function withRowFiles(
  { rows }: Table,
  spec: TableSpec,
  site: TableSite,
): Promise<RowsWithFiles> {
  const columns = fileColumnsOf(spec);
  const all: FileCell[] = [];
  const values = rows.map(({ number: row, cells }) => {
    if (columns.length === 0) return cells;
    const files = {};
    const value: Record<string, Json> = { ...cells, [ROW_FILES]: files };
    for (const column of columns) {
      if (cells[column] === null) continue;
      const text = String(cells[column]);
      const mayBeMissing = text === NOT_AVAILABLE && !spec.columns[column]!.required;
      const clear = (): void => {
        value[column] = null;
      };
      all.push({ text, row, column, files, clear: mayBeMissing ? clear : undefined });
    }
    return value;
  });
  const { shared = [], others = [] } = Object.groupBy(all, ({ text }) =>
    isSharePath(text) || (site.share && !text.startsWith('blob:')) ? 'shared' : 'others',
  );
  if (shared.length > 0) await listOnShares(shared, spec, site);
  return { values, ...(await upload(others, site)) };
}

function refuse({ row, column, text }: FileCell, problem: string): never {
  const where = `in row ${row}, column ${quote(column)}`;
  if (URL_START.test(text) && !isSharePath(text))
    throw new TableProblem(`${where}, has the URL ${quote(text)}; ${urlRemedy(text)}`);
  throw new TableProblem(`${where}, ${problem}${pathHint(text)}`);
}

function urlRemedy(url: string): string {
  return /^file:/i.test(url)
    ? 'write the path without `file://`'
    : 'declare the column as `string`, and download the file in the command';
}

function pathHint(text: string): string {
  if (hasPattern(text))
    return '; a cell cannot be a pattern, so give each file its own column, or its own row and take the rows together with `group-by`';
  const hasBackslash = text.includes('\\') && !path.win32.isAbsolute(text);
  return hasBackslash ? '; separate directories with `/`' : '';
}

async function listOnShares(
  cells: readonly FileCell[],
  { columns }: TableSpec,
  { place, share, isOnlySeen }: TableSite,
): Promise<void> {
  const groups = [...Map.groupBy(cells, ({ column, text }) => `${column}\0${text}`).values()];
  const refuseGroup = (at: number, problem: string): never =>
    refuse(groups[at]![0]!, `refers to ${quote(groups[at]![0]!.text)}, which ${problem}`);
  const hasAbsolutePaths = cells.some(({ text }) => path.win32.isAbsolute(text));
  const mounts = hasAbsolutePaths ? await place.shares?.mounts?.() : undefined;
  const resolve = (text: string): string | ShareProblem => {
    if (isSharePath(text)) return text;
    if (path.win32.isAbsolute(text)) return resolveOnShare(text, share!.name, mounts ?? []);
    return sharePathText({ name: share!.name, path: path.posix.join(share!.path, '..', text) });
  };
  const queries = groups.map(([cell], at): ShareQuery => {
    const { text, column } = cell!;
    const resolved = resolve(text);
    const where = typeof resolved === 'string' ? readSharePath(resolved) : resolved;
    if ('problem' in where) return refuseGroup(at, where.problem);
    return { ...where, type: 'file', checksum: columns[column]!.checksum === true };
  });
  if (isOnlySeen && place.shares === undefined) return;
  const refs = (await place.shares?.list(queries)) ?? refuseGroup(0, 'only a node can look up');
  for (const [at, ref] of refs.entries()) {
    const looked = isSharePath(groups[at]![0]!.text)
      ? ''
      : ` (${quote(sharePathText(queries[at]!))})`;
    const group = groups[at]!;
    if (!('problem' in ref)) {
      const stored = storedFile(ref);
      for (const { files, column } of group) files[column] = stored;
    } else if (ref.isMissing === true && group[0]!.clear !== undefined) {
      for (const { clear } of group) clear!();
    } else {
      // A listing has no code for a directory.
      const hint = ref.isMissing === true ? '' : `; to use a directory, ${DIRECTORY_REMEDY}`;
      refuseGroup(at, ref.problem + looked + hint);
    }
  }
}

async function upload(
  cells: readonly FileCell[],
  site: TableSite,
): Promise<Omit<RowsWithFiles, 'values'>> {
  const { place, earlier } = site;
  const groups = Map.groupBy(cells, ({ text }) => hash('sha256', text).slice(0, 32));
  const kept = earlier === undefined ? [] : await place.files(earlier.cid);
  const blobs = new Map(kept.map((file) => [path.posix.dirname(file.path), file]));
  const local: FoundFile[] = [];
  for (const [key, group] of groups) {
    if (blobs.has(key)) continue;
    const cell = group.find(({ clear }) => clear === undefined) ?? group[0]!;
    if (cell.clear !== undefined && localEntry(cell.text, site)?.isFile() !== true) {
      for (const { clear } of group) clear!();
      groups.delete(key);
      continue;
    }
    const found = await locate(cell, site);
    const file = { ...found, path: `${key}/${found.path}` };
    if ('cid' in file) blobs.set(key, file);
    else local.push(file);
  }
  const localFiles = local.map(({ file }) => file);
  const named = local.length === 0 ? [] : await place.putFiles(localFiles);
  for (const [at, file] of local.entries()) {
    const { cid, size } = named[at]!;
    await checkUnchanged(file, size);
    blobs.set(path.posix.dirname(file.path), {
      path: file.path,
      cid,
      size,
      executable: file.executable,
    });
  }
  for (const [key, group] of groups) {
    const { path: where, cid, size, executable } = blobs.get(key)!;
    const name = path.posix.basename(where);
    const stored = storedFile({ kind: executable ? 'program' : 'file', cid, name, size, count: 1 });
    for (const { files, column } of group) files[column] = stored;
  }
  const tree = { files: [...blobs.values()], folders: [] };
  return { uploaded: blobs.size === 0 ? undefined : await putTree(tree, place), localFiles };
}

function localEntry(text: string, { directory }: TableSite): Stats | undefined {
  if (directory === undefined) return undefined;
  return statSync(path.resolve(directory, text), { throwIfNoEntry: false });
}

async function locate(cell: FileCell, site: TableSite): Promise<FoundFile | BlobFile> {
  const { text } = cell;
  const given = readGivenFiles(text, 'file');
  try {
    if (given?.from === 'blob') {
      const { cid, size } = await site.place.fetch(given.cid);
      return { path: given.name || 'file', cid, size, executable: false };
    }
    if (site.directory === undefined)
      throw new FilesProblem(
        `refers to ${quote(text)}, but the table was uploaded without its files; write share:NAME/PATH or blob:CID/NAME, or pass the table's path to \`skein run\``,
      );
    if (localEntry(text, site)?.isDirectory())
      throw new FilesProblem(
        `must be a file, but ${quote(text)} is a directory; ${DIRECTORY_REMEDY}`,
      );
    const [found] = (await findFiles([text], site.directory, 'file')).files;
    accessSync(found!.file, constants.R_OK);
    return found!;
  } catch (error) {
    if (error instanceof FilesProblem) refuse(cell, error.message);
    if (isSkeinError(error) || (error as NodeJS.ErrnoException).syscall !== undefined)
      refuse(cell, `refers to ${quote(text)}, which cannot be read: ${(error as Error).message}`);
    throw error;
  }
}
