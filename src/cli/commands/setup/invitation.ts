/**
 * Encodes what a host needs to join a cluster as one word that no shell has to quote: a prefix,
 * then the key, the settings and a checksum in base64url. Errors never contain the word.
 */
import { createHash } from 'node:crypto';
import { SkeinError, usageError } from '../../../errors.ts';
import { CLUSTER_KEY_BYTES, formatKey, parseKey } from '../../../io/key/cluster-key.ts';

export interface Invitation {
  /** The cluster key. Secret. */
  readonly key: string;
  readonly clusterName: string;
  /** The timing profile, which must be the same on all nodes. */
  readonly profile: string;
  /** The `host:port` addresses of some members, beginning with the inviter's best. */
  readonly addresses: readonly string[];
}

const PREFIX = 'skein1_';
const CHECKSUM_BYTES = 4;
export const INVITATION_LENGTH_MAX = 4096;

export function encodeInvitation({ key, clusterName, profile, addresses }: Invitation): string {
  const settings = Buffer.from([clusterName, profile, ...addresses].map(escaped).join(' '));
  const body = Buffer.concat([parseKey(key, 'The key'), settings]);
  return PREFIX + Buffer.concat([body, checksum(body)]).toString('base64url');
}

/**
 * @param text The word, or the whole line that `skein invite` printed. White space is ignored,
 * because terminals and mail programs break long lines. So are quotes and a final full stop.
 * @throws SkeinError OPTION_INVALID
 */
export function decodeInvitation(text: string): Invitation {
  const word = text
    .replace(/^.*?\bjoin\s/s, '')
    .replaceAll(/[\s\p{Quotation_Mark}\p{Cf}`]/gu, '')
    .replace(/[.,;]$/, '');
  if (word === '') throw invalid('No invitation was given');
  if (!word.startsWith(PREFIX))
    throw invalid(
      /^skein\d+_/.test(word)
        ? 'The invitation is mistyped, or comes from a newer version of Skein'
        : `This is not an invitation, which begins with "${PREFIX}"`,
    );
  const encoded = word.slice(PREFIX.length, INVITATION_LENGTH_MAX);
  const odd = /[^\w-]/u.exec(encoded)?.[0];
  if (odd !== undefined)
    throw invalid(`The invitation is mistyped: it cannot contain ${JSON.stringify(odd)}`);
  const bytes = Buffer.from(encoded, 'base64url');
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  const [clusterName = '', profile = '', ...addresses] = body
    .toString('utf8', CLUSTER_KEY_BYTES)
    .split(' ')
    .map((field) => field.replaceAll('%20', ' '));
  // Decoding skips invalid characters and spare bits, so the text is compared too.
  const isIntact =
    bytes.toString('base64url') === encoded && checksum(body).equals(bytes.subarray(body.length));
  if (!isIntact || addresses.length === 0)
    throw invalid('The invitation is incomplete or mistyped: its checksum does not match');
  return { key: formatKey(body.subarray(0, CLUSTER_KEY_BYTES)), clusterName, profile, addresses };
}

/** An embedding program may choose a cluster name with spaces. */
function escaped(field: string): string {
  return field.replaceAll(' ', '%20');
}

function checksum(body: Uint8Array): Buffer {
  return createHash('sha256').update(body).digest().subarray(0, CHECKSUM_BYTES);
}

function invalid(message: string): SkeinError {
  return usageError(
    message,
    'Run `skein invite` on a host of the cluster, and copy the whole line that it prints.',
  );
}
