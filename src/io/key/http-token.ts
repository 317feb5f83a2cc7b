/**
 * The token of HTTP over TCP: from SKEIN_HTTP_TOKEN, else from a file that the first start makes. It lies beside the
 * cluster key, so that all nodes and the command line of one user share it; where there is no key file, or nothing can
 * be written beside it, in the data directory. No message of this file ever shows a token.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SkeinError } from '../../errors.ts';
import { HTTP_TOKEN_FORM, isHttpToken } from '../../options/values.ts';
import { createSecretFile, secretFileWarnings } from './secret-file.ts';

const TOKEN_BYTES = 32;
export const HTTP_TOKEN_FILE = 'http.token';

export interface HttpTokenInit {
  /** From SKEIN_HTTP_TOKEN; '' = there is none. */
  readonly token: string;
  /** From `--http-token-file`; '' = the usual place. */
  readonly tokenFile: string;
  /** File of the cluster key; '' = the key came from the environment. */
  readonly keyFile: string;
  readonly dataDir: string;
}

export interface HttpToken {
  /** Secret. */
  readonly text: string;
  /** `created`: this call made the file. */
  readonly source: 'environment' | 'file' | 'created';
  /** Its file, absolute; '' when it came from the environment. */
  readonly path: string;
  /** Sentences for the user, such as wrong file permissions. */
  readonly warnings: readonly string[];
}

/** @throws SkeinError OPTION_INVALID when the file holds no token, or can be neither read nor made. */
export function loadHttpToken(init: HttpTokenInit): HttpToken {
  if (init.token !== '') return { text: init.token, source: 'environment', path: '', warnings: [] };
  const inDataDir = join(init.dataDir, HTTP_TOKEN_FILE);
  if (init.tokenFile !== '') return fromFile(resolve(init.tokenFile));
  if (init.keyFile === '') return fromFile(inDataDir);
  try {
    return fromFile(join(dirname(init.keyFile), HTTP_TOKEN_FILE));
  } catch (error) {
    // Keys are often mounted read-only, or belong to somebody else.
    if (error instanceof SkeinError && error.data['closed'] === true) return fromFile(inDataDir);
    throw error;
  }
}

function fromFile(path: string): HttpToken {
  const there = readHttpToken(path);
  const created = there === undefined && create(path);
  const text = there ?? readHttpToken(path);
  if (text === undefined) throw unusable(path, 'it was deleted immediately after creation');
  const warnings = secretFileWarnings(path, 'HTTP token');
  return { text, source: created ? 'created' : 'file', path, warnings };
}

/** @returns undefined when there is no such file. @throws SkeinError OPTION_INVALID */
export function readHttpToken(path: string): string | undefined {
  let text: string;
  try {
    text = readFileSync(path, 'utf8').trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw unusable(path, (error as Error).message, true);
  }
  if (!isHttpToken(text)) throw unusable(path, `it must contain ${HTTP_TOKEN_FORM} on one line`);
  return text;
}

function create(path: string): boolean {
  try {
    return createSecretFile(path, randomBytes(TOKEN_BYTES).toString('base64url'));
  } catch (error) {
    throw unusable(path, `it cannot be created: ${(error as Error).message}`, true);
  }
}

/** @param closed the place itself is not open to this user, whatever the file may hold. */
function unusable(path: string, why: string, closed = false): SkeinError {
  return new SkeinError('OPTION_INVALID', `the HTTP token file ${path} cannot be used: ${why}`, {
    option: 'http-token-file',
    path,
    closed,
  });
}
