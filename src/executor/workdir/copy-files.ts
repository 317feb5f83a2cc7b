/**
 * Copies source files, which are typically numerous and small. Small files are copied
 * synchronously, on worker threads if there are many. Large files, symlinks and directories are
 * handled by `Placer`, as inputs are.
 */
import path from 'node:path';
import { availableParallelism } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../programs.ts';
import type { PlacedFile } from '../shared/messages.ts';
import { copySmall, FILES_PER_TURN } from './copy-small.ts';
import { makeDirectories, placeOf, Placer } from './place-files.ts';

/**
 * Up to this many files are copied on the main thread, in batches. With more files, starting worker
 * threads pays off.
 */
const ALONE_MAX = 2000;
/** The number of files per message to a thread. An abort takes effect between messages. */
const FILES_PER_MESSAGE = 500;
const THREADS_MAX = 4;

/**
 * Creates the files under `work`. Throws file-system errors, SkeinError INPUT_MISSING, and the
 * abort reason of `over`.
 */
export async function copyFiles(
  work: string,
  files: readonly PlacedFile[],
  over: AbortSignal,
): Promise<void> {
  const isCopied = ({ source, link }: PlacedFile): boolean => source !== '' && link === undefined;
  const copied = files.filter(isCopied);
  await makeDirectories(copied.map((file) => path.dirname(placeOf(work, file.path))));
  over.throwIfAborted();
  const left =
    copied.length <= ALONE_MAX
      ? await copyHere(work, copied, over)
      : await copyAll(work, copied, over);
  const rest = files.filter((file) => !isCopied(file));
  await new Placer(false).place(work, [...left, ...rest], over);
}

/** Copies small files on the main thread, and returns the files that it did not copy. */
async function copyHere(
  work: string,
  files: readonly PlacedFile[],
  over: AbortSignal,
): Promise<PlacedFile[]> {
  const left: PlacedFile[] = [];
  for (let at = 0; at < files.length; at += FILES_PER_TURN) {
    if (at > 0) await setImmediate();
    over.throwIfAborted();
    left.push(...copySmall(work, files.slice(at, at + FILES_PER_TURN)));
  }
  return left;
}

/** Copies small files on worker threads, and returns the files that were not copied. */
async function copyAll(
  work: string,
  files: readonly PlacedFile[],
  over: AbortSignal,
): Promise<PlacedFile[]> {
  const parts: PlacedFile[][] = [];
  for (let at = 0; at < files.length; at += FILES_PER_MESSAGE)
    parts.push(files.slice(at, at + FILES_PER_MESSAGE));
  const threads = Math.min(THREADS_MAX, availableParallelism(), parts.length);
  const left = await Promise.all(
    Array.from({ length: threads }, () => copyParts(work, parts, over)),
  );
  return left.flat();
}

/** Starts one thread, which takes batches from `parts` until none is left. */
async function copyParts(
  work: string,
  parts: PlacedFile[][],
  over: AbortSignal,
): Promise<PlacedFile[]> {
  const thread = new Worker(programPath('copy-thread'), { workerData: work });
  const left: PlacedFile[] = [];
  try {
    for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
      over.throwIfAborted();
      left.push(...(await answerOf(thread, part)));
    }
    return left;
  } finally {
    await thread.terminate();
  }
}

function answerOf(thread: Worker, part: readonly PlacedFile[]): Promise<readonly PlacedFile[]> {
  return new Promise((resolve, reject) => {
    const ended = (error: Error): void => reject(error);
    thread.once('error', ended).once('message', (left: readonly PlacedFile[]) => {
      thread.off('error', ended);
      resolve(left);
    });
    thread.postMessage(part, []);
  });
}
