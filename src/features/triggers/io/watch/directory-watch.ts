/**
 * Watches one directory for one trigger. It scans the directory, asks the cluster which complete
 * files are new, and starts their runs, oldest first. The cluster's state decides what is
 * new, so a watch can be stopped and started again at any time.
 */
import { hasOneWatcher } from '../../../../core/cell/spec/watched-directory.ts';
import { createHash, type Hash } from 'node:crypto';
import { join, posix } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import { backoffMs } from '../../../../core/lib/backoff.ts';
import { commaList } from '../../../../core/text/list.ts';
import { errorMessage, isSkeinError } from '../../../../errors.ts';
import type { NamedBlob } from '../../../../pipeline/files/params/param-files.ts';
import { isFileName } from '../../../../pipeline/params/given-files.ts';
import {
  FILE_BATCH_MAX,
  SEEN_FILES_KEPT,
  SEEN_FILES_MAX,
  type FilesTrigger,
} from '../../../../records/automation/files.ts';
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import type { FileAdmission } from '../../runtime/watch-queries.ts';
import type { KnownVersions, ShareVersion } from './known-versions.ts';
import {
  FORGET_AFTER_MS,
  PATHS_NAMED_MAX,
  REST_PER_SCAN,
  RETRY_FILE_MS,
  RETRY_FILE_MS_MAX,
  START_BATCH,
  UNRESPONSIVE_MS,
  WAIT_FOR_TRIGGER_MS,
} from './limits.ts';
import type { ScannerRequest, ScannerResults } from './messages.ts';
import { compareChecksums, Replacements, type WaitingFile } from './replacements.ts';
import type { OpenDirectory } from './scanner-link.ts';
import type { Scan, SettledFile } from './scanner.ts';

/** What a watch needs from its node and its cluster. */
export interface WatchPorts {
  readonly versions: KnownVersions;
  open(): OpenDirectory;
  /** Returns which of these files the trigger has seen, and how many runs it can start now. */
  admission(digests: readonly string[]): Promise<FileAdmission>;
  upload(content: AsyncIterable<Uint8Array>): Promise<NamedBlob>;
  /** Starts the run of a file. Returns false if the trigger cannot start one now. */
  fire(file: SettledFile, blob: NamedBlob): Promise<boolean>;
  /**
   * Starts the run of a file that stays on its share.
   * @param confirm Throws if the file needs no run after all. Call it after compiling the run.
   */
  fireInPlace(
    file: SettledFile,
    confirm: (version: ShareVersion) => Promise<void>,
  ): Promise<boolean>;
  /** Returns the digests of the files that were seen in one place. */
  seenIn(place: string): Promise<readonly string[]>;
  forget(place: string, digests: readonly string[]): Promise<void>;
  /** Publishes what keeps files from being processed, or '' if nothing does. */
  report(problem: string): void;
  /** Logs something that the user should know, but that does not hold up the watch. */
  warn(event: string, message: string): void;
  /** The monotonic clock. */
  now(): number;
}

/** Errors that concern the cluster, so that trying other files is pointless. */
const outages = ['NO_LEADER', 'NO_QUORUM', 'CELL_CLOSED', 'NODE_STOPPING'];

interface Failure {
  readonly file: WaitingFile;
  readonly problem: string;
  readonly failures: number;
  /** Infinity while the file is waiting again. */
  retryAt: number;
}

class FileChanged extends Error {}
class NotReplaced extends Error {}

export class DirectoryWatch {
  readonly #settings: FilesTrigger;
  readonly #ports: WatchPorts;
  readonly #stopped = new AbortController();
  #directory: OpenDirectory | undefined;
  #scan: Pick<Scan, 'problem' | 'places'> = { problem: '', places: [] };
  #scanAt = 0;
  /** Complete files that the cluster has not been asked about, by path. */
  readonly #unchecked = new Map<string, SettledFile>();
  /** New files that are waiting for a run, by path. */
  readonly #waiting = new Map<string, WaitingFile>();
  readonly #failed = new Map<string, Failure>();
  readonly #replacements: Replacements;
  /** The last error from loading or saving the known versions, which is logged only once. */
  #versionsError = '';
  #seenCount = 0;
  /** The seen files that were missing at the last check, and the time of the next check. */
  #missing = { digests: new Set<string>(), checkAt: 0 };

