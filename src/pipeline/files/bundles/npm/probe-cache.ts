/** Keeps the results of probes on disk, so that a package is imported again only if it changes. */
import { createHash } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { cacheRoot } from '../../../../process/cache-root.ts';
import { programPath } from '../../../../programs.ts';
import { readdir, readFileSync, statSync } from '../../../disk.ts';
import { filesOf } from './installed.ts';
import { sentFilesOf, type SentFiles } from './sent-files.ts';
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
  const sent = await sentFilesOf([suspect], await survey.node.resolve(suspect.imports), survey);
  const file = tryOr(() => path.join(cacheRoot(), 'npm-probes', probeKey(sent, entry)), undefined);
  if (file === undefined) return probe();
  const known = tryOr(() => JSON.parse(readFileSync(file, 'utf8')) as Probe, undefined);
  if (known !== undefined) return known;
  const result = await probe();
  // The cache directory may be read-only, which only costs time.
  await save(file, result).catch(() => undefined);
  return result;
}

/** Covers Node.js, this installation of Skein, and each file that the package would take along. */
function probeKey({ packages, modules }: SentFiles, entry: string): string {
  const installedAt = statSync(programPath('package-probe')).ctimeMs;
  const hash = createHash('sha256').update(
    JSON.stringify([process.version, process.arch, installedAt, entry, [...packages]]),
  );
  for (const directory of packages.keys())
    for (const { source, size, changedAtMs } of filesOf(directory))
      hash.update(JSON.stringify([source, size, changedAtMs]));
  for (const file of modules) hash.update(JSON.stringify([file, statSync(file).ctimeMs]));
  return hash.digest('hex');
}

async function save(file: string, result: Probe): Promise<void> {
  const directory = path.dirname(file);
  const saved = await readdir(directory).catch(() => []);
  if (saved.length >= RESULTS_MAX) await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(file, JSON.stringify(result));
}
