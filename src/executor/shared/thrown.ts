/**
 * Formats a thrown value: briefly for a module's error, and in full for its log. These functions
 * never throw. Their `folder` is the directory of the user's code, which is stripped from file names.
 */
import { tryOr } from '../../errors.ts';
import { errorReport, valueReport } from './error-report.ts';
import { isError } from './error-value.ts';
import { ERROR_MESSAGE_BYTES_MAX } from './limits.ts';
import { clipText } from './tail.ts';

const STACK_LINES_MAX = 4;
const CAUSES_MAX = 4;
/** This leaves room for a prefix, such as "uncaught error". */
const SUMMARY_BYTES_MAX = ERROR_MESSAGE_BYTES_MAX - 64;
const FRAMES_BYTES_MAX = SUMMARY_BYTES_MAX / 2;
const UNPRINTABLE = 'threw a value that cannot be converted to text';
/** Stack frames in this directory are Skein's own: the executor's sources, or the flat `dist`. */
const OWN_FOLDER = new URL(import.meta.url.endsWith('.ts') ? '..' : '.', import.meta.url).href;
/** The runtime of tasks is part of the user's bundle, under this name. */
const TASK_RUNTIME_FRAME = /[ (/\\]skein:tasks:\d+:\d+/;
const NODE_FRAME = /[ (]node:/;
const FRAME = /^\s+(at|->) /;

/** Returns the error, its causes and a few stack frames, which include the user's own line. */
export function thrownMessage(thrown: unknown, folder = ''): string {
  return tryOr(() => {
    if (!isError(thrown)) return clipText(`threw ${reasonOf(thrown)}`, SUMMARY_BYTES_MAX);
    const chain = withCauses(thrown);
    const frames = shownFrames(chain, folder);
    const reasons = chain.map((error, at) =>
      withoutFolder(`${at === 0 ? '' : '  caused by '}${reasonOf(error)}`, folder),
    );
    return [...fitted(reasons, SUMMARY_BYTES_MAX - bytesOf(frames)), ...frames].join('\n');
  }, UNPRINTABLE);
}

/** Returns the error with its causes and short scalar fields. */
export function thrownReport(thrown: unknown, folder = ''): string {
  return tryOr(() => userStack(errorReport(thrown), folder), UNPRINTABLE);
}

/** Removes Skein's own frames and directory from the stack traces in a text. */
export function userStack(text: string, folder: string): string {
  return withoutFolder(text.replaceAll(/(?:\n +at .*[\d)])+/g, withoutOwnFrames), folder);
}

/** Also drops the frames of Node.js through which Skein has called the function. */
function withoutOwnFrames(trace: string): string {
  if (!hasOwnFrame(trace)) return trace;
  const lines = trace.split('\n').filter((line) => !hasOwnFrame(line));
  return lines.slice(0, lines.findLastIndex((line) => !NODE_FRAME.test(line)) + 1).join('\n');
}

function hasOwnFrame(text: string): boolean {
  return text.includes(OWN_FOLDER) || TASK_RUNTIME_FRAME.test(text);
}

function withoutFolder(text: string, folder: string): string {
  if (folder === '') return text;
  return text.replaceAll(`file://${folder}/`, '').replaceAll(`${folder}/`, '');
}

/** Returns the error and its nearest causes. The members of an AggregateError count as causes. */
function withCauses(thrown: Error): unknown[] {
  const chain = new Set<unknown>([thrown]);
  for (const error of chain) {
    if (!isError(error)) continue;
    const members: unknown[] = error instanceof AggregateError ? error.errors : [];
    for (const cause of [error.cause].concat(members))
      if (cause !== undefined && chain.size <= CAUSES_MAX) chain.add(cause);
  }
  return [...chain];
}

function reasonOf(error: unknown): string {
  if (!isError(error)) return valueReport(error);
  const reason = error.message || (error as NodeJS.ErrnoException).code;
  return reason === undefined ? error.name : `${error.name}: ${reason}`;
}

/** Returns the first frames that fit. The user's own line displaces the others if necessary. */
function shownFrames(chain: readonly unknown[], folder: string): string[] {
  const stacks = chain.map((error) => framesOf(error).map((frame) => withoutFolder(frame, folder)));
  const own = stacks.flat().find((frame) => /:\d+\)?$/.test(frame) && !isInPackage(frame));
  for (let count = STACK_LINES_MAX; count > 0; count--) {
    const frames = stacks[0]!.slice(0, count);
    if (own !== undefined && !frames.includes(own)) frames.splice(count - 1, 1, own);
    if (bytesOf(frames) <= FRAMES_BYTES_MAX) return frames;
  }
  return own === undefined ? [] : [clipText(own, FRAMES_BYTES_MAX)];
}

function isInPackage(frame: string): boolean {
  return /\bnode_modules[\\/]/.test(frame);
}

/** Returns the frames that belong neither to Node.js nor to Skein. */
function framesOf(error: unknown): string[] {
  const lines = isError(error) && typeof error.stack === 'string' ? error.stack.split('\n') : [];
  return lines.filter((line) => FRAME.test(line) && !NODE_FRAME.test(line) && !hasOwnFrame(line));
}

/** Shortens the longest lines until all fit, so that a long message does not displace its cause. */
function fitted(lines: readonly string[], bytesMax: number): string[] {
  const sizes = lines.map((line) => bytesOf([line])).sort((a, b) => a - b);
  let bytesLeft = bytesMax;
  for (const [at, size] of sizes.entries()) {
    const share = Math.floor(bytesLeft / (sizes.length - at));
    if (size > share) return lines.map((line) => clipText(line, share - 1));
    bytesLeft -= size;
  }
  return lines.map((line) => line.toWellFormed());
}

/** Counts a line break for each line. */
function bytesOf(lines: readonly string[]): number {
  return lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0);
}
