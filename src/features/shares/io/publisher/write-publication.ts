/** Writes files to a share so that each appears whole. It works without chmod, links or file times. */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { systemErrorName } from '../../../../core/lib/system-error.ts';
import {
  destinationId,
  joinPath,
  LEDGER_NAME,
  parentsOf,
  pathBelow,
} from '../../../../core/cell/spec/shares/publishing.ts';
import { sharePathText } from '../../../../core/cell/spec/shares/share-path.ts';
import { groupedCount } from '../../../../core/text/count.ts';
import { errorMessage, tryOr } from '../../../../errors.ts';
import type { Publication } from '../../../../ports/executor.ts';
import { windowsProblem } from '../../../../protocol/blobs/tree-codec.ts';
import { inParallel } from '../../../../io/in-parallel.ts';
import {
  NOTHING_LEFT,
  sweepLeftovers,
  type Sweep,
} from '../../../../io/results/leftovers/sweep.ts';
import { HealthCheck } from '../reader/health.ts';
import { PathProblem } from '../reader/problem.ts';
import { ShareView } from '../reader/share-view.ts';
import { ExistingFiles, type Backup } from './existing-files.ts';
import { Ledgers, publishedStamp } from './ledgers.ts';
import { assertDecided, findLeftovers } from './leftovers.ts';

const ZEROS = Buffer.alloc(1024 * 1024);

const reasons: Readonly<Record<string, string>> = {
  EROFS: 'the share is mounted read-only on this node',
  EACCES:
    'the user that runs modules on this node may not write there; give the users of all nodes write access, or run them as one user',
  ENOSPC: 'the share is full',
  EDQUOT: 'the disk quota on the share is exceeded',
  EISDIR: 'a directory has that name',
};

/** What has become of the files that were in the destination. */
export interface Published extends Sweep {
  readonly backups: readonly Backup[];
}

/**
 * Changes the working directory to the share, and writes only to relative paths. Nothing can then
 * reach the directory under the mount, even if the share is unmounted meanwhile.
 * @param sources The directory that has the files, named by their position.
 * @throws If a later run has published some of the files, after writing the others.
 */
