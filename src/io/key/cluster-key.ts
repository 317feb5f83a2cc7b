/**
 * Loads the cluster key. Any node with this key can join the cluster. The key is 32 random bytes,
 * written as one line of text. It comes from SKEIN_KEY, or from a key file shared by all of a
 * user's nodes on one host. The key of libp2p's private network is derived from it. No message in
 * this file ever contains a key.
 */
import { hkdfSync, randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { errorMessage, SkeinError, optionError } from '../../errors.ts';
import { createSecretFile, secretFileWarnings } from './secret-file.ts';
import { readSecretFile } from './read-secret-file.ts';

export const CLUSTER_KEY_BYTES = 32;
/** The length of 32 bytes in unpadded base64url. */
const TEXT_LENGTH = 43;
const FILE_BYTES_MAX = 4096;
const PSK_INFO = 'skein private network v1';
const FINGERPRINT_INFO = 'skein key fingerprint v1';
const FINGERPRINT_BYTES = 8;

export interface ClusterKeyInit {
  /** The key as text (SKEIN_KEY). If it is empty or absent, the key file is read. */
  readonly key?: string;
  /**
   * The key file, which is ignored if `key` is set. Empty or absent means `defaultKeyFile(env)`.
   */
  readonly keyFile?: string;
  /**
   * The key to write if the key file does not exist.
   * @default a newly generated key
   */
  readonly initial?: string;
  /**
   * The environment, for XDG_CONFIG_HOME.
   * @default process.env
   */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

export interface ClusterKey {
  /** The key in the format of SKEIN_KEY. Secret. */
  readonly text: string;
  /** The content of a libp2p swarm key file (PSK v1), for `createLibp2pTransport`. Secret. */
  readonly psk: Uint8Array;
  /** Where the key came from. `created` means that this call generated the key file. */
  readonly source: 'environment' | 'file' | 'created';
  /** The key file, or '' if the key came from the environment. */
  readonly path: string;
  /** Warnings for the user, for example about file permissions. */
  readonly warnings: readonly string[];
}

/**
 * Returns `$XDG_CONFIG_HOME/skein/cluster.key`, by default under `~/.config` (`%APPDATA%` on
 * Windows).
 */
export function defaultKeyFile(
  env: Readonly<Record<string, string | undefined>> = process.env,
): string {
  const set = env['XDG_CONFIG_HOME'];
  if (set !== undefined && set !== '') return join(set, 'skein', 'cluster.key');
  const roaming = env['APPDATA'];
  if (process.platform === 'win32' && roaming !== undefined)
    return join(roaming, 'skein', 'cluster.key');
  return join(env['HOME'] ?? homedir(), '.config', 'skein', 'cluster.key');
}

/**
 * Returns the key from SKEIN_KEY or the key file, or generates one. The file is created atomically,
 * so two nodes that start together get the same key.
 * @throws SkeinError OPTION_INVALID if the key is malformed or the file cannot be read or created.
 */
export function loadClusterKey(init: ClusterKeyInit = {}): ClusterKey {
  if (init.key !== undefined && init.key.trim() !== '') {
    return {
      ...parts(parseKey(init.key, 'SKEIN_KEY')),
      source: 'environment',
      path: '',
      warnings: [],
    };
  }
  const path = resolve(
    init.keyFile === undefined || init.keyFile === '' ? defaultKeyFile(init.env) : init.keyFile,
  );
  const existing = readKeyFile(path);
  if (existing !== undefined)
    return {
      ...parts(existing),
      source: 'file',
      path,
      warnings: secretFileWarnings(path, 'cluster key'),
    };
  const created = createKeyFile(path, init.initial ?? formatKey(randomBytes(CLUSTER_KEY_BYTES)));
  const key = readKeyFile(path);
  if (key === undefined)
    throw fileError(path, 'created', new Error('it was deleted immediately after creation'));
  return {
    ...parts(key),
    source: created && init.initial === undefined ? 'created' : 'file',
    path,
    warnings: secretFileWarnings(path, 'cluster key'),
  };
}

/**
 * @param origin The environment variable or file to name in errors.
 * @throws SkeinError OPTION_INVALID, which never contains the key.
 */
export function parseKey(text: string, origin: string): Uint8Array {
  const trimmed = text.trim();
  const problem = keyProblem(trimmed);
  if (problem !== undefined) {
    throw optionError(
      origin,
      `${origin} is not a cluster key: ${problem}; copy the whole line that the first node printed`,
    );
  }
  return new Uint8Array(Buffer.from(trimmed, 'base64url'));
}

export function formatKey(key: Uint8Array): string {
  return Buffer.from(key).toString('base64url');
}

/** Returns a name for a key that is safe to log, because the key cannot be derived from it. */
export function fingerprintOf(text: string): string {
  const key = Buffer.from(text, 'base64url');
  const bytes = hkdfSync('sha256', key, new Uint8Array(0), FINGERPRINT_INFO, FINGERPRINT_BYTES);
  return Buffer.from(bytes).toString('hex');
}

/** Returns the content of the libp2p swarm key file for a valid key. Secret. */
export function pskOf(text: string): Uint8Array {
  return parts(Buffer.from(text, 'base64url')).psk;
}

function keyProblem(text: string): string | undefined {
  if (text === '') return 'it is empty';
  if (text.startsWith('/key/swarm/psk'))
    return 'it is a libp2p swarm key, but Skein uses its own one-line format';
  const odd = /[^A-Za-z0-9_-]/.exec(text);
  if (odd !== null) return `character ${odd.index + 1} is not a letter, digit, "-" or "_"`;
  if (text.length !== TEXT_LENGTH)
    return `it has ${text.length} characters instead of ${TEXT_LENGTH}`;
  // 43 characters hold 258 bits, and the last two must be zero. This detects some errors in the
  // last character.
  if (Buffer.from(text, 'base64url').toString('base64url') !== text)
    return 'its last character is wrong';
  return undefined;
}

function parts(key: Uint8Array): { readonly text: string; readonly psk: Uint8Array } {
  const psk = Buffer.from(hkdfSync('sha256', key, new Uint8Array(0), PSK_INFO, 32)).toString('hex');
  return {
    text: formatKey(key),
    psk: new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${psk}\n`),
  };
}

function readKeyFile(path: string): Uint8Array | undefined {
  try {
    if (statSync(path).size > FILE_BYTES_MAX) throw new Error('it is too large to be a key file');
    return parseKey(readSecretFile(path), path);
  } catch (error) {
    if (isCode(error, 'ENOENT')) return undefined;
    if (error instanceof SkeinError) throw error;
    throw fileError(path, 'read', error);
  }
}

/** @returns False if another process created the file first. */
function createKeyFile(path: string, key: string): boolean {
  try {
    return createSecretFile(path, key);
  } catch (error) {
    throw fileError(path, 'created', error);
  }
}

function fileError(path: string, what: 'read' | 'created', cause: unknown): SkeinError {
  const reason = errorMessage(cause);
  return new SkeinError(
    'OPTION_INVALID',
    `the cluster key file ${path} cannot be ${what}: ${reason}`,
    { option: 'key-file', path },
    { cause },
  );
}

function isCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}
