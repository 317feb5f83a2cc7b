/** Ordinary directories that stand in for cgroups. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Creates a directory, and writes or replaces these files in it. */
export function fakeGroup(directory: string, files: Record<string, string | number> = {}): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(directory, name), `${content}\n`);
  return directory;
}

export function emptyFiles(names: string): Record<string, string> {
  return Object.fromEntries(names.split(' ').map((name) => [name, '']));
}
