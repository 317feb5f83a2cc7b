/** Streams the files of a run as a zip archive, which is never stored on disk. */
import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import type { FilesRef, FileTree } from '../../core/cell/spec/types.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import { safePath } from '../../io/artifact-paths.ts';
import { abortOf } from './abort-signal.ts';
import { attachment } from './attachment.ts';
import { zip, zipLength, type ZipEntry } from '../../io/zip.ts';
import { fileOf } from '../../core/cell/spec/files/files.ts';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { NamedTree, OutputTree } from '../../io/results/result-tree.ts';

/** The number of files that are prefetched from other nodes while earlier ones are streamed. */
const AHEAD = 32;
const FILE = 0o100000;
const FOLDER = 0o040000;
const nothing = new Uint8Array(0);

export interface ArchiveEntry extends Omit<ZipEntry, 'open'> {
  /** The content: a blob, or bytes generated for the archive. */
  readonly from: { readonly cid: string } | { readonly bytes: Uint8Array };
}

/**
 * @param name The file name of the archive, without the extension.
 * @param list Returns the entries.
 * @throws SkeinError if a blob is unavailable.
 */
export async function sendArchive(
  reply: FastifyReply,
  blobs: NodeBlobs,
  name: string,
  list: (signal: AbortSignal) => Promise<readonly ArchiveEntry[]>,
): Promise<FastifyReply> {
  const signal = abortOf(reply);
  const files = await list(signal);
  await blobs.locate(
    files.flatMap(({ from }) => ('cid' in from ? [from.cid] : [])),
    signal,
  );
  const { content, length } = archive(files, blobs, signal);
  return reply
    .type('application/octet-stream')
    .header('content-disposition', attachment(`${name}.zip`))
    .header('content-length', length)
    .send(reply.request.method === 'HEAD' ? null : content);
}

function archive(
  files: readonly ArchiveEntry[],
  blobs: NodeBlobs,
  signal: AbortSignal,
): { readonly content: Readable; readonly length: number } {
  const ahead = new Map<number, Promise<unknown>>();
  const fetchFrom = (first: number): void => {
    for (const [at, { from }] of files.slice(first, first + AHEAD).entries()) {
      if (!('cid' in from) || ahead.has(first + at)) continue;
      const fetching = blobs.fetch(from.cid, { signal }).catch((error: unknown) => {
        // A file that does not fit is streamed from another node.
        if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
      });
      // The error is reported when this entry is opened.
      fetching.catch(() => undefined);
      ahead.set(first + at, fetching);
    }
  };
  const entries = files.map(({ from, ...entry }, at): ZipEntry => ({
    ...entry,
    open: async () => {
      if ('bytes' in from) return Readable.from([from.bytes]);
      fetchFrom(at);
      await ahead.get(at);
      ahead.delete(at);
      return (await blobs.open(from.cid, signal)).content;
    },
  }));
  return {
    content: Readable.from(zip(entries), { objectMode: false }),
    length: zipLength(entries),
  };
}

/** Returns an archive entry for generated content. */
export function generatedEntry(path: string, bytes: Uint8Array): ArchiveEntry {
  return { path, size: bytes.byteLength, mode: FILE | 0o644, changed: new Date(), from: { bytes } };
}

/** Returns the archive entries for an output or a file parameter, under `folder`. */
export async function archiveEntries(
  folder: string,
  { kind, cid, name, size, marks, details }: FilesRef,
  blobs: NodeBlobs,
  signal: AbortSignal,
): Promise<ArchiveEntry[]> {
  if (kind !== 'tree') {
    const file = { path: name, cid, size, executable: kind === 'program' };
    return below(folder, { files: [marks === undefined ? file : { ...file, marks }], folders: [] });
  }
  const files = await blobs.files(cid, signal);
  if (details === undefined) return below(folder, { files, folders: [] });
  const known = await blobs.tree(files, details.cid, signal);
  const marked = new Map(known.files.map((file) => [file.path, file]));
  return below(folder, {
    // Symbolic links are stored as copies of their targets, because not every unzip tool creates
    // links.
    files: files.map((file) => marked.get(file.path) ?? file),
    folders: known.folders.filter(({ link }) => link === undefined),
  });
}

/** Returns the files, symlinks and directories of an output. */
export async function treeOfRef(
  ref: FilesRef,
  blobs: NodeBlobs,
  signal: AbortSignal,
): Promise<FileTree> {
  if (ref.kind !== 'tree') return { files: [fileOf(ref)], folders: [] };
  const files = await blobs.files(ref.cid, signal);
  return ref.details === undefined
    ? { files, folders: [] }
    : blobs.tree(files, ref.details.cid, signal);
}

/** Returns the archive entries for the final artifacts of a run, under `root`. */
export function resultEntries(root: string, trees: readonly NamedTree[]): ArchiveEntry[] {
  // Modules can share a directory.
  const folders = new Map(trees.flatMap((tree) => tree.folders.map((each) => [each.path, each])));
  return below(root, { files: trees.flatMap(withLinksCopied), folders: [...folders.values()] });
}

/** Returns the files of a tree, and a copy of those behind each directory symlink. */
function withLinksCopied({ files, links }: NamedTree): NamedTree['files'] {
  const all = [...files];
  const aliases = Map.groupBy(links, ({ link }) => link!);
  // The loop also visits the copies, which may be behind another symlink.
  for (const file of links.length === 0 ? [] : all) {
    const { path } = file;
    for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1))
      for (const alias of aliases.get(path.slice(0, at)) ?? [])
        all.push({ ...file, path: alias.path + path.slice(at) });
    if (all.length > FILES_COUNT_MAX)
      throw new SkeinError(
        'LIMIT_EXCEEDED',
        `with its symlinks replaced by copies, an artifact has more than ${FILES_COUNT_MAX} files; use \`skein runs download\``,
      );
  }
  return all;
}

function below(root: string, { files, folders }: OutputTree): ArchiveEntry[] {
  const now = new Date();
  return [
    ...folders.map(({ path, marks }): ArchiveEntry => ({
      path: `${root}/${safePath(path)}/`,
      size: 0,
      mode: FOLDER | marks.mode,
      changed: new Date(marks.changedUs / 1000),
      from: { bytes: nothing },
    })),
    ...files.map(({ path, cid, size, executable, marks }): ArchiveEntry => ({
      path: `${root}/${safePath(path)}`,
      size,
      mode: FILE | (marks?.mode ?? (executable ? 0o755 : 0o644)),
      changed: marks === undefined ? now : new Date(marks.changedUs / 1000),
      from: { cid },
    })),
  ];
}
