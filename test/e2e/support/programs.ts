/**
 * A starting node runs every known tool to get its version, which doubles its startup time. Test
 * nodes therefore get a PATH with all system programs except those tools.
 */
import { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { standardTools } from '../../../src/executor/capabilities/tools.ts';

const FOLDERS = ['/sbin', '/bin', '/usr/sbin', '/usr/bin'].filter((path) => existsSync(path));
const tools: ReadonlySet<string> = new Set(standardTools);
let made: string | undefined;

/** Returns a directory of symlinks, which is removed when this process exits. */
export function programsWithoutTools(): string {
  if (made !== undefined) return made;
  const folder = mkdtempSync(join(tmpdir(), 'skein-programs-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const places = new Map(
    FOLDERS.flatMap((from) => readdirSync(from).map((name) => [name, join(from, name)] as const)),
  );
  for (const [name, place] of places) if (!tools.has(name)) symlinkSync(place, join(folder, name));
  return (made = folder);
}
