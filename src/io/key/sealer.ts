/** Encrypts with AES-256-GCM, under keys that are derived from the cluster keys of a keyring. */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import type { Sealer } from '../../ports/sealer.ts';
import { fingerprintOf } from './cluster-key.ts';
import type { Keyring } from './keyring.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';

const CIPHER = 'aes-256-gcm';
/** Stored ciphertexts depend on this text. */
const KEY_INFO = 'skein sealed text v1';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

type Keys = Pick<Keyring, 'key' | 'earlierKeys' | 'pending'>;

/** A ciphertext is the nonce, the encrypted UTF-8 bytes and the tag, in base64url. */
export class KeyringSealer implements Sealer {
  readonly #keyring: Keys;
  readonly #fingerprints = new Map<string, string>();

  constructor(keyring: Keys) {
    this.#keyring = keyring;
  }

  keyId(): string {
    return this.#idOf(this.#keyring.key);
  }

  earlierKeyIds(): string[] {
    return this.#keyring.earlierKeys.map((key) => this.#idOf(key));
  }

  seal(text: string, label: string): string {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, derivedKey(this.#keyring.key), nonce);
    cipher.setAAD(Buffer.from(label));
    const parts = [nonce, cipher.update(text, 'utf8'), cipher.final(), cipher.getAuthTag()];
    return Buffer.concat(parts).toString('base64url');
  }

  open(ciphertext: string, label: string, keyId: string): string | undefined {
    const { key: current, earlierKeys, pending } = this.#keyring;
    // Other nodes may already use the key of a rotation that is still pending here.
    const keys = [current, ...earlierKeys, ...(pending === undefined ? [] : [pending.key])];
    const key = keys.find((one) => this.#idOf(one) === keyId);
    const bytes = Buffer.from(ciphertext, 'base64url');
    if (key === undefined || bytes.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const decipher = createDecipheriv(CIPHER, derivedKey(key), bytes.subarray(0, NONCE_BYTES));
    decipher.setAAD(Buffer.from(label)).setAuthTag(bytes.subarray(-TAG_BYTES));
    try {
      const start = decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES));
      return Buffer.concat([start, decipher.final()]).toString('utf8');
    } catch {
      return undefined;
    }
  }

  #idOf(key: string): string {
    return getOrCreate(this.#fingerprints, key, () => fingerprintOf(key));
  }
}

function derivedKey(clusterKey: string): Buffer {
  const material = Buffer.from(clusterKey, 'base64url');
  return Buffer.from(hkdfSync('sha256', material, new Uint8Array(0), KEY_INFO, KEY_BYTES));
}
