/** Creates and removes the private directory of one execution, and runs the execution's hooks in it. */
import { join } from 'node:path';
import { assert } from '../../core/lib/assert.ts';
import type { Hook, HookTools, Variables } from '../hooks/hook.ts';
import { hookFactories } from '../hooks/registry.ts';
import type { OutputLog } from '../process/output-log.ts';
import { asModuleSees } from '../shared/fixed-path.ts';
import { hasFixedPath, type EndHead, type JobHead, type StagedFile } from '../shared/messages.ts';
import type { DirectoryPool } from '../workdir/directory-pool.ts';
import {
  executionDirectoryPath,
  makeBareDirectory,
  makeExecutionDirectory,
  removeBareDirectory,
  removeExecutionDirectory,
  summaryPath,
  type ExecutionDirectory,
} from '../workdir/working-directory.ts';
import { FullDiskCheck } from './full-disk-check.ts';
import { isResumable } from '../shared/node-condition.ts';
import { handOverExecution } from '../workdir/isolation/hand-over.ts';
import { isIsolated } from '../workdir/isolation/module-user.ts';

/** All executions share this abort reason, because capturing a stack trace is expensive. */
const ENDED = new DOMException('the execution has ended', 'AbortError');

/** The codes of executions that were stopped without having failed. */
const STOPPED_CODES: ReadonlySet<string> = new Set(['MODULE_CANCELLED', 'MODULE_FENCED']);

export class JobFiles {
  readonly #id: number;
  readonly #tools: HookTools;
  readonly #keepAs: string | undefined;
  readonly #isProgram: boolean;
  readonly #hasFixedPath: boolean;
  readonly #hooks: Hook[] = [];
  readonly #fullDisk: FullDiskCheck;
  #folder: ExecutionDirectory | undefined;
  #preparing: AbortController | undefined;
  /** Whether a hook is running. The directory is not removed until it returns. */
  #busy = false;
  #ended = false;
  #succeeded = false;
  #isBare = false;
  #barePool: DirectoryPool | undefined;
  /** The path that was claimed from `HookTools.stablePaths`, if any. */
  #stablePath: string | undefined;

  constructor(id: number, head: JobHead, tools: HookTools, factories = hookFactories) {
    this.#id = id;
    this.#tools = tools;
    this.#keepAs = head.keepAs;
    this.#fullDisk = new FullDiskCheck(id, head, tools);
    this.#isProgram = head.program !== undefined;
    this.#hasFixedPath = hasFixedPath(head);
    for (const create of factories) {
      const hook = create(head, id, tools);
      if (hook !== undefined) this.#hooks.push(hook);
    }
  }

  get hasHooks(): boolean {
    return this.#hooks.length > 0;
  }

  /** Whether a hook has work to do before the start. */
  get hasBeforeStart(): boolean {
    return this.#hooks.some((hook) => 'beforeStart' in hook || 'afterHandOver' in hook);
  }

  /** Whether the directory cannot be used until `beforeStart` has resolved. */
  get needsPreparing(): boolean {
    return this.hasBeforeStart || isIsolated();
  }

  /** Whether `afterSuccess` and `afterFailure` have work to do. */
  get hasAfterExit(): boolean {
    return this.#hooks.some((hook) => hook.afterExit !== undefined);
  }

