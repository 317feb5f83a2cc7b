/**
 * Loads the token for HTTP over TCP, from SKEIN_HTTP_TOKEN or from a file that the first start
 * creates. The file is beside the cluster key, so that all of a user's nodes and the CLI share it.
 * If there is no key file or its directory is not writable, the data directory is used. No message
 * in this file ever contains a token.
 */
import { randomBytes } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SkeinError, tryOr, usageError } from '../../errors.ts';
import { HTTP_TOKEN_FORM, isHttpToken } from '../../options/values.ts';
import { isClusterToken } from './cluster-token.ts';
import { createSecretFile, replaceSecretFile, secretFileWarnings } from './secret-file.ts';
import { readSecretFile } from './read-secret-file.ts';

const TOKEN_BYTES = 32;
const GENERATED_FORM = /^[\w-]{43}$/;
/** The file may be on a network file system, which is too slow to ask for each request. */
const READING_KEPT_MS = 1000;
export const HTTP_TOKEN_FILE = 'http.token';

export interface HttpTokenInit {
  /** The value of SKEIN_HTTP_TOKEN, or '' if unset. */
  readonly token: string;
  /** The value of `--http-token-file`, or '' for the default location. */
  readonly tokenFile: string;
  /** The cluster key file, or '' if the key came from the environment. */
  readonly keyFile: string;
  readonly dataDir: string;
}

export interface HttpToken {
  /** The token. Secret. */
  readonly text: string;
  /** Where the token came from. `created` means that this call generated the token file. */
  readonly source: 'environment' | 'file' | 'created';
  /** The absolute path of the token file, or '' if the token came from the environment. */
  readonly path: string;
  /** Warnings for the user, for example about file permissions. */
  readonly warnings: readonly string[];
}

/**
 * @throws SkeinError OPTION_INVALID if the file holds no valid token or cannot be read or created.
 */
export function loadHttpToken(init: HttpTokenInit): HttpToken {
  const token = findHttpToken(init);
  if (!isClusterToken(token.text)) return token;
  // The CLI reads its token from the same variable. As the node's own token, it would gain the role
  // `admin` and could not be revoked.
  throw usageError(
    `${token.path || 'SKEIN_HTTP_TOKEN'} contains a token from \`skein token create\`, which cannot be a node's own token`,
    'Start the node without it. Every node accepts the tokens of its cluster.',
  );
}

function findHttpToken(init: HttpTokenInit): HttpToken {
  if (init.token !== '') return { text: init.token, source: 'environment', path: '', warnings: [] };
  const inDataDir = join(init.dataDir, HTTP_TOKEN_FILE);
  if (init.tokenFile !== '') return fromFile(resolve(init.tokenFile));
  if (init.keyFile === '') return fromFile(inDataDir);
  try {
    return fromFile(join(dirname(init.keyFile), HTTP_TOKEN_FILE));
  } catch (error) {
    // The key's directory is often mounted read-only or owned by another user.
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

/**
 * @returns Undefined if the file does not exist.
 * @throws SkeinError OPTION_INVALID
 */
export function readHttpToken(path: string): string | undefined {
  let text: string;
  try {
    text = readSecretFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw unusable(path, (error as Error).message, true);
  }
  if (!isHttpToken(text)) throw unusable(path, `it must contain ${HTTP_TOKEN_FORM} on one line`);
  return text;
}

/**
 * Returns a node's current token.
 * @param isFresh Whether to read its file now, instead of using the last second's reading.
 */
export type CurrentToken = (isFresh?: boolean) => string;

/** Follows the file, because several nodes share it and each of them replaces it at a key rotation. */
export function followHttpToken({ text, path }: HttpToken): CurrentToken {
  let current = text;
  let readAt = performance.now();
  return (isFresh = false) => {
    if (path === '' || (!isFresh && performance.now() - readAt < READING_KEPT_MS)) return current;
    const stored = tryOr(() => readHttpToken(path), undefined);
    readAt = performance.now();
    if (stored !== undefined && !isClusterToken(stored)) current = stored;
    return current;
  };
}

/**
 * Replaces a generated token. Throws file system errors.
 * @param isNamed Whether the user has named the file, and so manages it.
 * @returns False if the user supplies the token, which then stays.
 */
export function replaceHttpToken(path: string, isNamed: boolean): boolean {
  if (path === '' || isNamed) return false;
  const stored = readHttpToken(path);
  if (stored !== undefined && !GENERATED_FORM.test(stored)) return false;
  replaceSecretFile(stored === undefined ? path : realpathSync(path), newToken());
  return true;
}

function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString('base64url');
}

function create(path: string): boolean {
  try {
    return createSecretFile(path, newToken());
  } catch (error) {
    throw unusable(path, `it cannot be created: ${(error as Error).message}`, true);
  }
}

/**
 * Returns the error for an unusable token file.
 * @param closed True if the file cannot be read or created, and false if its content is invalid.
 */
function unusable(path: string, why: string, closed = false): SkeinError {
  return new SkeinError('OPTION_INVALID', `the HTTP token file ${path} cannot be used: ${why}`, {
    option: 'http-token-file',
    path,
    closed,
  });
}
