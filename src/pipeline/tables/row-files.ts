/** Finds the files that the cells of a table name, and uploads the local ones. */
import { hash } from 'node:crypto';
import { constants } from 'node:fs';
import path from 'node:path';
import { ROW_FILES, storedFile } from '../../core/cell/spec/lists/rows.ts';
import {
  isSharePath,
  readSharePath,
  sharePathText,
} from '../../core/cell/spec/shares/share-path.ts';
import type { BlobFile, FilesRef, Json } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import { checkUnchanged, FilesProblem, findFiles, type FoundFile } from '../files/find-files.ts';
import type { BlobPlace, ShareQuery } from '../files/param-files.ts';
import { putTree } from '../files/submit-files.ts';
import { readGivenFiles } from '../params/given-files.ts';
import { quote } from '../text/problems.ts';
import { fileColumnsOf, type TableSpec } from '../params/table-spec.ts';
import { TableProblem, type Table } from './read/table.ts';
import { accessSync, statSync } from '../disk.ts';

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
}

/** @throws TableProblem */
export async function withRowFiles(
  { rows }: Table,
  spec: TableSpec,
  site: TableSite,
): Promise<RowsWithFiles> {
  const columns = fileColumnsOf(spec);
  const all: FileCell[] = [];
  const values = rows.map(({ number: row, cells }) => {
    const files = {};
    for (const column of columns)
      if (cells[column] !== null) all.push({ text: String(cells[column]), row, column, files });
    return columns.length === 0 ? cells : { ...cells, [ROW_FILES]: files };
  });
  const { shared = [], others = [] } = Object.groupBy(all, ({ text }) =>
    isSharePath(text) || (site.share && !text.startsWith('blob:')) ? 'shared' : 'others',
  );
  if (shared.length > 0) await listOnShares(shared, spec, site);
  return { values, ...(await upload(others, site)) };
}

function refuse({ row, column, text }: FileCell, problem: string): never {
  const hint = text.includes('\\') ? '; separate directories with `/`' : '';
  throw new TableProblem(`in row ${row}, column ${quote(column)}, ${problem}${hint}`);
}

async function listOnShares(
  cells: readonly FileCell[],
  { columns }: TableSpec,
  { place, share, isOnlySeen }: TableSite,
): Promise<void> {
  const groups = [...Map.groupBy(cells, ({ column, text }) => `${column}\0${text}`).values()];
  const refuseGroup = (at: number, problem: string): never =>
    refuse(groups[at]![0]!, `refers to ${quote(groups[at]![0]!.text)}, which ${problem}`);
  const queries = groups.map(([cell], at): ShareQuery => {
    const { text, column } = cell!;
    if (path.win32.isAbsolute(text))
      refuseGroup(
        at,
        'differs between nodes; write it relative to the table, or as share:NAME/PATH',
      );
    const where = readSharePath(
      isSharePath(text)
        ? text
        : sharePathText({ name: share!.name, path: path.posix.join(share!.path, '..', text) }),
    );
    if ('problem' in where) return refuseGroup(at, where.problem);
    return { ...where, type: 'file', checksum: columns[column]!.checksum === true };
  });
  if (isOnlySeen && place.shares === undefined) return;
  const refs = (await place.shares?.list(queries)) ?? refuseGroup(0, 'only a node can look up');
  for (const [at, ref] of refs.entries()) {
    const looked = isSharePath(groups[at]![0]!.text)
      ? ''
      : ` (${quote(sharePathText(queries[at]!))})`;
    const stored = 'problem' in ref ? refuseGroup(at, ref.problem + looked) : storedFile(ref);
    for (const { files, column } of groups[at]!) files[column] = stored;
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
  for (const [key, [cell]] of groups) {
    if (blobs.has(key)) continue;
    const found = await locate(cell!, site);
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
    if (statSync(path.resolve(site.directory, text), { throwIfNoEntry: false })?.isDirectory())
      throw new FilesProblem(`must be a file, but ${quote(text)} is a directory`);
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
