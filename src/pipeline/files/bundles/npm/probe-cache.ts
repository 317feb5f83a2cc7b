/** Keeps the results of probes on disk, so that a package is imported again only if it changes. */
import { createHash } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { cacheRoot } from '../../../../process/cache-root.ts';
import { programPath } from '../../../../programs.ts';
import { readdir, readFileSync, statSync } from '../../../disk.ts';
import { filesOf } from './installed.ts';
import { placePackages } from './layout.ts';
import type { Survey, Suspect } from './survey.ts';

/** The cache is emptied when it has this many results. */
const RESULTS_MAX = 1000;

export interface Probe {
  readonly loads: boolean;
  /** Whether it tried to load an addon. */
  readonly triesAddon: boolean;
}

/** @param entry The code that imports the package, which differs for each kind of probe. */
export async function cachedProbe(
  suspect: Suspect,
  survey: Survey,
  entry: string,
  probe: () => Promise<Probe>,
): Promise<Probe> {
  const file = tryOr(
    () => path.join(cacheRoot(), 'npm-probes', probeKey(suspect, survey, entry)),
    undefined,
  );
  if (file === undefined) return probe();
  const known = tryOr(() => JSON.parse(readFileSync(file, 'utf8')) as Probe, undefined);
  if (known !== undefined) return known;
  const result = await probe();
  // The cache directory may be read-only, which only costs time.
  await save(file, result).catch(() => undefined);
  return result;
}

/** Covers Node.js, this installation of Skein, and each file of the package and its dependencies. */
function probeKey(suspect: Suspect, { imports }: Survey, entry: string): string {
  const { places, links } = placePackages([suspect], imports);
  const installedAt = statSync(programPath('package-probe')).ctimeMs;
  const hash = createHash('sha256').update(
    JSON.stringify([process.version, process.arch, installedAt, entry, [...links]]),
  );
  for (const directory of places.keys())
    for (const { source, size, changedAtMs } of filesOf(directory))
      hash.update(JSON.stringify([source, size, changedAtMs]));
  return hash.digest('hex');
}

async function save(file: string, result: Probe): Promise<void> {
  const directory = path.dirname(file);
  const saved = await readdir(directory).catch(() => []);
  if (saved.length >= RESULTS_MAX) await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(file, JSON.stringify(result));
}
