/** A watch on a real directory, with a virtual clock and a model of the cluster's trigger. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { isSharePath } from '../../../../../src/core/cell/spec/shares/share-path.ts';
import type { Cid } from '../../../../../src/core/lib/ids.ts';
import { DirectoryWatch } from '../../../../../src/features/triggers/io/watch/directory-watch.ts';
import {
  KnownVersions,
  type ShareVersion,
} from '../../../../../src/features/triggers/io/watch/known-versions.ts';
import type { ScannerRequest } from '../../../../../src/features/triggers/io/watch/messages.ts';
import type { OpenDirectory } from '../../../../../src/features/triggers/io/watch/scanner-link.ts';
import { Scanner } from '../../../../../src/features/triggers/io/watch/scanner.ts';
import { SEEN_FILES_MAX, type FilesTrigger } from '../../../../../src/records/automation/files.ts';

export const SETTLED_MS = 10_000;

export function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-watch-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export function settingsOf(path: string, more: Partial<FilesTrigger> = {}): FilesTrigger {
  const times = { settledMs: SETTLED_MS, pollMs: 1000 };
  return { path, glob: ['*'], ...times, param: 'file', labels: [], node: 'n1', ...more };
}

export class WatchBench {
  readonly settings: FilesTrigger;
  /** The place of each seen file, by digest. */
  readonly seen = new Map<string, string>();
  /** `PATH=CONTENT` for each run. */
  readonly runs: string[] = [];
  readonly warnings: string[] = [];
  /** Holds the known versions of each node, in a directory with its name. */
  readonly dataDir: string;
  problem = '';
  capacity = Infinity;
  /** What a listing says about any file on a share. */
  shareVersion: ShareVersion = 'time:a';
  /** The number of requests to the scanner, plus the number of digests sent to the cluster. */
  work = 0;
  beforeRead: (path: string, offset: number) => void = () => undefined;
  beforeFire: (path: string) => void = () => undefined;
  #now = 0;
  #watch: DirectoryWatch;

  constructor(t: TestContext, more: Partial<FilesTrigger> = {}) {
    this.dataDir = temporaryDirectory(t);
    this.settings = settingsOf(join(temporaryDirectory(t), 'in'), more);
    mkdirSync(this.settings.path, { recursive: true });
    this.#watch = this.restart();
  }

  at(path: string): string {
    return join(this.settings.path, path);
  }

  write(path: string, content = 'x'): void {
    mkdirSync(dirname(this.at(path)), { recursive: true });
    writeFileSync(this.at(path), content);
  }

  /** Lets `ms` pass, and then does all the work that is due. */
  async after(ms: number): Promise<void> {
    this.#now += ms;
    while ((await this.#watch.step()) === 0);
  }

  /** Lets the files that exist now settle. */
  async settle(): Promise<void> {
    await this.after(this.settings.pollMs);
    await this.after(SETTLED_MS);
  }

  /** Replaces the watch with one that knows only the cluster's state and its node's disk. */
  restart(node = 'n1', more: Partial<FilesTrigger> = {}): DirectoryWatch {
    const { seen } = this;
    const settings = { ...this.settings, ...more };
    return (this.#watch = new DirectoryWatch(settings, {
      versions: new KnownVersions(join(this.dataDir, node), 'trigger'),
      warn: (_event, message) => void this.warnings.push(message),
      open: () =>
        this.#open(
          new Scanner(isSharePath(settings.path) ? this.settings : settings, node, () => this.#now),
        ),
      admission: async (digests) => {
        this.work += digests.length;
        const capacity = Math.min(this.capacity, SEEN_FILES_MAX - seen.size);
        return { seen: digests.filter((one) => seen.has(one)), seenCount: seen.size, capacity };
      },
      upload: async (content) => {
        const bytes = await buffer(content);
        return { cid: bytes.toString() as Cid, size: bytes.length };
      },
      fire: async ({ path, digest, place }, { cid }) => {
        this.beforeFire(path);
        this.capacity--;
        seen.set(digest, place);
        this.runs.push(`${path}=${cid}`);
        return true;
      },
      fireInPlace: async ({ path, digest, place }, confirm) => {
        this.beforeFire(path);
        await confirm(this.shareVersion);
        seen.set(digest, place);
        this.runs.push(path);
        return true;
      },
      seenIn: async (place) => [...seen.keys()].filter((digest) => seen.get(digest) === place),
      forget: async (_place, digests) => digests.forEach((digest) => seen.delete(digest)),
      report: (problem) => (this.problem = problem),
      now: () => this.#now,
    }));
  }

  #open(scanner: Scanner): OpenDirectory {
    const request = async (asked: ScannerRequest): Promise<unknown> => {
      this.work++;
      if (asked.type === 'absent') return scanner.absent(asked.digests);
      if (asked.type !== 'read') return scanner.scan();
      this.beforeRead(asked.file.path, asked.offset);
      return scanner.read(asked.file, asked.offset);
    };
    return { isOpen: true, request: request as OpenDirectory['request'], close: () => undefined };
  }
}
