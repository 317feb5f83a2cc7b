/**
 * The ledger of a destination records the latest run that has published each file. It is on the
 * share, because the cluster forgets finished runs, and is written under the destination's mutex.
 */
import { hash } from 'node:crypto';
import { lstatSync, readFileSync } from 'node:fs';
import type { BigIntStats } from 'node:fs';
import type { SavedResult } from '../../../../core/cell/spec/shares/result-identity.ts';
import { parseRunId, runNumberOfShort } from '../../../../core/cell/spec/run-id.ts';
import {
  foldedPath,
  joinPath,
  parentsOf,
  pathBelow,
} from '../../../../core/cell/spec/shares/publishing.ts';
import { TRIGGER_ORIGIN_MIN } from '../../../../core/cell/state/lineage/lineage.ts';
import type { CellId } from '../../../../core/lib/ids.ts';
import { tryOr } from '../../../../errors.ts';
import {
  isResultRecord,
  pathsOf,
  withoutPaths,
} from '../../../../io/results/leftovers/result-record.ts';
import type { PublishingRun } from '../../../../ports/executor.ts';

/** A ledger forgets its oldest runs beyond these limits, but always keeps one. */
export const LEDGER_RUNS_MAX = 4096;
const LEDGER_FILES_MAX = 100_000;

interface Entry extends PublishingRun {
  /** The `keyOf` each file. */
  readonly files: readonly string[];
}

interface Ledger {
  readonly runs: readonly Entry[];
  /** The latest `submittedAt` of the forgotten runs, or -1. */
  readonly forgottenAt: number;
  /** Which module and item has published each file. A stored ledger may lack it. */
  readonly results?: readonly SavedResult[];
  /** The `publishedStamp` of each published file. A stored ledger may lack it. */
  readonly stamps?: readonly (readonly [path: string, stamp: string])[];
}

/** Describes a published file, so that a later run can tell without reading it that it is unchanged. */
export function publishedStamp(cid: string, { size, mtimeNs }: BigIntStats): string {
  return `${cid} ${size} ${mtimeNs}`;
}

/** Whether a file still has the size and the time that it had when it was published. */
export function stampMatches(stamp: string, stats: BigIntStats): boolean {
  return stamp.endsWith(publishedStamp('', stats));
}

/** What the ledgers above a file know about it. */
export interface FileRecord {
  readonly isListed: boolean;
  /** The CIDs with which it was published. */
  readonly versions: readonly string[];
  readonly stamps: readonly string[];
}

/** Returns the stamps in a ledger, by the paths below its directory. An unreadable ledger has none. */
export function readStamps(place: string): ReadonlyMap<string, string> {
  return tryOr(() => new Map(parse(readFileSync(place, 'utf8'))?.stamps), new Map());
}

interface IndexedLedger extends Ledger {
  /** The ID of a later run for each of its files. */
  readonly later: ReadonlyMap<string, string>;
  readonly entries: ReadonlyMap<string, Entry>;
  readonly versionOf: ReadonlyMap<string, string>;
  readonly stampOf: ReadonlyMap<string, string>;
}

/** The ledgers that concern one run. Paths are below the share's root. */
export class Ledgers {
  readonly #run: PublishingRun | undefined;
  readonly #byDirectory = new Map<string, IndexedLedger>();

  constructor(run: PublishingRun | undefined) {
    this.#run = run;
  }

