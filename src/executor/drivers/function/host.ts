/**
 * The entry point of a pooled process (`node host.js BUNDLE`). It runs one bundle's functions, one
 * at a time, as the supervisor requests on descriptor 3. It exits when the supervisor does.
 */
import { AsyncResource } from 'node:async_hooks';
import { constants, copyFileSync, lstatSync, mkdirSync, readdirSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { basename, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { StringDecoder } from 'node:string_decoder';
import { setImmediate } from 'node:timers';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';
import { SkeinError, tryOr } from '../../../errors.ts';
import type { ErrorCode } from '../../../errors.ts';
import type { ModuleContext } from '../../../ports/module-function.ts';
import {
  ERROR_MESSAGE_BYTES_MAX,
  LINE_LENGTH_MAX,
  LINGER_MS,
  PROGRESS_READ_MS,
  UNAWAITED_FILES_MS,
} from '../../shared/limits.ts';
import { LineReader, lineText } from '../../shared/lines.ts';
import type { Line } from '../../shared/lines.ts';
import { clipText } from '../../shared/tail.ts';
import { ITEM_PATH_VARIABLE } from '../../shared/messages.ts';
import type { EndHead } from '../../shared/messages.ts';
import { progressOf } from '../../workdir/progress-file.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import { encodeError, ERROR_OUTPUT, REPORTS_ERROR } from '../../shared/error-value.ts';
import { jsonLosses } from '../../shared/json-losses.ts';
import { thrownMessage, thrownReport, userStack } from '../../shared/thrown.ts';
import { jsonOfReturn } from '../../shared/values.ts';
import type { CallHead, CallPlace, StreamHead, WrittenHead } from './messages.ts';
import type { Json } from '../../../records/json.ts';
import { copierOf, defineNeeds } from './copied-needs.ts';
import { linkPackages, packageAdvice } from './npm/in-host.ts';
import { OwnFiles } from './own-files.ts';
import { ReceivedCalls } from './streams/received-calls.ts';
import { callOrigins, failsCall, unhandledWarning } from './unhandled.ts';
import type { CallOrigin, UnhandledKind } from './unhandled.ts';
import { contextReads, watchContext, watchParams } from './watched-context.ts';
import { WatchedEnvironment } from './watched-environment.ts';
import { TASK_HOST, type ChildJobReply, type TaskHost } from '../../../ports/task-host.ts';
import { POSTPONED_OUTPUT } from '../../../core/cell/spec/task-modules.ts';

/** The output of a running function is flushed at this interval, so that it survives a crash. */
const FLUSH_MS = 50;
/**
 * Output is also flushed at this size, so that a loop that prints without yielding cannot exhaust
 * memory.
 */
const FLUSH_BYTES = 48 * 1024;
/** The delay before retrying a write while the socket to the supervisor is full. */
const WRITE_AGAIN_MS = 1;
const READ_BYTES = 64 * 1024;
/** With the default of 10, an error deep in a package lacks the user's own line. */
const STACK_FRAMES_MAX = 100;
/** The number of unhandled errors that one call reports. */
const UNHANDLED_MAX = 10;
/** A shorter call cannot have run a child process. */
const CHILD_PROCESS_MS_MIN = 1;

Error.stackTraceLimit = STACK_FRAMES_MAX;

interface Call {
  readonly id: number;
  readonly context: Context;
  readonly startedAt: number;
  readonly origin: CallOrigin;
  readonly warnings: string[];
  /** See `REPORTS_ERROR`. */
  reportsError: boolean;
  hasChildExited?: true;
  /** See `Outcome.isFinal`. */
  isFinal?: true;
  /** Set if a task has thrown `RetryLater`. */
  postponedMs?: number;
}

type Plain = Omit<ModuleContext, 'signal' | 'log' | 'progress'>;

const NO_PLACE: Pick<CallPlace, 'workDir' | 'inputs' | 'checkpointDir'> = {
  workDir: '',
  inputs: {},
  checkpointDir: '',
};

const home = process.cwd();
/** The current directory of calls that have no files. */
const ownFolder = join(home, 'work');

/** The context that a function receives. Its AbortController is created on first use. */
class Context {
  #controller: AbortController | undefined;
  #aborted: SkeinError | undefined;
  #log: (text: string) => void;

  constructor(plain: Plain, log: (text: string) => void) {
    Object.assign(this, plain);
    this.#log = log;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#aborted !== undefined) this.#controller.abort(this.#aborted);
    return this.#controller.signal;
  }

  /** Reports progress at most once per PROGRESS_READ_MS. Only the latest value is sent. */
  readonly progress = (fraction: number, message = ''): void => {
    // Truncate the message here, because the supervisor kills a process that sends an oversized
    // line.
    progressText = lineText(
      'progress',
      current?.id ?? 0,
      JSON.stringify(progressOf(fraction, message)),
      '{}',
    );
    progressTimer ??= setTimeout(
      sendProgress,
      Math.max(0, PROGRESS_READ_MS - (performance.now() - progressAt)),
    ).unref();
  };

  readonly log = (...parts: unknown[]): void => this.#log(`${format(...parts)}\n`);

  get [TASK_HOST](): TaskHost {
    return taskHost;
  }

  abort(reason: SkeinError): void {
    this.#aborted = reason;
    this.#controller?.abort(reason);
  }
}

/** The requests that the node has not answered yet, by their heads. */
const awaitedReplies = new Map<string, (reply: ChildJobReply) => void>();
let requestCount = 0;

const taskHost: TaskHost = {
  markFinal() {
    if (current !== undefined) current.isFinal = true;
  },
  postpone(delayMs) {
    if (current !== undefined) current.postponedMs = delayMs;
  },
  startJob: (job) =>
    new Promise((resolve) => {
      const head = String(++requestCount);
      awaitedReplies.set(head, resolve);
      send(lineText('request', current?.id ?? 0, head, JSON.stringify(job)));
    }),
};

const channelFd = 3;
let output: Buffer[] = [];
let outputBytes = 0;
const sleeper = new Int32Array(new SharedArrayBuffer(4));
let current: Call | undefined;
let ahead: ReceivedCalls | undefined;
/** Whether `serve` is working through the calls. */
let isServing = false;
/** The latest head. The calls of a stream mostly have the same. */
let latest: { readonly text: string; readonly head: CallHead } | undefined;
/** Whether an uncaught exception or a lost working directory has left the state of this process in doubt. */
let isSpent = false;
/** Whether user code has received a stop signal, or could unnoticed. Later calls may remember it. */
let hasHandledStop = false;
/** The unhandled errors between two calls, which the next call reports. */
const unreported: { readonly warning: string; readonly report: string }[] = [];
let flushTimer: NodeJS.Timeout | undefined;
/** Copies the latest `sharedNeeds`. */
let copyNeeds: (() => Json) | undefined;
let progressText = '';
let progressAt = -Infinity;
let progressTimer: NodeJS.Timeout | undefined;
let exports: Record<string, unknown> | undefined;
/**
 * If file I/O continues this long after a function has returned, `filesAreWritten` checks whether
 * that I/O is still changing the working directory.
 */
let patienceMs = UNAWAITED_FILES_MS;

/** The bundle's directory. Stack traces name the source files as if they were in it. */
const codeFolder = join(home, 'code');
let loadError: unknown;
let ownFiles: OwnFiles | undefined;
let byImports: readonly string[] = [];
let loading: Promise<string> | undefined;
let environment: WatchedEnvironment | undefined;
/** The working directory and the umask after loading. Each call starts with them. */
let loadedState: { readonly directory: string; readonly umask: number } | undefined;

/** Loads the bundle for the first call. Returns why that has failed, or ''. */
async function loadFor(
  id: number,
  { processVariables }: CallHead,
  { env }: Plain,
): Promise<string> {
  for (const name of processVariables?.names ?? []) process.env[name] = env[name];
  const perCall = processVariables?.perCall;
  if (perCall !== undefined)
    environment = new WatchedEnvironment(Object.keys(perCall), (digests) => {
      ahead?.halt();
      send(lineText('loaded', id, '{}', JSON.stringify(digests)));
    });
  try {
    await load(process.argv[2] ?? '', process.argv[3]);
    return '';
  } catch (error) {
    loadError = error;
    return thrownMessage(error, codeFolder) + packageAdvice(error, codeFolder, true);
  } finally {
    if (environment !== undefined) {
      // Node.js announces a worker thread only after the pending promise callbacks have run.
      await turn();
      environment.loaded();
    }
  }
}

/** Imports a private copy of the bundle, so that no other process sees files beside it. */
async function load(bundle: string, packages: string | undefined): Promise<void> {
  const copy = join(codeFolder, basename(bundle));
  for (const folder of [codeFolder, ownFolder]) mkdirSync(folder);
  copyFileSync(bundle, copy, constants.COPYFILE_FICLONE);
  if (packages !== undefined) linkPackages(packages, home);
  process.chdir(ownFolder);
  const files = new OwnFiles(home);
  const loaded = (await import(pathToFileURL(copy).href)) as Record<string, unknown>;
  byImports = files.changes();
  ownFiles = files;
  exports = loaded;
  loadedState = { directory: tryOr(() => process.cwd(), ownFolder), umask: process.umask() };
}

/** Undoes a call's changes to the working directory and the umask. */
function restoreLoadedState(): void {
  if (loadedState === undefined) return;
  process.umask(loadedState.umask);
  try {
    process.chdir(loadedState.directory);
  } catch {
    isSpent = true;
  }
}

/** Returns the message that reports a call's changes in this process's directory, or ''. */
function writtenLine(id: number): string {
  const byCall = ownFiles?.changes() ?? [];
  if (ownFiles === undefined || byCall.length > 0) isSpent = true;
  if (byCall.length + byImports.length === 0) return '';
  const head: WrittenHead = { entryDirectory: 'code', byImports, byCall };
  return lineText('written', id, JSON.stringify(head), '{}');
}

/**
 * Writes to the supervisor synchronously, so that output does not depend on the event loop and a
 * slow disk throttles the function.
 */
function send(text: string): void {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(channelFd, bytes, at);
    } catch (error) {
      // The supervisor is gone, so there is nothing left to report to.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') process.exit(0);
      Atomics.wait(sleeper, 0, 0, WRITE_AGAIN_MS);
    }
  }
}

