/**
 * The hello message is the first frame of every stream. It identifies the sender's node, process,
 * cluster and version.
 */
import { decode, encode } from 'cborg';
import { SkeinError } from '../../../errors.ts';
import { HELLO_BYTES_MAX } from '../limits.ts';

export interface Hello {
  readonly wireVersion: number;
  readonly nodeId: string;
  readonly bootId: string;
  readonly clusterName: string;
  /** The Skein version, for display. */
  readonly version: string;
  /** The sender's feature level (`LEVEL`). */
  readonly level: number;
  /** The lowest level of the nodes that the sender works with, or 0 if it does not say. */
  readonly levelMin: number;
  /** How the sender rates this connection (`PATH_COSTS`). */
  readonly pathCost: number;
}

const FIELD_LENGTH_MAX = 256;

/**
 * Encodes a hello message as an array. Later versions can append fields, which this version
 * ignores.
 */
export function encodeHello(hello: Hello): Uint8Array {
  return encode([
    hello.wireVersion,
    hello.nodeId,
    hello.bootId,
    hello.clusterName,
    hello.version,
    hello.level,
    hello.pathCost,
    hello.levelMin,
  ]);
}

/** @throws SkeinError FRAME_INVALID. */
export function decodeHello(bytes: Uint8Array): Hello {
  if (bytes.byteLength > HELLO_BYTES_MAX)
    throw new SkeinError(
      'FRAME_TOO_LARGE',
      `a hello message of ${bytes.byteLength} bytes exceeds the limit of ${HELLO_BYTES_MAX}`,
    );
  const [wireVersion, nodeId, bootId, clusterName, version, level, pathCost, levelMin] =
    decodedArray(bytes);
  if (typeof wireVersion !== 'number' || !Number.isSafeInteger(wireVersion) || wireVersion < 1)
    throw badField('version');
  return {
    wireVersion,
    nodeId: text(nodeId, 'node id'),
    bootId: text(bootId, 'boot id'),
    clusterName: text(clusterName, 'cluster name'),
    version: text(version, 'software version'),
    level: count(level, 'level'),
    levelMin: count(levelMin, 'lowest level'),
    pathCost: count(pathCost, 'path cost'),
  };
}

/**
 * Returns why two nodes are incompatible, or undefined if they are compatible. Both nodes get the
 * same result.
 */
export function refusal(
  own: Omit<Hello, 'pathCost'>,
  other: Hello,
): 'version-mismatch' | 'cluster-name-mismatch' | undefined {
  if (other.clusterName !== own.clusterName) return 'cluster-name-mismatch';
  const isCompatible =
    other.wireVersion === own.wireVersion && !isTooOld(other, own) && !isTooOld(own, other);
  return isCompatible ? undefined : 'version-mismatch';
}

/** Whether a node is more than one release behind another. */
export function isTooOld(node: Software, other: Software): boolean {
  return node.level !== undefined && node.level < (other.levelMin ?? 0);
}

/**
 * Returns a hello that makes a node refuse this one although it does not know `levelMin`. That node
 * then reports that it is too old, and which version to install.
 */
export function refusingHello(own: Hello): Hello {
  return { ...own, wireVersion: own.wireVersion + 1 };
}

/** The levels are unknown if no hello has arrived. */
export type Software = Pick<Hello, 'wireVersion' | 'version'> &
  Partial<Pick<Hello, 'level' | 'levelMin'>>;

/**
 * Returns advice on which version to install on which node.
 * @param other Undefined if the other node's version is unknown.
 */
export function versionAdvice(own: Software, address: string, other: Software | undefined): string {
  const here = `this node, Skein ${own.version}`;
  const different = `the node at ${address} uses a different protocol version from ${here}: install the same version on both`;
  if (other === undefined) return different;
  const there = `the node at ${address}, Skein ${other.version}`;
  if (isTooOld(other, own)) return `${there}, is too old for ${here}: ${upgradeAll(own)}`;
  if (isTooOld(own, other)) return `${here}, is too old for ${there}: ${upgradeAll(other)}`;
  if (other.wireVersion === own.wireVersion) return different;
  return other.wireVersion > own.wireVersion
    ? `${here}, is too old for ${there}: install Skein ${other.version} here`
    : `${here}, is too new for ${there}: install Skein ${own.version} there`;
}

function upgradeAll({ version }: Software): string {
  return `stop all nodes that are this old, install Skein ${version} on them, and start them again`;
}

function decodedArray(bytes: Uint8Array): readonly unknown[] {
  let value: unknown;
  try {
    value = decode(bytes, {
      strict: true,
      allowIndefinite: false,
      allowUndefined: false,
      allowNaN: false,
      allowInfinity: false,
    });
  } catch (cause) {
    throw new SkeinError('FRAME_INVALID', 'the hello message is not valid CBOR', {}, { cause });
  }
  if (!Array.isArray(value) || value.length < 5) throw badField('list of fields');
  return value;
}

function text(value: unknown, name: string): string {
  if (typeof value !== 'string' || value.length === 0 || value.length > FIELD_LENGTH_MAX)
    throw badField(name);
  return value;
}

/** The hello of an early release ends before these fields, and must be read to be refused. */
function count(value: unknown, name: string): number {
  if (value === undefined) return 0;
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) throw badField(name);
  return value;
}

function badField(name: string): SkeinError {
  return new SkeinError('FRAME_INVALID', `the hello message has no valid ${name}`);
}