export async function writePublication(
  publication: Publication,
  sources: string,
  signal: AbortSignal,
): Promise<Published> {
  const { destination, root, directories, files, intactFiles = [], run, round } = publication;
  process.chdir(root);
  const view = new ShareView(new HealthCheck(root, '').inspect(), signal);
  if (statSync('.').dev !== statSync(root).dev) throw new Error(`${root} was mounted again`);
  const at = async (path: string, work: (place: string) => unknown): Promise<void> => {
    try {
      signal.throwIfAborted();
      const problem = process.platform === 'win32' && path !== '' ? windowsProblem(path) : '';
      if (problem !== '') throw new Error(problem);
      await work(relative(view.root, view.placeOf(path)) || '.');
    } catch (cause) {
      const why =
        cause instanceof PathProblem ? `it ${cause.message}` : reasons[systemErrorName(cause)];
      const what = sharePathText({ ...destination, path });
      throw new Error(`cannot publish ${what}: ${why ?? errorMessage(cause)}`, { cause });
    }
  };
  // The destination's mutex ensures that no other process is writing files with this prefix.
  const prefix = `.skein-${destinationId(destination).slice(0, 16)}-`;
  const changed = new Set<string>();
  for (const path of directories)
    await at(path, (place) => {
      if (createDirectory(place)) changed.add(dirname(place));
      if (view.find(path).kind !== 'directory') throw new PathProblem('is not a directory');
      if (path.length < destination.path.length) return;
      for (const name of readdirSync(place))
        if (name.startsWith(prefix)) rmSync(join(place, name), { force: true });
    });
  const readLedgers = async (more: readonly string[]): Promise<Ledgers> => {
    const ledgers = new Ledgers(run);
    // Any directory above a file can be the destination of another run.
    for (const path of new Set([...directories, ...more]))
      await at(joinPath(path, LEDGER_NAME), (place) => ledgers.read(path, place));
    return ledgers;
  };
  const writeLedger = async (text: string | undefined): Promise<void> => {
    if (text === undefined) return;
    await at(joinPath(destination.path, LEDGER_NAME), async (place) => {
      await replace(place, prefix, (to) => writeFile(to, text, { flag: 'wx', flush: true }));
      await syncDirectory(dirname(place));
    });
  };
  const isDirectory = (path: string): boolean =>
    tryOr(() => view.find(path).kind === 'directory', false);
  // A result without files has no directories, but may have leftovers.
  const enclosing = ['', ...parentsOf(destination.path), destination.path].filter(isDirectory);
  const before = await readLedgers(enclosing);
  if (round !== undefined) assertNoCollision(publication, before);
  const kept = new Map<string, string>();
  for (const path of files)
    await at(path, (place) => {
      const why = before.conflictAt(path) ?? before.doubtAt(path, () => existsSync(place));
      if (why !== undefined) kept.set(path, why);
    });
  const written = [...files.entries()].filter(([, path]) => !kept.has(path));
  const { record, leftovers } = findLeftovers(publication, view, before, [...kept.keys()]);
  const onShare = ({ path }: { readonly path: string }): string => joinPath(destination.path, path);
  const aboveLeftovers = [...new Set(leftovers.map(onShare).flatMap(parentsOf))].filter(
    isDirectory,
  );
  const unclear = leftovers.filter(({ relation }) => relation === 'unclear');
  if (unclear.length > 0 && kept.size === 0) {
    const all = await readLedgers([...enclosing, ...aboveLeftovers]);
    const isOwn = (path: string): boolean =>
      !all.isClaimed(destination.path, path) && tryOr(() => view.find(path).kind === 'file', false);
    assertDecided(
      publication,
      unclear.filter((file) => isOwn(onShare(file))),
    );
  }
  const published = [...intactFiles, ...written.map(([, path]) => path)];
  // The ledger is durable first, so that a crash leaves no file unprotected.
  await writeLedger(before.textWith(destination.path, published, record, round !== undefined));
  const stamps = [...(round?.compared ?? [])];
  const folder = (): string => relative(view.root, view.find(destination.path).real) || '.';
  const existing = new ExistingFiles(before, destination.path, folder);
  const cids = new Map(
    publication.results?.flatMap((result) =>
      result.files.map(([path, cid]) => [onShare({ path }), cid] as const),
    ),
  );
  const time: PublicationTime = {};
  await inParallel(written, ([position, path]) =>
    at(path, async (place) => {
      const { cid = cids.get(path), mode } = round?.written[position] ?? {};
      await replace(place, prefix, async (to) => {
        await copyDurably(join(sources, String(position)), to, { signal, time, mode });
        await existing.protect({ path, place, cid });
      });
      changed.add(dirname(place));
      if (cid) stamps.push([path, publishedStamp(cid, statSync(place, { bigint: true }))]);
    }),
  );
  // An interrupted round may have renamed these files, or made their directories, without a sync.
  for (const [path] of round?.compared ?? [])
    for (const directory of ['', ...parentsOf(path)]) changed.add(view.placeOf(directory));
  await inParallel([...changed], syncDirectory);
  // A destination above or below this one has another mutex.
  let after = await readLedgers([...enclosing, ...aboveLeftovers]);
  assertNotOvertaken(
    destination,
    after,
    written.map(([, path]) => path),
    kept,
  );
  const stamped = after.textWithStamps(destination.path, stamps);
  await writeLedger(stamped);
  const { backups } = existing;
  if (round?.isLast === false) return { ...NOTHING_LEFT, backups };
  if (stamped !== undefined) after = await readLedgers([...enclosing, ...aboveLeftovers]);

  const unclaimed = leftovers.filter((file) => !after.isClaimed(destination.path, onShare(file)));
  if (unclaimed.length === 0) return { ...NOTHING_LEFT, backups };
  const sweep = await sweepLeftovers(
    folder(),
    { record, leftovers: unclaimed },
    {
      action: publication.leftovers ?? 'warn',
      directories: new Set(directories.map((path) => pathBelow(destination.path, path))),
      signal,
    },
  );
  await writeLedger(after.textWithout(destination.path, sweep.gone));
  return { ...sweep, backups };
}