function capture(chunk: string | Uint8Array, encoding?: BufferEncoding): void {
  if (current === undefined) return;
  const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : Buffer.from(chunk);
  output.push(bytes);
  outputBytes += bytes.length;
  if (outputBytes >= FLUSH_BYTES) flushOutput();
  else flushTimer ??= setTimeout(flushOutput, FLUSH_MS).unref();
}

/**
 * Sends the latest progress. The supervisor drops it if that execution has ended in the meantime.
 */
function sendProgress(): void {
  progressTimer = undefined;
  progressAt = performance.now();
  send(progressText);
}

function flushOutput(): void {
  send(takeOutput());
}

/** Empties the output buffer and returns its content as `output` messages. */
function takeOutput(): string {
  if (flushTimer !== undefined) clearTimeout(flushTimer);
  flushTimer = undefined;
  if (output.length === 0) return '';
  const bytes = output.length === 1 ? output[0]! : Buffer.concat(output);
  output = [];
  outputBytes = 0;
  const id = current?.id ?? 0;
  let lines = '';
  for (let at = 0; at < bytes.length; at += FLUSH_BYTES)
    lines += lineText(
      'output',
      id,
      '{}',
      JSON.stringify(bytes.toString('base64', at, at + FLUSH_BYTES)),
    );
  return lines;
}

