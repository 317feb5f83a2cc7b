/** Chooses a node's certificate: the user's files, or a self-signed one in the data directory. */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import { SkeinError, isSkeinError, optionError } from '../../errors.ts';
import type { NodeOptions } from '../../options.ts';
import type { Observer } from '../../ports/observer.ts';
import { createSecretFile } from '../../io/key/secret-file.ts';
import { CertificateFiles, readPrivateKey, type CertificatePaths } from './certificate-files.ts';
import { issueSelfSigned } from './self-signed.ts';

type TlsOptions = Pick<
  NodeOptions,
  'tlsCert' | 'tlsKey' | 'tlsSelfSigned' | 'name' | 'httpHost' | 'httpAllowHost'
>;

/**
 * Returns the node's certificate, or undefined if HTTPS is off.
 * @throws SkeinError OPTION_INVALID
 */
export function loadNodeCertificate(
  options: TlsOptions,
  dataDir: string,
  observer: Observer,
): CertificateFiles | undefined {
  const { tlsCert = '', tlsKey = '', tlsSelfSigned = false } = options;
  if (tlsCert === '' && tlsKey === '')
    return tlsSelfSigned ? loadSelfSigned(options, dataDir, observer) : undefined;
  if (tlsSelfSigned)
    throw optionError(
      'tls-self-signed',
      '--tls-self-signed cannot be combined with --tls-cert or --tls-key; use only one certificate',
    );
  if (tlsCert === '' || tlsKey === '')
    throw optionError(
      tlsCert === '' ? 'tls-cert' : 'tls-key',
      '--tls-cert and --tls-key must be set together',
    );
  return new CertificateFiles({ cert: resolve(tlsCert), key: resolve(tlsKey) }, observer);
}

/** An existing certificate is never replaced, even if it is damaged, because clients have pinned it. */
function loadSelfSigned(
  options: TlsOptions,
  dataDir: string,
  observer: Observer,
): CertificateFiles {
  const paths = { cert: join(dataDir, 'tls.crt'), key: join(dataDir, 'tls.key') };
  try {
    if (!existsSync(paths.cert)) createSelfSigned(paths, hostsOf(options));
    return new CertificateFiles(paths, observer);
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    throw new SkeinError(error.code, error.message, {
      option: 'tls-self-signed',
      hint: `Restore the file, or delete tls.crt and tls.key in ${dataDir} to generate a certificate with a new fingerprint.`,
    });
  }
}

/** The key is written first, so a start that was interrupted between the two files can be repeated. */
function createSelfSigned(paths: CertificatePaths, hosts: readonly string[]): void {
  if (!existsSync(paths.key)) {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    createSecretFile(paths.key, String(privateKey.export({ type: 'pkcs8', format: 'pem' })).trim());
  }
  const certificate = issueSelfSigned(readPrivateKey(paths.key), hosts, Date.now());
  createSecretFile(paths.cert, certificate.trim());
}

/** Returns the names and addresses under which clients may reach this node. */
function hostsOf({ name, httpHost, httpAllowHost }: TlsOptions): string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map(({ address }) => address),
  );
  const hosts = [...httpAllowHost, hostname(), name, httpHost, 'localhost', '127.0.0.1', '::1'];
  return [...new Set([...hosts, ...addresses].map((host) => host.toLowerCase()))].filter(
    (host) => host !== '0.0.0.0' && host !== '::' && (isIP(host) !== 0 || /^[\w.-]+$/.test(host)),
  );
}
