/**
 * The form in which packages are stored: a list of parts, each of which is one blob. A part is the
 * gzip of one line, which lists its entries as JSON, and of their contents. A large file continues
 * in the next part, as another entry with the same path.
 */
import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';
import { readFileSync } from '../../../disk.ts';
import { isDownloaded } from './installed.ts';
import type { PackageLayout } from './package-layout.ts';

/** The size of the contents in one part. Its list of entries may take as much again. */
const PART_BYTES_MAX = 32 * 2 ** 20;

export interface ArchiveEntry {
  readonly path: string;
  readonly content: Buffer;
  readonly isExecutable?: boolean;
  /** For a symlink, the path of its target from the top of the archive. */
  readonly link?: string;
}

type ListedEntry = Omit<ArchiveEntry, 'content'> & { readonly size: number };

const packed = new WeakMap<PackageLayout, Promise<Buffer[]>>();

/**
 * Packs a layout only once. A program keeps the bundles of its tasks, and files that have changed
 * since then must not be sent under the old digest.
 */
export function partsOf(layout: PackageLayout): Promise<Buffer[]> {
  let parts = packed.get(layout);
  if (parts === undefined) {
    parts = packParts(layout);
    packed.set(layout, parts);
    parts.catch(() => packed.delete(layout));
  }
  return parts;
}

async function packParts({ files, links }: PackageLayout): Promise<Buffer[]> {
  const parts: Buffer[] = [];
  const entries = Array.from(links, ([path, link]): ArchiveEntry => ({
    path,
    link,
    content: Buffer.alloc(0),
  }));
  // Workspace packages have parts of their own, so that editing one sends no other package again.
  for (const group of Map.groupBy(files, ({ source }) => isDownloaded(source)).values()) {
    let free = PART_BYTES_MAX;
    for (const { name: path, source, isExecutable } of group) {
      let content = readFileSync(source);
      while (content.length > free) {
        entries.push({ path, isExecutable, content: content.subarray(0, free) });
        parts.push(await encodePart(entries.splice(0)));
        content = content.subarray(free);
        free = PART_BYTES_MAX;
      }
      entries.push({ path, isExecutable, content });
      free -= content.length;
    }
    parts.push(await encodePart(entries.splice(0)));
  }
  return parts;
}

export function encodePart(entries: readonly ArchiveEntry[]): Promise<Buffer> {
  const list = entries.map(({ content, ...entry }): ListedEntry => ({
    ...entry,
    size: content.length,
  }));
  const pieces = [
    Buffer.from(`${JSON.stringify(list)}\n`),
    ...entries.map(({ content }) => content),
  ];
  return promisify(gzip)(Buffer.concat(pieces), { level: constants.Z_BEST_SPEED });
}

/** Rejects if the part is damaged, or if a path in it would lead outside the archive. */
export async function decodePart(part: Buffer): Promise<ArchiveEntry[]> {
  const bytes = await promisify(gunzip)(part, { maxOutputLength: 2 * PART_BYTES_MAX });
  let at = bytes.indexOf('\n') + 1;
  const list = JSON.parse(bytes.toString('utf8', 0, at)) as ListedEntry[];
  return list.map(({ size, ...entry }) => {
    const content = bytes.subarray(at, at + size);
    at += size;
    if (content.length !== size || ![entry.path, entry.link ?? entry.path].every(staysInside))
      throw new Error(`invalid entry ${JSON.stringify(entry.path)}`);
    return { ...entry, content };
  });
}

function staysInside(path: string): boolean {
  return path.split(/[/\\]/).every((name) => !['', '.', '..'].includes(name));
}