function end(
  code: ErrorCode | '',
  message: string,
  values = '{}',
  kind: 'end' | 'fatal' = 'end',
): void {
  if (current === undefined) return;
  if (kind === 'end') restoreLoadedState();
  const head: EndHead = {
    code,
    message,
    exitCode: null,
    durationMs: performance.now() - current.startedAt,
    ...contextReads(),
    ...(current.isFinal && code !== '' && kind === 'end' && { isFinal: true }),
    ...(current.postponedMs !== undefined && { isPostponed: true }),
    ...(current.warnings.length > 0 && {
      warning: clipText(current.warnings.join('; '), ERROR_MESSAGE_BYTES_MAX),
    }),
  };
  send(
    takeOutput() +
      writtenLine(current.id) +
      (isSpent ? lineText('spent', current.id, '{}', '{}') : '') +
      (hasHandledStop ? lineText('interruptible', current.id, '{}', '{}') : '') +
      (hasHadChildren(current) ? lineText('children', current.id, '{}', '{}') : '') +
      lineText(kind, current.id, JSON.stringify(head), values),
  );
  current = undefined;
  if (code !== '' || isSpent) ahead?.halt();
}

/** Ends the current call with an error that it has thrown, or with `fatal`, has not caught. */
function fail(error: unknown, kind: 'end' | 'fatal'): void {
  if (kind === 'end' && current?.postponedMs !== undefined) {
    const delay = JSON.stringify({ [POSTPONED_OUTPUT]: current.postponedMs });
    return end('MODULE_THREW', thrownMessage(error, codeFolder), delay);
  }
  capture(`${thrownReport(error, codeFolder)}\n`);
  const prefix = kind === 'fatal' ? 'uncaught error: ' : '';
  const values = current?.reportsError
    ? { [ERROR_OUTPUT]: encodeError(error, (stack) => userStack(stack, codeFolder)) }
    : {};
  const message = prefix + thrownMessage(error, codeFolder) + packageAdvice(error, codeFolder);
  end('MODULE_THREW', message, JSON.stringify(values), kind);
}