  /** Adds the directory's ledger, if there is one at `place`. */
  read(directory: string, place: string): void {
    const run = this.#run;
    const stats = lstatSync(place, { throwIfNoEntry: false });
    if (run === undefined || stats === undefined) return;
    const ledger = stats.isFile() ? parse(readFileSync(place, 'utf8')) : undefined;
    if (ledger === undefined)
      throw new Error('it is damaged; delete it and run the pipeline again');
    const later = ledger.runs
      .filter((other) => isLater(other, run))
      .flatMap(({ id, files }) => files.map((key) => [key, id] as const));
    const entries = ledger.runs.flatMap((entry) => entry.files.map((key) => [key, entry] as const));
    this.#byDirectory.set(directory, {
      ...ledger,
      later: new Map(later),
      entries: new Map(entries),
      versionOf: new Map(
        ledger.results?.flatMap(({ files }) => files.map(([path, cid]) => [path, cid] as const)),
      ),
      stampOf: new Map(ledger.stamps),
    });
  }

  resultsIn(directory: string): readonly SavedResult[] {
    return this.#byDirectory.get(directory)?.results ?? [];
  }

  /** Whether a file was published with this directory as its destination. */
  has(directory: string, path: string): boolean {
    return this.#entryOf(directory, path) !== undefined;
  }

  recordOf(path: string): FileRecord {
    const directories = ['', ...parentsOf(path)];
    const known = (what: 'versionOf' | 'stampOf'): string[] =>
      directories.flatMap(
        (directory) =>
          this.#byDirectory.get(directory)?.[what].get(pathBelow(directory, path)) || [],
      );
    const isListed = directories.some((directory) => this.has(directory, path));
    return { isListed, versions: known('versionOf'), stamps: known('stampOf') };
  }

  /** Returns the ID of the latest run that has published a file with this destination. */
  runOf(directory: string, path: string): string | undefined {
    return this.#entryOf(directory, path)?.id;
  }

  /** Returns a test for whether a file was published together with one of `paths`. */
  publishedWith(directory: string, paths: readonly string[]): (path: string) => boolean {
    const entries = new Set(paths.map((path) => this.#entryOf(directory, path)));
    entries.delete(undefined);
    return (path) => entries.has(this.#entryOf(directory, path));
  }

  /** Whether a later run, or one with another destination, may have published a file. */
  isClaimed(destination: string, path: string): boolean {
    if ((this.conflictAt(path) ?? this.doubtAt(path, () => true)) !== undefined) return true;
    return ['', ...parentsOf(path)].some((other) => other !== destination && this.has(other, path));
  }

  #entryOf(directory: string, path: string): Entry | undefined {
    return this.#byDirectory.get(directory)?.entries.get(keyOf(directory, path));
  }

  /** Returns the reason not to write a file that a later run has published. */
  conflictAt(path: string): string | undefined {
    for (const directory of ['', ...parentsOf(path)]) {
      const id = this.#byDirectory.get(directory)?.later.get(keyOf(directory, path));
      if (id !== undefined) return `the later run ${id} has published it`;
    }
    return undefined;
  }

  /** Returns the reason not to replace a file that a forgotten later run could have published. */
  doubtAt(path: string, exists: () => boolean): string | undefined {
    const isForgotten = (directory: string): boolean =>
      (this.#byDirectory.get(directory)?.forgottenAt ?? -1) >= (this.#run?.submittedAt ?? 0);
    return ['', ...parentsOf(path)].some(isForgotten) && exists()
      ? 'it may be from a later run, because more have published there than are recorded'
      : undefined;
  }

  /** Returns the directory's ledger with the run's files, or undefined if there are none to add. */
  textWith(
    directory: string,
    paths: readonly string[],
    results: readonly SavedResult[],
    isRound = false,
  ): string | undefined {
    const run = this.#run;
    const old = this.#byDirectory.get(directory);
    const keys = paths.map((path) => keyOf(directory, path));
    const own = new Set(keys.filter((key) => old?.later.has(key) !== true));
    if (run === undefined || own.size === 0) return undefined;
    // The rounds of a run share one entry.
    for (const { id, files } of old?.runs ?? [])
      if (isRound && id === run.id) for (const key of files) own.add(key);
    const others = withoutKeys(old?.runs ?? [], own);
    const all = [{ ...run, files: [...own] }, ...others].toSorted(
      (a, b) => b.submittedAt - a.submittedAt,
    );
    let count = 0;
    const runs = all
      .slice(0, LEDGER_RUNS_MAX)
      .filter(({ files }, at) => (count += files.length) <= LEDGER_FILES_MAX || at === 0);
    const forgottenAt = Math.max(old?.forgottenAt ?? -1, all[runs.length]?.submittedAt ?? -1);
    return ledgerText({ runs, forgottenAt, results }, old?.stamps);
  }

  /** Returns the directory's ledger with further stamps, whose paths are below the share's root. */
  textWithStamps(directory: string, stamps: NonNullable<Ledger['stamps']>): string | undefined {
    const old = this.#byDirectory.get(directory);
    if (old === undefined) return undefined;
    const known = new Map(old.stamps);
    const added = stamps
      .map(([path, stamp]) => [pathBelow(directory, path), stamp] as const)
      .filter(([path, stamp]) => known.get(path) !== stamp);
    return added.length === 0 ? undefined : ledgerText(old, [...new Map([...known, ...added])]);
  }

  /**
   * Returns a function that names the result with which an earlier round of this run has published
   * other content at a path.
   * @param results The results of the present round, which may replace those with their own names.
   */
  collisionsWith(
    destination: string,
    results: readonly SavedResult[],
  ): (path: string, cid: string) => SavedResult | undefined {
    const replaced = new Set(results.map(({ owner, name }) => `${owner} ${name}`));
    const earlier = new Map<string, { result: SavedResult; version: string }>();
    for (const [directory, ledger] of this.#byDirectory)
      for (const result of ledger.results ?? []) {
        if (directory === destination && replaced.has(`${result.owner} ${result.name}`)) continue;
        for (const [below, version] of result.files) {
          const path = joinPath(directory, below);
          if (this.#entryOf(directory, path)?.id === this.#run?.id)
            earlier.set(foldedPath(path), { result, version });
        }
      }
    return (path, cid) => {
      const other = earlier.get(foldedPath(path));
      return other?.version === cid ? undefined : other?.result;
    };
  }

  /** Returns the directory's ledger without the files that are gone, whose paths are below it. */
  textWithout(directory: string, gone: ReadonlySet<string>): string | undefined {
    const old = this.#byDirectory.get(directory);
    if (old === undefined || gone.size === 0) return undefined;
    const results = withoutPaths(old.results ?? [], gone);
    const keys = new Set(Array.from(gone, (path) => keyOf('', path)));
    // A file whose name differs only in case has the same key.
    for (const path of pathsOf(results)) keys.delete(keyOf('', path));
    const runs = withoutKeys(old.runs, keys);
    return ledgerText({ runs, forgottenAt: old.forgottenAt, results }, old.stamps);
  }
}

/** Keeps only the stamps of files that the results have. */
function ledgerText({ runs, forgottenAt, results }: Ledger, all: Ledger['stamps'] = []): string {
  const paths = all.length === 0 ? undefined : pathsOf(results ?? []);
  const stamps = all.filter(([path]) => paths!.has(path));
  return JSON.stringify({ runs, forgottenAt, results, ...(stamps.length > 0 && { stamps }) });
}

function withoutKeys(runs: readonly Entry[], keys: ReadonlySet<string>): Entry[] {
  return runs
    .map((entry) => ({ ...entry, files: entry.files.filter((key) => !keys.has(key)) }))
    .filter(({ files }) => files.length > 0);
}

/** Prefers the order of the log that accepted both runs, because a merge can shift their times. */
function isLater(one: PublishingRun, other: PublishingRun): boolean {
  if (one.id === other.id) return false;
  const [a, b] = [originOf(one), originOf(other)];
  if (a !== undefined && a.cell === b?.cell) return a.number > b.number;
  return (one.submittedAt - other.submittedAt || one.number - other.number) > 0;
}

/** Returns undefined for the run of a trigger, whose ID is a hash. */
function originOf({ id }: PublishingRun): { cell: string; number: number } | undefined {
  const { cell, short } = parseRunId(id);
  const number = runNumberOfShort(cell as CellId, short);
  return number === undefined || number >= TRIGGER_ORIGIN_MIN ? undefined : { cell, number };
}

function keyOf(directory: string, path: string): string {
  return hash('sha256', foldedPath(pathBelow(directory, path)), 'base64url').slice(0, 16);
}

function parse(text: string): Ledger | undefined {
  try {
    const ledger = JSON.parse(text) as Ledger;
    if (!isResultRecord(ledger.results ?? []) || !(ledger.stamps ?? []).every(Array.isArray))
      return undefined;
    return Number.isFinite(ledger.forgottenAt) && ledger.runs.every(isEntry) ? ledger : undefined;
  } catch {
    return undefined;
  }
}

function isEntry({ id, number, submittedAt, files }: Entry): boolean {
  return (
    typeof id === 'string' && [number, submittedAt].every(Number.isFinite) && Array.isArray(files)
  );
}
