/** Reads the progress of an installation from its files, because `micromamba --json` reports none. */
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { sizeText } from '../../../core/text/size.ts';

const LOOK_EVERY_MS = 1000;
const ARCHIVE_SUFFIX = /\.(?:conda|tar\.bz2)$/;

interface Installation {
  /** `NAME-VERSION-BUILD` of each package. */
  readonly builds: ReadonlySet<string>;
  readonly prefix: string;
  readonly downloads: string;
}

/** Reports the progress periodically, until the returned function is called. */
export function watchInstallation(
  installation: Installation,
  report: (text: string) => void,
): () => void {
  let isStopped = false;
  const look = async (): Promise<void> => {
    const text = await describe(installation);
    if (isStopped) return;
    report(`installing packages: ${text}`);
    timer.refresh();
  };
  const timer = setTimeout(() => void look(), LOOK_EVERY_MS).unref();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}

async function describe(installation: Installation): Promise<string> {
  const { builds, prefix } = installation;
  const records = await readdir(join(prefix, 'conda-meta')).catch(() => []);
  const installed = records.filter((name) => name.endsWith('.json')).length;
  if (installed > 0) return `${installed} of ${builds.size} installed`;
  const { count, bytes } = await downloaded(installation);
  return `${count} of ${builds.size} downloaded (${sizeText(bytes)})`;
}

/** A package is unpacked once it has arrived. Recent versions have a directory for each channel. */
async function downloaded({
  builds,
  downloads,
}: Installation): Promise<{ count: number; bytes: number }> {
  const found = { count: 0, bytes: 0 };
  const directories = [downloads];
  for (const directory of directories) {
    for (const entry of await readdir(directory, { withFileTypes: true }).catch(() => [])) {
      const path = join(directory, entry.name);
      if (builds.has(entry.name)) found.count++;
      else if (entry.isDirectory()) directories.push(path);
      else if (ARCHIVE_SUFFIX.test(entry.name))
        found.bytes += (await lstat(path).catch(() => undefined))?.size ?? 0;
    }
  }
  return found;
}