/**
 * Adds a warning to a call's result, and prints its long form. The short one may end in part of a
 * secret, which would not be masked in a log.
 */
function warn(call: Call, warning: string, report: string): void {
  call.warnings.push(warning);
  capture(`${sentence('warning', { warning: report })}\n`);
}

async function execute(id: number, head: CallHead, plain: Plain): Promise<void> {
  const { workDir, inputs, checkpointDir } = head.place ?? NO_PLACE;
  const { [ITEM_PATH_VARIABLE]: itemPath, ...named } = inputs;
  const context = new Context(
    Object.assign(plain, { workDir, inputs: named, checkpointDir }),
    capture,
  );
  if (itemPath !== undefined) Object.assign(context, { item: itemPath });
  if (head.needsKey !== undefined) defineNeeds(context, copyNeeds!);
  if (head.cached !== undefined || plain.itemIndex !== undefined) watchContext(context);
  if (head.cached !== undefined) watchParams(plain.params, head.cached);
  const origin: CallOrigin = { module: plain.module, runId: plain.runId, phase: 'running' };
  const startedAt = performance.now();
  const call: Call = { id, context, startedAt, origin, warnings: [], reportsError: false };
  current = call;
  for (const { warning, report } of unreported.splice(0)) warn(call, warning, report);
  if (exports === undefined) {
    const problem = await (loading ??= loadFor(id, head, plain));
    if (problem !== '') {
      capture(`${thrownReport(loadError, codeFolder)}\n`);
      end('MODULE_SPAWN', `${head.sourceName} could not be loaded: ${problem}`);
      return;
    }
  }
  const target = exports?.[head.export];
  if (typeof target !== 'function') {
    const names = Object.keys(exports ?? {}).filter(
      (name) => typeof exports?.[name] === 'function',
    );
    end(
      'MODULE_SPAWN',
      `${head.sourceName} exports no function "${head.export}"; it exports ${names.length === 0 ? 'none' : names.join(', ')}`,
    );
    return;
  }
  call.reportsError = Reflect.get(target, REPORTS_ERROR) === true;
  const restore = applyEnv({ ...plain.env, ...inputs });
  try {
    if (workDir !== '') process.chdir(workDir);
    const returned: unknown = await callOrigins.run(origin, () => target(context));
    origin.phase = 'writing';
    if (workDir !== '') await filesAreWritten(workDir);
    origin.phase = 'returned';
    const result = jsonOfReturn(returned);
    const losses = result.ok ? jsonLosses(returned) : '';
    // Node.js reports an unhandled rejection only after the pending promise callbacks have run.
    await turn();
    // The SIGCHLD of a synchronous child process may take another turn to be delivered.
    if (performance.now() - startedAt >= CHILD_PROCESS_MS_MIN) await turn();
    if (current?.id !== id) return;
    if (result.ok && losses === '') return end('', '', result.values);
    // Another attempt would repeat the work, and return the same kind of value.
    call.isFinal = true;
    end('MODULE_OUTPUT', `invalid return value: ${result.ok ? losses : result.message}`);
  } catch (error) {
    origin.phase = 'returned';
    await turn();
    if (current?.id === id) fail(error, 'end');
  } finally {
    restore();
  }
}

