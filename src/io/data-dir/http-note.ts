/**
 * The note in a data directory that says on which TCP port its node listens, and which file holds its
 * token. With it, a client of the same user needs only the node's URL. The Python client reads it too.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../errors.ts';

export const HTTP_NOTE_FILE = 'http.json';

interface HttpNote {
  readonly port: number;
  /** It is '' if the token comes from the environment. */
  readonly tokenFile: string;
}

export function writeHttpNote(dataDir: string, note: HttpNote): void {
  writeFileSync(join(dataDir, HTTP_NOTE_FILE), JSON.stringify(note), { mode: 0o600 });
}

/** Returns the token files of the nodes that have listened on a port, starting with the last to do so. */
export function tokenFilesOfPort(dataDirs: readonly string[], port: number): string[] {
  return dataDirs
    .flatMap((dataDir) => tryOr(() => [readNote(join(dataDir, HTTP_NOTE_FILE))], []))
    .filter((note) => note.port === port && note.tokenFile !== '')
    .sort((a, b) => b.writtenAt - a.writtenAt)
    .map(({ tokenFile }) => tokenFile);
}

function readNote(path: string): HttpNote & { readonly writtenAt: number } {
  const note = JSON.parse(readFileSync(path, 'utf8')) as HttpNote;
  return { ...note, writtenAt: statSync(path).mtimeMs };
}
