/**
 * Finds out whether an execution wrote its files while the disk was full. Its exit code and output
 * do not tell: HandBrakeCLI, x265 and sox ignore failed writes, and exit with 0.
 */
import { lstatSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { performance } from 'node:perf_hooks';
import { systemErrorName } from '../../core/lib/system-error.ts';
import { SkeinError, tryOr } from '../../errors.ts';
import { DOUBTFUL_FILES } from '../../ports/disk.ts';
import type { FullDiskReport } from '../../ports/executor.ts';
import type { HookTools } from '../hooks/hook.ts';
import { itemFilesOf } from '../hooks/program.ts';
import type { JobHead, StagedFile } from '../shared/messages.ts';
import { messageOfError } from '../shared/node-condition.ts';
import { directorySize } from '../workdir/directory-size.ts';
import { placeOf } from '../workdir/place-files.ts';
import type { ExecutionDirectory } from '../workdir/working-directory.ts';

/** Larger items are directories, which commands do not replace in one step. */
const REPLACED_FILES_MAX = 8;

export class FullDiskCheck {
  readonly #id: number;
  readonly #head: JobHead;
  readonly #tools: HookTools;
  #since = Infinity;
  #stopWatching: (() => void) | undefined;

  constructor(id: number, head: JobHead, tools: HookTools) {
    this.#id = id;
    this.#head = head;
    this.#tools = tools;
  }

  /** Whether it is a command of `skein exec` that may move its files to a share. */
  get #mayEditShare(): boolean {
    const { program, shareRoots = [] } = this.#head;
    return program !== undefined && shareRoots.length > 0;
  }

  /** Call this before anything is written for the execution. */
  begin(): void {
    const { outputs, caches, checkpoint } = this.#head;
    const keepsFiles = outputs.length > 0 || (caches ?? checkpoint) !== undefined;
    if (!keepsFiles && !this.#mayEditShare) return;
    this.#since = performance.now();
    this.#stopWatching ??= this.#tools.diskPressure?.watch();
  }

  end(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  /** Takes an error of a hook. What did not fit is deleted at once, so no sample may show it. */
  hookFailed(error: unknown): void {
    if (['ENOSPC', 'EDQUOT'].includes(systemErrorName(error)))
      this.#tools.diskPressure?.noteFull(messageOfError(error));
  }

  /** Returns undefined unless the disk was full at some time since `begin`. */
  measure({ path, work }: ExecutionDirectory): Promise<FullDiskReport> | undefined {
    if (this.#since === Infinity) return undefined;
    const freedBytes = this.#replacedBytes(work);
    const why = this.#tools.diskPressure?.fullSince(this.#since, freedBytes) ?? '';
    if (why === '') return undefined;
    return directorySize(path, 'own').then((bytes) => ({ why, usedBytes: bytes + freedBytes }));
  }

  /** Tells the node how much space was not enough for an execution that has failed. */
  async reportFailure(folder: ExecutionDirectory): Promise<void> {
    const full = await this.measure(folder);
    if (full !== undefined) this.#tools.onFullDisk?.(this.#id, full);
  }

  /**
   * Deletes the files of a success that has met a full disk. If the module may be impossible to
   * repeat, they are kept, and the worker decides. A success without new files stands.
   * @throws SkeinError NODE_EXHAUSTED
   */
  async distrust(full: FullDiskReport, taken: readonly StagedFile[]): Promise<void> {
    const staged = taken.filter((file) => file.taken !== '');
    if (staged.every(({ origin }) => origin !== undefined) && !this.#mayEditShare) return;
    this.#tools.onFullDisk?.(this.#id, full);
    if (this.#head.effectful || this.#mayEditShare) return;
    const parent = dirname(staged[0]!.taken);
    const paths = parent === this.#tools.folder ? staged.map((file) => file.taken) : [parent];
    for (const path of paths) await rm(path, { recursive: true, force: true });
    throw new SkeinError('NODE_EXHAUSTED', `${full.why}: ${DOUBTFUL_FILES}`);
  }

  /** Returns the size of the item's files that are gone, as after `mv {.}.tmp {}`. */
  #replacedBytes(work: string): number {
    const files = itemFilesOf(this.#head);
    if (files.length > REPLACED_FILES_MAX) return 0;
    let bytes = 0;
    for (const { path, source, isOnShare } of files) {
      if (source === '' || isOnShare === true) continue;
      const size = sizeOf(source);
      if (sizeOf(placeOf(work, path)) !== size) bytes += size;
    }
    return bytes;
  }
}

function sizeOf(file: string): number {
  return tryOr(() => lstatSync(file, { throwIfNoEntry: false })?.size, undefined) ?? 0;
}