/** Waits for one turn of the event loop, without the option handling of `node:timers/promises`. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function hasHadChildren({ hasChildExited }: Call): boolean {
  if (hasChildExited) return true;
  // The output of a killed child can end before its exit is reported.
  return process.getActiveResourcesInfo().includes('ProcessWrap');
}

/** Waits for file I/O that the function did not await, since it may still be writing an output. */
async function filesAreWritten(workDir: string): Promise<void> {
  const isBusy = (): boolean =>
    process.getActiveResourcesInfo().some((resource) => resource.startsWith('FSReq'));
  await turn();
  if (!isBusy()) return;
  let [lookedAt, changedAt] = [performance.now(), Date.now()];
  // A writer can be idle briefly, for example while it compresses its next chunk, so wait for a
  // quiet period. The period is counted in event loop turns, because on a busy node time passes
  // without this process running.
  for (let quiet = 0; quiet < LINGER_MS; quiet++) {
    await pause(1);
    if (!isBusy()) continue;
    quiet = 0;
    if (performance.now() - lookedAt < patienceMs) continue;
    // If nothing in the working directory has changed, the I/O is unrelated, perhaps a poller left
    // by another function, and may never end.
    const newest = lastChangeIn(workDir);
    if (newest <= changedAt) return void (patienceMs = LINGER_MS);
    [lookedAt, changedAt] = [performance.now(), newest];
  }
}

/**
 * Returns the latest modification time in a directory, or 0 if the directory cannot be read. The
 * read error is reported later, when the outputs are collected.
 */
function lastChangeIn(folder: string): number {
  try {
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    return files.reduce(
      (newest, file) =>
        Math.max(newest, lstatSync(join(folder, file), { throwIfNoEntry: false })?.mtimeMs ?? 0),
      0,
    );
  } catch {
    return 0;
  }
}

/**
 * Sets the module's environment variables, so that child processes inherit them, and returns a
 * function that restores the old values. This is safe because only one execution runs at a time.
 */
function applyEnv(env: Readonly<Record<string, string>>): () => void {
  const names = Object.keys(env);
  if (names.length === 0) return () => {};
  const unwatched = environment?.unwatched() ?? process.env;
  const before = names.map((name) => unwatched[name]);
  Object.assign(process.env, env);
  return () =>
    names.forEach((name, index) => {
      const value = before[index];
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    });
}

function executeLine({ id, head, body }: Line): Promise<void> {
  const plain = JSON.parse(body) as Plain & { sharedNeeds?: Json };
  if (plain.sharedNeeds !== undefined) {
    copyNeeds = copierOf(plain.sharedNeeds);
    delete plain.sharedNeeds;
  }
  if (latest?.text !== head) latest = { text: head, head: JSON.parse(head) as CallHead };
  return execute(id, latest.head, plain);
}

/** Runs a call, and then those that were sent ahead. */
async function serve(first: Line | undefined): Promise<void> {
  isServing = true;
  // A scope of its own keeps a call's `AsyncLocalStorage.enterWith` from reaching the next one.
  for (let line = first; line !== undefined; line = ahead?.take())
    await new AsyncResource('SkeinCall').runInAsyncScope(executeLine, undefined, line);
  isServing = false;
}