  get hasMountedCaches(): boolean {
    return (this.#folder?.mountedCaches?.length ?? 0) > 0;
  }

  /** Path of the SKEIN_OUTPUT file. */
  get output(): string {
    return this.#made.output;
  }

  /** Path of the SKEIN_SUMMARY file. */
  get summary(): string {
    return summaryPath(this.#made.path);
  }

  /** Path of the working directory. */
  get work(): string {
    return this.#made.work;
  }

  /** The module's path of the file that holds a command with a `#!` line. */
  get script(): string {
    return asModuleSees(join(this.#made.path, 'script'), this.#made.fixedRoot);
  }

  get #made(): ExecutionDirectory {
    assert(this.#folder !== undefined, 'the directory of an execution must be created before use');
    return this.#folder;
  }

  /**
   * Creates the directory. Call it before any hook runs. Throws file-system errors.
   * @param params The run's parameters as JSON text.
   */
  make(params: string): ExecutionDirectory {
    this.#fullDisk.begin();
    const preferred = this.#hooks.find((hook) => 'preferredPaths' in hook)?.preferredPaths?.();
    if (preferred !== undefined && !this.#hasFixedPath)
      this.#stablePath = this.#tools.stablePaths?.claim(preferred, this.#id);
    const made = makeExecutionDirectory(
      this.#stablePath ?? executionDirectoryPath(this.#tools.folder, this.#id),
      params,
      this.#isProgram,
    );
    this.#folder = this.#hasFixedPath ? { ...made, fixedRoot: made.path, mountedCaches: [] } : made;
    return this.#folder;
  }

  /**
   * Creates the directory of a function. Unlike a command, a function does not communicate through
   * files, so it gets only a working directory unless a hook prepares more.
   * @param pool Supplies that bare directory, and gets it back if it is abandoned.
   */
  makeForFunction(pool?: DirectoryPool): void {
    if (this.hasBeforeStart) return void this.make('{}');
    this.#fullDisk.begin();
    this.#folder = makeBareDirectory(executionDirectoryPath(this.#tools.folder, this.#id), pool);
    this.#isBare = true;
    this.#barePool = pool;
  }

  /** Returns the hooks' environment variables. Rejects if a hook throws or the execution ends first. */
  beforeStart(log?: Pick<OutputLog, 'append'>): Promise<Variables> {
    this.#preparing = new AbortController();
    const over = this.#preparing.signal;
    const print = (line: string): void => {
      if (!over.aborted) log?.append(Buffer.from(`skein: ${line}\n`));
    };
    return this.#during(async (folder) => {
      const variables = {};
      for (const hook of this.#hooks) {
        over.throwIfAborted();
        Object.assign(variables, await hook.beforeStart?.(folder, over, print));
      }
      await handOverExecution(folder.path);
      for (const hook of this.#hooks) {
        if (hook.afterHandOver === undefined) continue;
        over.throwIfAborted();
        Object.assign(variables, await hook.afterHandOver(folder));
      }
      return variables;
    });
  }

  /**
   * Lets each hook check an execution that exited successfully. Returns the first error, or
   * undefined if all checks pass.
   */
  verify(): ReturnType<NonNullable<Hook['verify']>> {
    for (const hook of this.#hooks) {
      const failure = hook.verify?.();
      if (failure !== undefined) return failure;
    }
    this.#succeeded = true;
    return undefined;
  }

  /** Whether `afterStop` has work to do for an execution that was stopped with this code. */
  hasAfterStop(code: string): boolean {
    const applies = isResumable(code) || code === 'MODULE_CANCELLED';
    return applies && this.#hooks.some((hook) => hook.afterStop !== undefined);
  }

  /** See `Hook.afterStop`. */
  afterStop(code: string, isOrderly: boolean, log: Pick<OutputLog, 'append'>): Promise<void> {
    const stop = code === 'MODULE_CANCELLED' ? 'cancelled' : isOrderly ? 'orderly' : 'abrupt';
    const print = (line: string): void => void log.append(Buffer.from(`skein: ${line}\n`));
    return this.#during(async () => {
      for (const hook of this.#hooks) await hook.afterStop?.(stop, print);
    });
  }

  /** Tells the node how much space an execution had used when it ran out of it. */
  async afterExhaustion(): Promise<void> {
    if (this.#folder !== undefined) await this.#fullDisk.reportFailure(this.#folder);
  }

  /**
   * Returns the output files of a successful execution. Rejects if a hook throws, or if they were
   * written on a full disk.
   */
  afterSuccess(): Promise<readonly StagedFile[]> {
    return this.#afterExit(true);
  }

  /** Returns the output files to keep from a failed execution. Ignores errors of hooks. */
  async afterFailure(): Promise<readonly StagedFile[]> {
    return this.#folder === undefined ? [] : this.#afterExit(false);
  }

  #afterExit(succeeded: boolean): Promise<readonly StagedFile[]> {
    return this.#during(async (folder) => {
      let taken: readonly StagedFile[] = [];
      this.#succeeded = false;
      const measured = this.#fullDisk.measure(folder);
      const full = measured && (await measured);
      // A dependency cache may be incomplete too.
      if (full !== undefined) this.hurry();
      for (const hook of this.#hooks) {
        try {
          taken = taken.concat((await hook.afterExit?.(folder, succeeded)) ?? []);
        } catch (error) {
          if (succeeded) throw error;
        }
      }
      if (full !== undefined && succeeded) await this.#fullDisk.distrust(full, taken);
      this.#succeeded = succeeded;
      return taken;
    });
  }

  /** Makes the hooks abandon optional work, such as packing caches. */
  hurry(): void {
    for (const hook of this.#hooks) hook.hurry?.();
  }

  /**
   * With `--keep-failed`, moves the working directory of a failed module out of the execution's
   * directory. A success deletes what an earlier attempt left. Call it before `end`.
   * @param code The execution's error code, or '' on success.
   */
  keepIfFailed(code: string): Pick<EndHead, 'keptDirectory'> {
    const [name, folder, { kept }] = [this.#keepAs, this.#folder, this.#tools];
    if (name === undefined || folder === undefined || kept === undefined || this.#busy) return {};
    try {
      if (code === '') kept.discard(name);
      if (!code.startsWith('MODULE_') || STOPPED_CODES.has(code)) return {};
      const keptDirectory = kept.keep(folder.work, name);
      return keptDirectory === undefined ? {} : { keptDirectory };
    } catch {
      // The module may have deleted its working directory. Its own error is the one to report.
      return {};
    }
  }

  /**
   * Closes the hooks and removes the directory.
   * @param isAbandoned Whether no process can refer to the directory any more, so that it may be reused.
   */
  end(isAbandoned = false): void {
    this.#ended = true;
    this.#fullDisk.end();
    this.#preparing?.abort(ENDED);
    for (const hook of this.#hooks) hook.close?.();
    // A program's files are all in its working directory, which is never reused with the rest.
    const isReusable = this.#isProgram ? this.#stablePath === undefined : !this.hasBeforeStart;
    if (!this.#busy) this.#remove(isAbandoned && isReusable && !isIsolated());
  }

  #remove(isAbandoned: boolean): void {
    if (this.#succeeded) for (const hook of this.#hooks) hook.recycle?.();
    if (isAbandoned && this.#barePool !== undefined) return this.#barePool.give(this.#made.path);
    if (this.#isBare) return removeBareDirectory(this.#made.path);
    const path =
      this.#stablePath === undefined
        ? this.#folder?.path
        : this.#tools.stablePaths?.release(this.#stablePath, this.#id);
    if (path !== undefined) removeExecutionDirectory(path, isAbandoned, this.#isProgram);
  }

  async #during<T>(work: (folder: ExecutionDirectory) => Promise<T>): Promise<T> {
    const folder = this.#made;
    this.#busy = true;
    try {
      return await work(folder);
    } catch (error) {
      this.#fullDisk.hookFailed(error);
      throw error;
    } finally {
      this.#busy = false;
      if (this.#ended) this.#remove(false);
    }
  }
}
