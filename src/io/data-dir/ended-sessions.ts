/** The file in a data directory that lists the browser sessions whose users have logged out. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { replaceSecretFile } from '../key/secret-file.ts';

const ENDED_SESSIONS_FILE = 'ended-sessions.json';

export interface EndedSession {
  /** A digest of the cookie. */
  readonly id: string;
  /** The name of who had logged in. */
  readonly name: string;
  /** When the cookie expires, in Unix milliseconds. */
  readonly until: number;
}

export interface EndedSessionStore {
  read(): readonly EndedSession[];
  write(sessions: readonly EndedSession[]): void;
}

export function endedSessionStore(dataDir: string): EndedSessionStore {
  const path = join(dataDir, ENDED_SESSIONS_FILE);
  return {
    read: () => tryOr(() => [...(JSON.parse(readFileSync(path, 'utf8')) as EndedSession[])], []),
    write: (sessions) => replaceSecretFile(path, JSON.stringify(sessions)),
  };
}