function onLine(line: Line): void {
  if (line.kind === 'call') {
    ahead?.resume();
    void serve(line);
  } else if (line.kind === 'ahead') {
    ahead?.add(line);
    if (!isServing) void serve(ahead?.take());
  } else if (line.kind === 'stream') {
    ahead = tryOr(() => new ReceivedCalls(JSON.parse(line.head) as StreamHead), undefined);
    // Another program has deleted the pipes. The supervisor takes back the calls that do not begin.
    if (ahead === undefined) isSpent = true;
  } else if (line.kind === 'reply') {
    awaitedReplies.get(line.head)?.(JSON.parse(line.body) as ChildJobReply);
    awaitedReplies.delete(line.head);
  } else if (line.kind === 'abort' && current?.id === line.id) {
    const { code, message } = JSON.parse(line.head) as { code: ErrorCode; message: string };
    current.context.abort(new SkeinError(code, message));
  } else if (line.kind === 'shutdown') {
    shutDown();
  }
}

/** Exits, or lets the hooks of user code do so. The supervisor kills a process that takes too long. */
function shutDown(): void {
  // A hook often ends by raising the signal again, which must then end the process.
  process.off('SIGTERM', stopListeners.get('SIGTERM')!);
  if (process.listenerCount('SIGTERM') + process.listenerCount('beforeExit') === 0) process.exit(0);
  channel.unref();
  // A real signal could arrive after the event loop has run empty.
  process.emit('SIGTERM', 'SIGTERM');
}

/**
 * Fails the current call, or warns. The result of an earlier call can no longer change, so the
 * warning about it goes to the node's log, and to the current or next call.
 */
function onUnhandled(error: unknown, kind: UnhandledKind): void {
  if (current !== undefined && failsCall(kind, current.origin)) return fail(error, 'fatal');
  if (kind === 'exception') isSpent = true;
  if ((current?.warnings ?? unreported).length >= UNHANDLED_MAX) return;
  const summary = thrownMessage(error, codeFolder).replaceAll(/\n\s*/g, ' ');
  const warning = unhandledWarning(summary, current?.origin);
  const report = unhandledWarning(thrownReport(error, codeFolder), current?.origin);
  if (current === undefined) unreported.push({ warning, report });
  else warn(current, warning, report);
  const isOwn = current !== undefined && callOrigins.getStore() === current.origin;
  if (!isOwn) send(lineText('unhandled', 0, '{}', JSON.stringify(warning)));
}

for (const stream of [process.stdout, process.stderr]) {
  stream.write = (chunk: string | Uint8Array, encoding?: unknown, done?: unknown): boolean => {
    capture(chunk, typeof encoding === 'string' ? (encoding as BufferEncoding) : undefined);
    const callback = typeof encoding === 'function' ? encoding : done;
    if (typeof callback === 'function') process.nextTick(callback);
    return true;
  };
}
process.on('uncaughtException', (error) => onUnhandled(error, 'exception'));
process.on('unhandledRejection', (error) => onUnhandled(error, 'rejection'));
process.on('exit', flushOutput);
const stopListeners = new Map<string, () => void>();
// A service manager may send a stop signal to all of the node's processes. Ignore it here, so that
// running functions get their grace period.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']) {
  const ignore = (): void => void (hasHandledStop ||= process.listenerCount(signal) > 1);
  process.on(signal, ignore);
  stopListeners.set(signal, ignore);
  process.on('removeListener', (_, listener) => void (hasHandledStop ||= listener === ignore));
}
process.on('SIGCHLD', () => {
  if (current !== undefined) current.hasChildExited = true;
});
const reader = new LineReader(LINE_LENGTH_MAX, onLine, () => process.exit(1));
const decoder = new StringDecoder('utf8');
const readBuffer = Buffer.allocUnsafe(READ_BYTES);
// Unlike the `data` event, `onread` allocates no buffer for each call, and bypasses the stream.
const channel = new Socket({
  fd: channelFd,
  onread: {
    buffer: readBuffer,
    callback(length) {
      reader.push(decoder.write(readBuffer.subarray(0, length)));
      return true;
    },
  },
});
channel.on('close', () => process.exit(0));
channel.on('error', () => process.exit(0));