/** Only the last round has all results, so the others learn of earlier files from the ledgers. */
function assertNoCollision(
  { destination, files, results = [], round }: Publication,
  ledgers: Ledgers,
): void {
  const collisionAt = ledgers.collisionsWith(destination.path, results);
  for (const [position, path] of files.entries()) {
    const other = collisionAt(path, round!.written[position]!.cid);
    if (other !== undefined)
      throw new Error(
        `cannot publish ${sharePathText({ ...destination, path })}: this run has already published a different file there (ignoring case), from the output ${other.name ?? 'of another item'}; give each item its own path in \`outputs\``,
      );
  }
}

/** @param kept The reason for each file that was not written. */
function assertNotOvertaken(
  destination: Publication['destination'],
  after: Ledgers,
  written: readonly string[],
  kept: ReadonlyMap<string, string>,
): void {
  for (const path of written) {
    const why = after.conflictAt(path);
    if (why !== undefined)
      throw new Error(
        `${sharePathText({ ...destination, path })} may be outdated: ${why} at the same time; rerun that run`,
      );
  }
  const [first] = kept;
  if (first !== undefined)
    throw new Error(
      `${sharePathText({ ...destination, path: first[0] })} was not replaced: ${first[1]}. ${groupedCount(kept.size, 'file')} kept, ${groupedCount(written.length, 'file')} written; rerun this run only if you want its files instead`,
    );
}

async function replace(
  place: string,
  prefix: string,
  write: (temporary: string) => Promise<void>,
): Promise<void> {
  const temporary = join(dirname(place), prefix + randomUUID());
  try {
    await write(temporary);
    await rename(temporary, place);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Returns false if the name exists. */
function createDirectory(place: string): boolean {
  if (statSync(place, { throwIfNoEntry: false }) !== undefined) return false;
  try {
    mkdirSync(place);
  } catch (error) {
    if (systemErrorName(error) !== 'EEXIST') throw error;
  }
  return true;
}

/**
 * The time of all files that are written together, so that no index is older than its data. It is
 * that of the first file, because the share's clock may differ from this node's.
 */
interface PublicationTime {
  value?: Date;
}

interface CopyOptions {
  readonly signal: AbortSignal;
  readonly time: PublicationTime;
  /** It replaces the permissions of the source, which may be a link to a blob. */
  readonly mode: number | undefined;
}

async function copyDurably(
  source: string,
  target: string,
  { signal, time, mode: permissions }: CopyOptions,
): Promise<void> {
  const from = await open(source);
  try {
    const { mode, size } = await from.stat();
    const to = await open(target, 'wx', ((permissions ?? mode) & 0o777) | 0o600);
    try {
      const buffer = Buffer.allocUnsafe(Math.min(size, ZEROS.length));
      for (let offset = 0; offset < size;) {
        signal.throwIfAborted();
        const { bytesRead } = await from.read(buffer, 0, buffer.length, offset);
        if (bytesRead === 0) throw new Error('the artifact was truncated while it was copied');
        const isHole = offset + bytesRead < size && buffer.equals(ZEROS);
        offset += isHole ? bytesRead : (await to.write(buffer, 0, bytesRead, offset)).bytesWritten;
      }
      // A write that reaches a file server later would change the time again.
      await to.sync();
      const { mtime } = await to.stat();
      time.value ??= mtime;
      // Some shares do not let a client set times.
      await to.utimes(time.value, time.value).catch(() => undefined);
    } finally {
      await to.close();
    }
  } finally {
    await from.close();
  }
}

async function syncDirectory(place: string): Promise<void> {
  try {
    const directory = await open(place);
    await directory.sync().finally(() => directory.close());
  } catch (error) {
    // Windows and some network file systems cannot sync a directory.
    if (!/^E(?:INVAL|NOTSUP|NOSYS|PERM|ACCES|ISDIR|BADF)$/.test(systemErrorName(error)))
      throw error;
  }
}

/** Whether an error of `writePublication` means that the share has no space left. */
export function isShareFullError(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT'].includes(systemErrorName((error as Error).cause ?? error));
}
