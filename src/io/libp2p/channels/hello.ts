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
  /** How the sender rates this connection (`PATH_COSTS`). It is absent below level 8. */
  readonly pathCost?: number;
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
    ...(hello.pathCost === undefined ? [] : [hello.pathCost]),
  ]);
}

/** @throws SkeinError FRAME_INVALID. */
export function decodeHello(bytes: Uint8Array): Hello {
  if (bytes.byteLength > HELLO_BYTES_MAX)
    throw new SkeinError(
      'FRAME_TOO_LARGE',
      `a hello message of ${bytes.byteLength} bytes exceeds the limit of ${HELLO_BYTES_MAX}`,
    );
  const [wireVersion, nodeId, bootId, clusterName, version, level = 0, pathCost] =
    decodedArray(bytes);
  if (typeof wireVersion !== 'number' || !Number.isSafeInteger(wireVersion) || wireVersion < 1)
    throw badField('version');
  if (typeof level !== 'number' || !Number.isSafeInteger(level) || level < 0)
    throw badField('level');
  return {
    wireVersion,
    nodeId: text(nodeId, 'node id'),
    bootId: text(bootId, 'boot id'),
    clusterName: text(clusterName, 'cluster name'),
    version: text(version, 'software version'),
    level,
    ...(typeof pathCost === 'number' && { pathCost }),
  };
}

/**
 * Returns why two nodes are incompatible, or undefined if they are compatible. Both nodes get the
 * same result.
 */
export function refusal(
  own: Hello,
  other: Hello,
): 'version-mismatch' | 'cluster-name-mismatch' | undefined {
  if (other.clusterName !== own.clusterName) return 'cluster-name-mismatch';
  return other.wireVersion === own.wireVersion ? undefined : 'version-mismatch';
}

type Software = Pick<Hello, 'wireVersion' | 'version'>;

/**
 * Returns advice on which version to install on which node.
 * @param other Undefined if the other node's version is unknown.
 */
export function versionAdvice(own: Software, address: string, other: Software | undefined): string {
  const here = `this node, Skein ${own.version}`;
  if (other === undefined || other.wireVersion === own.wireVersion)
    return `the node at ${address} uses a different protocol version from ${here}: install the same version on both`;
  const there = `the node at ${address}, Skein ${other.version}`;
  return other.wireVersion > own.wireVersion
    ? `${here}, is too old for ${there}: install Skein ${other.version} here`
    : `${here}, is too new for ${there}: install Skein ${own.version} there`;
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

function badField(name: string): SkeinError {
  return new SkeinError('FRAME_INVALID', `the hello message has no valid ${name}`);
}
