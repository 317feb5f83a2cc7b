/**
 * The compiler reads files only through these functions. They are those of `node:fs`, except that
 * inside `confinedTo` they reach nothing outside one checkout.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import fs from 'node:fs';
import path from 'node:path';
import { SkeinError, tryOr } from '../errors.ts';

export interface Boundary {
  /** The real path of the checkout. */
  readonly root: string;
  /** The real paths of its Git LFS pointers, which must not stand in for their content. */
  readonly pointers: ReadonlySet<string>;
  /** The paths of its tsconfig.json and jsconfig.json files. */
  readonly tsconfigs: readonly string[];
}

const boundaries = new AsyncLocalStorage<Boundary | undefined>();

export function confinedTo<T>(boundary: Boundary, compile: () => Promise<T>): Promise<T> {
  return boundaries.run(boundary, compile);
}

/** Starts something that outlives the current compilation, and must not inherit its boundary. */
export function unconfined<T>(start: () => T): T {
  return boundaries.run(undefined, start);
}

/** Returns undefined unless a node is compiling a commit. */
export function currentBoundary(): Boundary | undefined {
  return boundaries.getStore();
}

/** The directory that the file names in messages are relative to. */
export function baseDirectory(): string {
  return currentBoundary()?.root ?? '';
}

/** What is wanted of a path. Only `entry` does not follow a symlink at its end. */
type Access = 'entry' | 'metadata' | 'content';

/**
 * Returns the path to open.
 * @throws SkeinError PIPELINE_INVALID
 */
export function allowedPath(file: string, access: Access): string {
  const boundary = currentBoundary();
  if (boundary === undefined) return file;
  const { root, pointers } = boundary;
  const isInside = (each: string): boolean => (each + path.sep).startsWith(root + path.sep);
  const place = path.resolve(root, file);
  const followed = access === 'entry' && place !== root ? path.dirname(place) : place;
  const real = isInside(place) ? nearestReal(followed) : place;
  if (!isInside(real))
    throw new SkeinError('PIPELINE_INVALID', 'the path leads outside the repository');
  if (access === 'content' && pointers.has(real))
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${path.relative(root, real)} is stored in Git LFS, which nodes do not fetch; leave it out of the pipeline's files, and download it in a module`,
    );
  return place;
}

/** Resolves the symlinks of a path, or of its nearest parent that exists. */
function nearestReal(place: string): string {
  // A file can be opened even if its real path is too long to resolve, so that must be an error.
  return fs.existsSync(place) ? fs.realpathSync.native(place) : nearestReal(path.dirname(place));
}

type Call = (...args: unknown[]) => unknown;

function guarded<Calls, Name extends keyof Calls>(
  calls: Calls,
  name: Name,
  access: Access,
): Calls[Name] {
  const call: Call = (file, ...rest) =>
    (calls[name] as Call)(allowedPath(file as string, access), ...rest);
  const rejecting: Call = async (...args) => call(...args);
  return (calls === fs.promises ? rejecting : call) as Calls[Name];
}

export const accessSync = guarded(fs, 'accessSync', 'metadata');
export const createReadStream = guarded(fs, 'createReadStream', 'content');
export const lstatSync = guarded(fs, 'lstatSync', 'entry');
export const readdirSync = guarded(fs, 'readdirSync', 'metadata');
export const readFileSync = guarded(fs, 'readFileSync', 'content');
export const readlinkSync = guarded(fs, 'readlinkSync', 'entry');
export const realpathSync = guarded(fs.realpathSync, 'native', 'metadata');
export const statSync = guarded(fs, 'statSync', 'metadata');
export const lstat = guarded(fs.promises, 'lstat', 'entry');
export const open = guarded(fs.promises, 'open', 'content');
export const readdir = guarded(fs.promises, 'readdir', 'metadata');
export const readFile = guarded(fs.promises, 'readFile', 'content');
export const stat = guarded(fs.promises, 'stat', 'metadata');

/** Reads at most `length` bytes from the start of a file. */
export function readStartSync(file: string, length: number): Uint8Array {
  const handle = fs.openSync(allowedPath(file, 'content'), 'r');
  try {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, fs.readSync(handle, bytes));
  } finally {
    fs.closeSync(handle);
  }
}

export function existsSync(file: string): boolean {
  return tryOr(() => fs.existsSync(allowedPath(file, 'metadata')), false);
}
