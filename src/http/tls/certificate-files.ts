/** Reads and validates the certificate and key that HTTPS uses, and notices when they are renewed. */
import { X509Certificate, createPrivateKey, type KeyObject } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { SkeinError } from '../../errors.ts';
import type { Observer } from '../../ports/observer.ts';
import { secretFileWarnings } from '../../io/key/secret-file.ts';

const PEM_BYTES_MAX = 1024 * 1024;

export interface CertificatePaths {
  readonly cert: string;
  readonly key: string;
}

export interface Certificate {
  /** The certificate chain and the private key, in PEM format. The key is secret. */
  readonly pem: { readonly cert: string; readonly key: string };
  /** The first certificate of the chain, which identifies the server. */
  readonly leaf: X509Certificate;
}

export class CertificateFiles {
  readonly #paths: CertificatePaths;
  readonly #observer: Observer;
  /** The state of the files when they were last read, whether or not they were valid. */
  #stamp: string;
  #current: Certificate;

  /** @throws SkeinError OPTION_INVALID */
  constructor(paths: CertificatePaths, observer: Observer) {
    this.#paths = paths;
    this.#observer = observer;
    this.#stamp = stampOf(paths);
    this.#current = this.#read();
  }

  /**
   * Returns the certificate to serve, and reads the files again if they have changed. Invalid files
   * leave the previous certificate in use, because a renewal replaces the two files one at a time.
   */
  current(): Certificate {
    const stamp = stampOf(this.#paths);
    if (stamp === this.#stamp) return this.#current;
    this.#stamp = stamp;
    try {
      this.#current = this.#read();
      this.#observer.notify({
        level: 'info',
        event: 'tls-reloaded',
        message: `reloaded the TLS certificate ${this.#paths.cert}; its fingerprint is ${this.#current.leaf.fingerprint256}`,
      });
    } catch (error) {
      this.#warn(`still serving the previous TLS certificate. ${(error as Error).message}`);
    }
    return this.#current;
  }

  #read(): Certificate {
    const certificate = readCertificate(this.#paths);
    for (const warning of secretFileWarnings(this.#paths.key, 'TLS key')) this.#warn(warning);
    // An expired certificate must not keep the node from starting, because runs do not depend on it.
    const { validTo } = certificate.leaf;
    if (Date.parse(validTo) < Date.now())
      this.#warn(`the TLS certificate ${this.#paths.cert} expired on ${validTo}; renew it`);
    return certificate;
  }

  #warn(message: string): void {
    this.#observer.notify({ level: 'warn', event: 'tls-certificate', message });
  }
}

/** Returns the DNS names in a certificate, without wildcards. */
export function hostNamesOf({ leaf }: Certificate): string[] {
  return (leaf.subjectAltName ?? '')
    .split(', ')
    .flatMap((entry) => /^DNS:([\w.-]+)$/.exec(entry)?.[1] ?? []);
}

/** @throws SkeinError OPTION_INVALID */
export function readPrivateKey(path: string): KeyObject {
  const pem = readPem(path, 'key');
  if (pem.includes('ENCRYPTED'))
    throw invalid('key', path, 'is protected by a passphrase', 'Decrypt it with `openssl pkey`.');
  try {
    return createPrivateKey(pem);
  } catch {
    throw invalid('key', path, 'does not contain a private key in PEM format');
  }
}

function readCertificate(paths: CertificatePaths): Certificate {
  const cert = readPem(paths.cert, 'cert');
  let leaf: X509Certificate;
  try {
    leaf = new X509Certificate(cert);
  } catch {
    throw invalid('cert', paths.cert, 'does not contain a certificate in PEM format');
  }
  const key = readPrivateKey(paths.key);
  if (!leaf.checkPrivateKey(key))
    throw invalid('key', paths.key, `does not belong to the first certificate in ${paths.cert}`);
  const pem = { cert, key: String(key.export({ type: 'pkcs8', format: 'pem' })) };
  try {
    createSecureContext(pem);
  } catch (error) {
    throw invalid('cert', paths.cert, `cannot be used: ${(error as Error).message}`);
  }
  return { pem, leaf };
}

function readPem(path: string, kind: keyof CertificatePaths): string {
  try {
    const found = statSync(path);
    if (found.isFile() && found.size <= PEM_BYTES_MAX) return readFileSync(path, 'utf8');
  } catch (error) {
    throw invalid(kind, path, `cannot be read: ${(error as Error).message}`);
  }
  throw invalid(kind, path, `is not a regular file of at most ${PEM_BYTES_MAX} bytes`);
}

function stampOf({ cert, key }: CertificatePaths): string {
  const stamp = (path: string): string => {
    try {
      const { ino, size, ctimeMs } = statSync(path);
      return `${ino}:${size}:${ctimeMs}`;
    } catch {
      return 'unreadable';
    }
  };
  return `${stamp(cert)} ${stamp(key)}`;
}

function invalid(
  kind: keyof CertificatePaths,
  path: string,
  problem: string,
  hint = 'HTTPS needs a certificate and its private key in PEM format. See `skein help --tls-cert`.',
): SkeinError {
  const what = kind === 'key' ? 'key' : 'certificate';
  return new SkeinError('OPTION_INVALID', `The TLS ${what} ${path} ${problem}`, {
    option: `tls-${kind}`,
    hint,
  });
}
