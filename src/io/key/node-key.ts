/** Loads the node's Ed25519 key from its data directory. The node ID is derived from this key. */
import {
  chmodSync,
  closeSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys';
import type { PrivateKey } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import type { NodeId } from '../../core/lib/ids.ts';
import { nodeId } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';

export const NODE_KEY_FILE = 'node.key';

export interface NodeKey {
  readonly privateKey: PrivateKey;
  readonly nodeId: NodeId;
}

/**
 * Reads `node.key`, or creates it on the first start. The caller holds the directory's lock, so
 * there is no other writer.
 * @throws SkeinError OPTION_INVALID if the file is not a key. It is never replaced, because that
 * would change the node's identity.
 */
export async function loadNodeKey(dataDir: string): Promise<NodeKey> {
  const path = join(dataDir, NODE_KEY_FILE);
  const bytes = readIfThere(path);
  const privateKey = bytes === undefined ? await createKey(path) : parsed(path, bytes);
  return { privateKey, nodeId: nodeId(peerIdFromPrivateKey(privateKey).toString()) };
}

/** @param address The address of the other process with this key. */
export function clonedError(dataDir: string, address: string): SkeinError {
  return new SkeinError(
    'NODE_CLONED',
    `Another node, at ${address}, has the same identity as this one: the data directory ${dataDir} was copied, or the machine was cloned from a disk image. This node started later, so it has stopped`,
    { path: dataDir, address },
  );
}

async function createKey(path: string): Promise<PrivateKey> {
  const key = await generateKeyPair('Ed25519');
  const temporary = `${path}.new`;
  const file = openSync(temporary, 'w', 0o600);
  try {
    writeSync(file, privateKeyToProtobuf(key));
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  renameSync(temporary, path);
  return key;
}

function parsed(path: string, bytes: Uint8Array): PrivateKey {
  if (process.platform !== 'win32' && (statSync(path).mode & 0o077) !== 0) chmodSync(path, 0o600);
  try {
    const key = privateKeyFromProtobuf(bytes);
    if (key.type === 'Ed25519') return key;
  } catch (cause) {
    throw invalid(path, cause);
  }
  throw invalid(path, undefined);
}

function invalid(path: string, cause: unknown): SkeinError {
  return new SkeinError(
    'OPTION_INVALID',
    `${path} is not a node key: restore it, or start with an empty data directory as a new node`,
    { path },
    { cause },
  );
}

function readIfThere(path: string): Uint8Array | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw new SkeinError(
      'OPTION_INVALID',
      `${path} cannot be read: ${(error as Error).message}`,
      { path },
      { cause: error },
    );
  }
}
