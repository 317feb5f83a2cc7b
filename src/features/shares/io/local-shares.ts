/** The shares of this node. Each has its own reader process, so that one cannot block another. */
import { relative, isAbsolute, sep } from 'node:path';
import type { SharePath } from '../../../core/cell/spec/shares/share-path.ts';
import { isWithin } from '../../../pipeline/files/links.ts';
import { errorMessage } from '../../../errors.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import type { DiskSpace } from '../../../ports/disk.ts';
import type {
  HeldItems,
  ItemChange,
  ResultMarks,
  Shares,
  StampRequest,
  Stamps,
} from '../../../ports/shares.ts';
import { byShare } from './by-share.ts';
import { SHARE_CHECK_MS } from './limits.ts';
import type { ReaderRequest, ReaderResults, ShareHealth } from './messages.ts';
import { ReaderLink, unavailable } from './reader-link.ts';

const UNKNOWN_CHANGE: ItemChange = { type: 'edited', freedBytes: 0 };

export class LocalShares implements Shares {
  /** Called when the health of a share changes, before any request fails because of it. */
  onChange: (() => void) | undefined;
  readonly #links = new Map<string, ReaderLink>();
  #directories: Readonly<Record<string, string>> = {};

  readonly marks: ResultMarks = {
    locate: (absolute) => this.#locate(absolute),
    begin: (all, writer, done) =>
      askEachShare(
        all,
        ({ name }) => name,
        (name, paths, signal) => this.request(name, { type: 'begin', paths, writer }, signal),
        done,
      ),
    checkpoints: (all, allOthers, done) =>
      askEachShare(
        all,
        ({ name }) => name,
        (name, own, signal) => {
          const paths = own.map(({ path }) => path);
          const others = allOthers.filter((one) => one.name === name).map(({ path }) => path);
          return this.request(name, { type: 'checkpoints', paths, others }, signal);
        },
        done,
      ),
    written: (all, done) =>
      askEachShare(
        all,
        ({ path }) => path.name,
        (name, begun, signal) => this.request(name, { type: 'written', begun }, signal),
        done,
      ),
    setAside: (all, done) =>
      askEachShare(
        all,
        ({ path }) => path.name,
        (name, files, signal) => this.request(name, { type: 'setAside', files }, signal),
        done,
      ),
    end: (all, writer, hasSucceeded, done) =>
      askEachShare(
        all,
        ({ path }) => path.name,
        (name, begun, signal) =>
          this.request(name, { type: 'end', begun, writer, hasSucceeded }, signal),
        done,
      ),
  };

  readonly items: HeldItems = {
    hold: (hold, done) => {
      this.request(hold.item.name, { type: 'hold', hold }).then(done, done);
    },
    change: ({ id, item }, done) => {
      this.request(item.name, { type: 'change', id }).then(
        (change) => done(change ?? UNKNOWN_CHANGE),
        () => done(UNKNOWN_CHANGE),
      );
    },
    restore: ({ id, item }, done) => {
      this.request(item.name, { type: 'restore', id }).then(done, (error: unknown) =>
        done({ problem: errorMessage(error), kept: [] }),
      );
    },
    release: ({ id, item }, done) => {
      this.request(item.name, { type: 'release', id }).then(done, () => done(undefined));
    },
  };

  /** @param user The module user. Only files that a module could find are then listed. */
  start(
    directories: Readonly<Record<string, string>>,
    user?: ModuleUser,
    checkMs = SHARE_CHECK_MS,
  ): void {
    this.#directories = directories;
    const changed = (): void => this.onChange?.();
    for (const [name, directory] of Object.entries(directories))
      this.#links.set(name, new ReaderLink({ name, directory, user, checkMs, changed }));
  }

  stop(): void {
    this.onChange = undefined;
    for (const link of this.#links.values()) link.stop();
  }

  /** Returns the health of each share, which is undefined until its first check has ended. */
  health(): Map<string, ShareHealth | undefined> {
    return new Map(Array.from(this.#links, ([name, { health }]) => [name, health]));
  }

  root(name: string): string | undefined {
    const health = this.#links.get(name)?.health;
    return health !== undefined && 'root' in health ? health.root : undefined;
  }

  /**
   * Checks the share now, and returns its root.
   * @throws SkeinError SHARE_UNAVAILABLE
   */
  check(name: string): Promise<string> {
    return this.request(name, { type: 'check' });
  }

  space(name: string, done: (space: DiskSpace | undefined) => void, written?: string): void {
    this.request(name, { type: 'space', written }).then(done, () => done(undefined));
  }

  stamp(
    requests: readonly StampRequest[],
    done: (result: readonly Stamps[] | Error) => void,
  ): () => void {
    return askEachShare(
      requests,
      ({ share }) => share.name,
      (name, batch, signal) => this.request(name, { type: 'stamp', requests: batch }, signal),
      done,
    );
  }

  /** A command may name a share by its directory as declared, or with its symlinks resolved. */
  #locate(absolute: string): SharePath | undefined {
    if (!isAbsolute(absolute)) return undefined;
    for (const [name, declared] of Object.entries(this.#directories)) {
      const root = this.root(name);
      const top = root && [root, declared].find((directory) => isWithin(directory, absolute));
      if (top !== undefined) return { name, path: relative(top, absolute).replaceAll(sep, '/') };
    }
    return undefined;
  }

  /** @throws SkeinError SHARE_UNAVAILABLE */
  request<Request extends ReaderRequest>(
    name: string,
    request: Request,
    signal?: AbortSignal,
  ): Promise<ReaderResults[Request['type']]> {
    return (
      this.#links.get(name)?.request(request, signal) ??
      Promise.reject(unavailable(name, `this node was started without --share ${name}=PATH`))
    );
  }
}

/** Returns a function that stops the work without calling `done`. */
function askEachShare<Query, Result>(
  queries: readonly Query[],
  nameOf: (query: Query) => string,
  ask: (name: string, batch: Query[], signal: AbortSignal) => Promise<readonly Result[]>,
  done: (result: readonly Result[] | Error) => void,
): () => void {
  const cancel = new AbortController();
  const end = (result: readonly Result[] | Error): void => {
    if (!cancel.signal.aborted) done(result);
  };
  byShare(queries, nameOf, (name, batch) => ask(name, batch, cancel.signal)).then(end, end);
  return () => cancel.abort();
}
