/**
 * The directories of a node's environments. Every build gets a new directory, which counts only once
 * its record, `DIRECTORY.json`, exists. An interrupted build can therefore never affect another.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { errorMessage, tryOr } from '../../../errors.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import type {
  PackageEnvironment,
  PackageLock,
  PackageStorage,
  StoredPackages,
} from '../../../ports/packages.ts';
import { removeTree } from '../../../io/disk/remove-tree.ts';
import { looksUnchanged, seal, survey, type Survey } from './trees.ts';

/** The pause between two surveys of a busy environment, as a multiple of a survey's duration. */
const SURVEY_PAUSE_FACTOR = 50;
/** The number of requests that one environment remembers. */
const REQUESTS_MAX = 16;

interface StoredRecord {
  readonly key: string;
  readonly about: string;
  readonly directory: string;
  readonly keptAt: number;
  digest: string;
  /** The version of the files that Skein has added to the environment. */
  version?: number | undefined;
  /** The index has none, and may change. */
  readonly environment: PackageEnvironment | undefined;
  /** The requests that have resolved to this environment. */
  locks?: readonly (PackageLock & { readonly request: string })[];
  size: number;
  usedAt: number;
}

interface Entry {
  readonly record: StoredRecord;
  users: number;
  /** It is undefined until this process has checked the files. */
  survey?: Survey;
  nextSurveyAt?: number;
  timer?: NodeJS.Timeout | undefined;
}

export interface Lease extends Pick<StoredRecord, 'directory' | 'environment'> {
  /** The directories to which installers add entries. */
  readonly installTargets: readonly string[];
  readonly release: () => void;
}

/** Renews the files that another version of Skein has added to an environment. */
interface Upgrade {
  readonly version: number;
  readonly apply: (environment: PackageEnvironment) => Promise<void>;
}

/** Fills a new directory, which belongs to the module user if there is one. */
type Build = (directory: string) => Promise<Pick<StoredRecord, 'about' | 'environment'>>;

export class PackageStore implements PackageStorage {
  onChange = (): void => undefined;
  readonly #root: string;
  readonly #user: ModuleUser | undefined;
  readonly #warn: (message: string) => void;
  readonly #stopped: AbortSignal;
  readonly #entries = new Map<string, Entry>();
  readonly #pending = new Map<string, Promise<Entry>>();

  constructor(
    root: string,
    user: ModuleUser | undefined,
    warn: (message: string) => void,
    stopped: AbortSignal,
  ) {
    this.#root = root;
    this.#user = user;
    this.#warn = warn;
    this.#stopped = stopped;
  }