  constructor(settings: FilesTrigger, ports: WatchPorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.#replacements = new Replacements(ports.versions);
  }

  /** Watches until `stop` is called. It never rejects. */
  async run(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const waitMs = await this.step();
      await sleep(waitMs, undefined, { signal }).catch(() => undefined);
    }
  }

  stop(): void {
    this.#stopped.abort();
    this.#directory?.close();
  }

  /** Does the work that is due. @returns The time until there is more, in ms. */
  async step(): Promise<number> {
    const ports = this.#ports;
    await ports.versions.load().catch((error: unknown) => this.#versionsFailed(error));
    if (this.#stopped.signal.aborted) return 0;
    try {
      if (ports.now() >= this.#scanAt || this.#directory?.isOpen === false) await this.#rescan();
      await this.#dropSeen();
      await this.#forgetDeleted();
      const isBlocked = await this.#startRuns();
      ports.report(this.#problem());
      const untilScanMs = Math.max(0, this.#scanAt - ports.now());
      if (isBlocked) return Math.min(untilScanMs, WAIT_FOR_TRIGGER_MS);
      return this.#waiting.size > 0 ? 0 : untilScanMs;
    } catch (error) {
      if (!isOutage(error))
        ports.report(`cannot watch ${this.#settings.path}: ${errorMessage(error)}`);
      return Math.min(Math.max(this.#settings.pollMs, WAIT_FOR_TRIGGER_MS), RETRY_FILE_MS);
    } finally {
      await ports.versions.save().catch((error: unknown) => this.#versionsFailed(error));
    }
  }

  #versionsFailed(error: unknown): void {
    if (errorMessage(error) === this.#versionsError) return;
    this.#versionsError = errorMessage(error);
    this.#ports.warn(
      'watch-checksums-lost',
      `cannot keep the checksums of seen files, so a replacement with the same size and modification time may start no run: ${errorMessage(error)}`,
    );
  }

  #warnOf(event: string, paths: readonly string[], why: string): void {
    if (paths.length === 0) return;
    const names = paths.map((path) => JSON.stringify(path));
    this.#ports.warn(
      event,
      `no run starts for ${commaList(names, PATHS_NAMED_MAX)} in ${this.#settings.path}: ${why}`,
    );
  }

  #warnOfUnknown(paths: readonly string[]): void {
    this.#warnOf(
      'watch-change-unknown',
      paths,
      'the size and modification time were seen before, only the change time suggests a replacement, and this node has no checksum to compare; touch a file that was replaced, unless another node has started its run',
    );
  }

  async #rescan(): Promise<void> {
    if (this.#directory?.isOpen !== true) {
      // A new scanner reports every complete file again.
      for (const files of [this.#unchecked, this.#waiting, this.#failed]) files.clear();
      this.#directory = this.#ports.open();
    }
    const startedAt = this.#ports.now();
    const { settled, appeared, withdrawn, hidden, ...scan } = await this.#request({ type: 'scan' });
    const now = this.#ports.now();
    this.#scan = scan;
    const restMs = Math.min(REST_PER_SCAN * (now - startedAt), RETRY_FILE_MS);
    this.#scanAt = now + Math.max(this.#settings.pollMs, restMs);
    for (const path of withdrawn)
      for (const files of [this.#unchecked, this.#waiting, this.#failed]) files.delete(path);
    this.#warnOf(
      'watch-skipped-hidden',
      hidden,
      'hidden names are ignored; rename what needs a run',
    );
    for (const file of settled) this.#unchecked.set(file.path, file);
    for (const failure of this.#failed.values()) {
      if (failure.retryAt > now) continue;
      failure.retryAt = Infinity;
      this.#waiting.set(failure.file.path, failure.file);
    }
    await this.#rememberNew(appeared);
  }

  /** Records which files are new, so that there is no warning if another node takes them first. */
  async #rememberNew(appeared: readonly SettledFile[]): Promise<void> {
    if (hasOneWatcher(this.#settings)) return;
    const unknown = appeared.filter(({ digest }) => this.#ports.versions.get(digest) === undefined);
    for (let at = 0; at < unknown.length; at += FILE_BATCH_MAX) {
      const files = unknown.slice(at, at + FILE_BATCH_MAX);
      const { seen } = await this.#admission(files);
      for (const file of files) if (!seen.has(file.digest)) this.#replacements.remember(file);
    }
  }

  async #dropSeen(): Promise<void> {
    while (this.#unchecked.size > 0) {
      const files = firstOf(this.#unchecked, FILE_BATCH_MAX);
      const { seen } = await this.#admission(files);
      const doubtful: string[] = [];
      for (const file of files) {
        this.#unchecked.delete(file.path);
        const found = seen.has(file.digest) ? this.#replacements.examine(file) : file;
        if (found === 'unknown') doubtful.push(file.path);
        else if (found !== 'unchanged') this.#waiting.set(file.path, found);
      }
      this.#warnOfUnknown(doubtful);
    }
  }

  /** Starts runs for the next few files. @returns Whether files have to wait for the trigger. */
  async #startRuns(): Promise<boolean> {
    if (this.#waiting.size === 0) return false;
    // Ask again before reading, because another node may have taken the files in the meantime.
    const files = firstOf(this.#waiting, START_BATCH);
    const admission = await this.#admission(files);
    let { capacity } = admission;
    for (const file of files) {
      if (admission.seen.has(file.digest)) this.#replacements.remember(file);
      else {
        if (capacity-- <= 0) return true;
        const outcome = await this.#start(file);
        if (outcome === 'blocked') return true;
        if (outcome === 'failed') continue;
      }
      this.#waiting.delete(file.path);
      this.#failed.delete(file.path);
    }
    return false;
  }

  async #start(file: WaitingFile): Promise<'done' | 'blocked' | 'failed'> {
    try {
      if (!isFileName(posix.basename(file.path)))
        throw new Error(`its name has a backslash or more than ${NAME_LENGTH_MAX} characters`);
      if (isSharePath(this.#settings.path)) return await this.#startInPlace(file);
      if (file.replaces !== undefined) this.#confirmReplaced(file, await this.#checksum(file));
      const hash = createHash('sha256');
      const blob = await this.#ports.upload(this.#content(file, hash));
      this.#stopped.signal.throwIfAborted();
      if (!(await this.#ports.fire(file, blob))) return 'blocked';
      this.#replacements.remember(file, hash.digest('base64'));
      return 'done';
    } catch (error) {
      // The scanner reports a changed file again when it has settled.
      if (error instanceof FileChanged || error instanceof NotReplaced) return 'done';
      if (isOutage(error) || this.#directory?.isOpen !== true) throw error;
      const problem = `cannot start a run for ${join(this.#settings.path, file.path)}: ${errorMessage(error)}`;
      this.#waiting.delete(file.path);
      const failures = (this.#failed.get(file.path)?.failures ?? 0) + 1;
      const retryAt = this.#ports.now() + backoffMs(RETRY_FILE_MS, RETRY_FILE_MS_MAX, failures - 1);
      this.#failed.set(file.path, { file, problem, failures, retryAt });
      return 'failed';
    }
  }

  async #startInPlace(file: WaitingFile): Promise<'done' | 'blocked'> {
    // Reading the last byte makes the scanner compare the file with the one that settled.
    const confirmSettled = async (): Promise<void> => {
      const bytes = await this.#request({ type: 'read', file, offset: file.size - 1 });
      if (bytes === undefined) throw new FileChanged();
      this.#stopped.signal.throwIfAborted();
    };
    await confirmSettled();
    let checksum = '';
    const confirm = async (version: ShareVersion): Promise<void> => {
      await confirmSettled();
      this.#confirmReplaced(file, version);
      checksum = version;
    };
    if (!(await this.#ports.fireInPlace(file, confirm))) return 'blocked';
    this.#replacements.remember(file, checksum);
    return 'done';
  }

  /** @throws NotReplaced if the file was seen before, and `checksum` does not show a change */
  #confirmReplaced(file: WaitingFile, checksum: string): void {
    const found = file.replaces ? compareChecksums(file.replaces.checksum, checksum) : 'changed';
    if (found === 'changed') return;
    if (found === 'unknown') this.#warnOfUnknown([file.path]);
    this.#replacements.remember(file, checksum);
    throw new NotReplaced();
  }

  async #checksum(file: SettledFile): Promise<string> {
    const hash = createHash('sha256');
    for await (const bytes of this.#content(file)) hash.update(bytes);
    return hash.digest('base64');
  }

  async *#content(file: SettledFile, hash?: Hash): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < file.size;) {
      const bytes = await this.#request({ type: 'read', file, offset });
      if (bytes === undefined) throw new FileChanged();
      offset += bytes.length;
      hash?.update(bytes);
      yield bytes;
    }
  }

  /**
   * Forgets seen files that two checks in a row have missed. Only a complete listing that found
   * other files in the same place counts, so an unmounted share makes the trigger forget nothing.
   */
  async #forgetDeleted(): Promise<void> {
    const now = this.#ports.now();
    if (this.#seenCount < SEEN_FILES_KEPT || now < this.#missing.checkAt) return;
    const before = this.#missing.digests;
    const digests = new Set<string>();
    for (const place of this.#scan.places) {
      const seen = await this.#ports.seenIn(place);
      const absent = await this.#request({ type: 'absent', digests: seen });
      for (const digest of absent) digests.add(digest);
      const deleted = absent.filter((digest) => before.has(digest));
      for (let at = 0; at < deleted.length; at += FILE_BATCH_MAX)
        await this.#ports.forget(place, deleted.slice(at, at + FILE_BATCH_MAX));
    }
    this.#missing = { digests, checkAt: now + Math.max(FORGET_AFTER_MS, this.#settings.pollMs) };
    await this.#admission([]);
  }

  async #admission(files: readonly SettledFile[]) {
    const { seen, seenCount, capacity } = await this.#ports.admission(
      files.map(({ digest }) => digest),
    );
    this.#seenCount = seenCount;
    return { seen: new Set(seen), capacity };
  }

  async #request<Request extends ScannerRequest>(
    request: Request,
  ): Promise<ScannerResults[Request['type']]> {
    const problem = `${this.#settings.path} has not responded for ${UNRESPONSIVE_MS / 1000} s; check its mount`;
    const timer = setTimeout(() => this.#ports.report(problem), UNRESPONSIVE_MS);
    try {
      return await this.#directory!.request(request);
    } finally {
      clearTimeout(timer);
    }
  }

  #problem(): string {
    if (this.#scan.problem !== '') return this.#scan.problem;
    if (this.#seenCount >= SEEN_FILES_MAX)
      return `new files wait, because the trigger has reached its limit of ${SEEN_FILES_MAX} seen files; move processed files out of ${this.#settings.path}`;
    const [first] = this.#failed.values();
    return first?.problem ?? '';
  }
}

function firstOf(files: ReadonlyMap<string, WaitingFile>, count: number): WaitingFile[] {
  const values = files.values();
  return Array.from({ length: Math.min(count, files.size) }, () => values.next().value!);
}

function isOutage(error: unknown): boolean {
  return isSkeinError(error) && outages.includes(error.code);
}
