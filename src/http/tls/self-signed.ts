/**
 * Issues a self-signed X.509 server certificate (RFC 5280). Node.js can sign data but cannot build
 * a certificate, so this file encodes the few DER structures that one needs.
 */
import { X509Certificate, createPublicKey, randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIP, isIPv4 } from 'node:net';

const DAY_MS = 24 * 3600 * 1000;
/** Clients pin the certificate, so it must not need renewal during the life of the node. */
const VALID_MS = 30 * 365 * DAY_MS;

const tags = {
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
} as const;

/** Object identifiers, already encoded. */
const objectIds = {
  ecdsaWithSha256: '2a8648ce3d040302',
  commonName: '550403',
  subjectAltName: '551d11',
  basicConstraints: '551d13',
  extendedKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
} as const;

/**
 * Returns a certificate in PEM format. It is not a certificate authority, so a client that trusts
 * it trusts nothing else.
 * @param key An elliptic-curve private key.
 * @param hosts The ASCII host names and IP addresses for which the certificate is valid.
 * @param now The current time in Unix milliseconds.
 */
export function issueSelfSigned(key: KeyObject, hosts: readonly string[], now: number): string {
  // The first byte keeps the serial number positive and free of leading zeros.
  const serial = Buffer.concat([Buffer.of(1), randomBytes(15)]);
  // Clients look up trusted certificates by subject, so each node needs its own.
  const commonName = der(tags.utf8String, Buffer.from(`Skein ${serial.toString('hex', 1, 9)}`));
  const subject = sequence(der(tags.set, sequence(objectId('commonName'), commonName)));
  const algorithm = sequence(objectId('ecdsaWithSha256'));
  const body = sequence(
    der(tags.version, der(tags.integer, Buffer.of(2))),
    der(tags.integer, serial),
    algorithm,
    subject,
    // Validity starts a day early, for clients whose clock is behind.
    sequence(time(now - DAY_MS), time(now + VALID_MS)),
    subject,
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
    der(
      tags.extensions,
      sequence(
        extension('basicConstraints', sequence()),
        extension('extendedKeyUsage', sequence(objectId('serverAuth'))),
        extension('subjectAltName', sequence(...hosts.map(alternativeName))),
      ),
    ),
  );
  const signature = der(tags.bitString, Buffer.of(0), sign('sha256', body, key));
  return new X509Certificate(sequence(body, algorithm, signature)).toString();
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const digits: number[] = [];
  for (let rest = content.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(tags.sequence, ...parts);
}

function objectId(name: keyof typeof objectIds): Buffer {
  return der(tags.objectId, Buffer.from(objectIds[name], 'hex'));
}

function extension(name: keyof typeof objectIds, value: Uint8Array): Buffer {
  return sequence(objectId(name), der(tags.octetString, value));
}

/** RFC 5280 requires a two-digit year before 2050, and a four-digit year from then on. */
function time(unixMs: number): Buffer {
  const date = new Date(unixMs);
  const text = date.toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  return date.getUTCFullYear() < 2050
    ? der(tags.utcTime, Buffer.from(text.slice(2)))
    : der(tags.generalizedTime, Buffer.from(text));
}

function alternativeName(host: string): Buffer {
  return isIP(host) === 0
    ? der(tags.dnsName, Buffer.from(host))
    : der(tags.ipAddress, addressBytes(host));
}

function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // URL parsing rewrites an embedded IPv4 address as hexadecimal groups.
  const canonical = new URL(`http://[${address.replace(/%.*/, '')}]`).hostname.slice(1, -1);
  const [head = '', tail = ''] = canonical
    .split('::')
    .map((part) => part.replaceAll(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')));
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex');
}