  /** Reads the records, and deletes the remains of interrupted builds in the background. */
  load(): void {
    const names = tryOr(() => fs.readdirSync(this.#root), []);
    for (const name of new Set(names.map((one) => one.replace(/\.json$/, '')))) {
      const directory = join(this.#root, name);
      const text = tryOr(() => fs.readFileSync(`${directory}.json`, 'utf8'), '');
      const record = tryOr(() => JSON.parse(text) as StoredRecord, undefined);
      // An environment contains its own path, so one that was moved is useless.
      if (record?.directory === directory && !this.#entries.has(record.key))
        this.#entries.set(record.key, { record, users: 0 });
      else void this.#delete(directory);
    }
  }

  list(): StoredPackages[] {
    const entries = [...this.#entries.values()];
    // An environment that exceeds the quota by itself would otherwise be built for every module.
    const latest = Math.max(
      ...entries.map(({ record }) => (record.environment ? record.usedAt : 0)),
    );
    return entries.map(({ record, users }) => ({
      ...record,
      isEvictable: users === 0 && record.usedAt !== latest && !this.#pending.has(record.key),
    }));
  }

  remove(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    if (entry.users === 0) void this.#delete(entry.record.directory);
  }

  /** Returns an intact entry, which is built if necessary and stays until it is released. */
  async acquire(key: string, build: Build, upgrade?: Upgrade): Promise<Lease> {
    const entry = await getOrCreate(this.#pending, key, () =>
      this.#obtain(key, build, upgrade).finally(() => this.#pending.delete(key)),
    );
    if (!this.#isListed(entry)) return this.acquire(key, build, upgrade);
    entry.users++;
    entry.record.usedAt = Date.now();
    let isHeld = true;
    const release = (): void => {
      if (isHeld) this.#release(entry);
      isHeld = false;
    };
    const installTargets = Array.from(entry.survey!.sentinels.keys(), String);
    return { ...entry.record, installTargets, release };
  }

  /** Records that a request has resolved to the environment with this key. */
  remember(key: string, request: string, lock: PackageLock): void {
    const record = this.#entries.get(key)?.record;
    if (record === undefined || record.locks?.some((one) => one.request === request)) return;
    record.locks = [...(record.locks ?? []), { ...lock, request }].slice(-REQUESTS_MAX);
    tryOr(() => save(record), undefined);
  }

  /** Returns the lock of the most recently used environment to which a request has resolved. */
  installedLock(request: string): PackageLock | undefined {
    return [...this.#entries.values()]
      .sort((a, b) => b.record.usedAt - a.record.usedAt)
      .flatMap(({ record }) => record.locks ?? [])
      .find((one) => one.request === request);
  }

  #isListed(entry: Entry): boolean {
    return this.#entries.get(entry.record.key) === entry;
  }

  async #obtain(key: string, build: Build, upgrade: Upgrade | undefined): Promise<Entry> {
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (!known.record.environment || !known.survey || !looksUnchanged(known.survey))
        await this.#check(known);
      if (this.#isListed(known) && upgrade !== undefined) await this.#upgrade(known, upgrade);
      if (this.#isListed(known)) return known;
    }
    const directory = join(this.#root, randomBytes(5).toString('hex'));
    try {
      fs.mkdirSync(this.#root, { recursive: true, mode: 0o700 });
      fs.chmodSync(this.#root, 0o755);
      fs.mkdirSync(directory, 0o755);
      if (this.#user) fs.chownSync(directory, this.#user.uid, this.#user.gid);
      const built = await build(directory);
      const found = await survey(directory);
      const [{ size, digest }, now] = [found, Date.now()];
      const version = upgrade?.version;
      const record = { ...built, key, version, directory, size, digest, keptAt: now, usedAt: now };
      save(record);
      const entry = { record, users: 0, survey: found };
      this.#entries.set(key, entry);
      this.onChange();
      return entry;
    } catch (error) {
      await this.#delete(directory);
      throw error;
    }
  }

  async #upgrade(entry: Entry, { version, apply }: Upgrade): Promise<void> {
    const { record } = entry;
    if (record.version === version) return;
    await apply(record.environment!);
    entry.survey = await survey(record.directory);
    record.digest = entry.survey.digest;
    record.version = version;
    save(record);
  }

  #release(entry: Entry): void {
    entry.users--;
    entry.record.usedAt = Date.now();
    if (this.#isListed(entry)) this.#checkSoon(entry);
    else if (entry.users === 0) void this.#delete(entry.record.directory);
  }

  #checkSoon(entry: Entry): void {
    const pauseMs = Math.max(0, (entry.nextSurveyAt ?? 0) - performance.now());
    entry.timer ??= setTimeout(() => {
      if (this.#stopped.aborted) return;
      const { usedAt } = entry.record;
      void this.#check(entry).finally(() => {
        entry.timer = undefined;
        if (entry.record.usedAt !== usedAt) this.#checkSoon(entry);
      });
    }, pauseMs).unref();
  }

  /** Measures an entry again, and removes it if it is gone or its environment has changed. */
  async #check(entry: Entry): Promise<void> {
    const { record } = entry;
    const start = performance.now();
    const found = await survey(record.directory).catch(() => undefined);
    entry.nextSurveyAt = start + (performance.now() - start) * SURVEY_PAUSE_FACTOR;
    if (!this.#isListed(entry) || this.#stopped.aborted) return;
    if (!found?.size || (record.environment && found.digest !== record.digest)) {
      this.#warn(`the files of ${record.key} (${record.about}) have changed, so it is built again`);
      return this.remove(record.key);
    }
    entry.survey = found;
    record.size = found.size;
    tryOr(() => save(record), undefined);
    this.onChange();
  }

  async #delete(directory: string): Promise<void> {
    try {
      fs.rmSync(`${directory}.json`, { force: true });
      await seal(directory, this.#user);
      await removeTree(directory);
    } catch (error) {
      this.#warn(`could not delete ${directory}: ${errorMessage(error)}`);
    }
  }
}

function save(record: StoredRecord): void {
  fs.writeFileSync(`${record.directory}.new`, JSON.stringify(record), { mode: 0o600 });
  fs.renameSync(`${record.directory}.new`, `${record.directory}.json`);
}
