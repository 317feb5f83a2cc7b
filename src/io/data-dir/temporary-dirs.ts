/**
 * Creates and lists the data directories of temporary nodes in a shared home directory. A batch
 * system may start such nodes on thousands of hosts, so they stay out of the numbered directories.
 * A name is never reused, and a directory is listed only while it records its host.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { dataRoot, SOCKET_NAME } from '../paths.ts';
import { HOST_FILE } from './host-dirs.ts';
import type { LockHost } from './lock-host.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The entries that a node creates and that have no value after a complete hand-over. Any other
 * entry, such as `pending-audit.json` or a user's file, keeps the directory from being deleted.
 */
const DISPOSABLE: ReadonlySet<string> = new Set([
  HOST_FILE,
  SOCKET_NAME,
  'blobs',
  'ended-sessions.json',
  'http.json',
  'http.token',
  'keyring.json',
  'log',
  'node.key',
  'peers.json',
  'repositories',
  'tls.crt',
  'tls.key',
  'watches',
  'work',
]);
const LOCK_FILE = /^lock-[0-9a-f]{16}(?:\.host)?$/;
/** This empty file exists from a complete hand-over until the next node takes the directory. */
const HANDED_OVER_FILE = 'handed-over';

export function temporaryRoot(env: Environment): string {
  return join(dataRoot(env), 'temporary');
}

/** Returns the directories of all hosts, whether or not their nodes are running. */
export function temporaryDirs(env: Environment): string[] {
  const root = temporaryRoot(env);
  return tryOr(() => readdirSync(root), [])
    .toSorted()
    .map((name) => join(root, name))
    .filter(isListed);
}

/** Creates an empty directory, which no other node can find until its host is recorded. */
export function createTemporaryDir(env: Environment, { name }: LockHost): string {
  const root = temporaryRoot(env);
  mkdirSync(root, { recursive: true, mode: 0o700 });
  const [shortName = 'host'] = /^\w[\w-]*/.exec(name) ?? [];
  return mkdtempSync(join(root, `${shortName}-`));
}

export function isListed(dir: string): boolean {
  return existsSync(join(dir, HOST_FILE));
}

/** Puts the directories that may hold last copies first, and otherwise keeps the order. */
export function handedOverLast(dirs: readonly string[]): string[] {
  const handedOver = new Set(dirs.filter((dir) => existsSync(join(dir, HANDED_OVER_FILE))));
  return [...dirs.filter((dir) => !handedOver.has(dir)), ...handedOver];
}

/** The mark affects only the order of reuse, so a failure is ignored. The caller holds the lock. */
export function setHandedOver(dir: string, isHandedOver: boolean): void {
  const file = join(dir, HANDED_OVER_FILE);
  tryOr(() => (isHandedOver ? writeFileSync(file, '') : rmSync(file, { force: true })), undefined);
}

/** Keeps other nodes from taking a directory that is to be deleted. The caller holds its lock. */
export function unlist(dir: string): void {
  rmSync(join(dir, HOST_FILE));
}

/** Returns the names of the entries that a hand-over does not cover. */
export function entriesToKeep(dir: string): string[] {
  return readdirSync(dir).filter((name) => !DISPOSABLE.has(name) && !LOCK_FILE.test(name));
}
