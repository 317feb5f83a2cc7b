/** A sealer that only scrambles text, but refuses a missing key or a wrong label as the real one does. */
import type { Sealer } from '../../src/ports/sealer.ts';

export class SimSealer implements Sealer {
  /** The fingerprints of the machine's keys. The last one is current. */
  readonly keys: string[] = ['key0'];

  keyId(): string {
    return this.keys.at(-1)!;
  }

  earlierKeyIds(): string[] {
    return this.keys.slice(0, -1);
  }

  seal(text: string, label: string): string {
    return hex(`${this.keyId()} ${label} ${text}`);
  }

  open(ciphertext: string, label: string, keyId: string): string | undefined {
    const start = hex(`${keyId} ${label} `);
    if (!this.keys.includes(keyId) || !ciphertext.startsWith(start)) return undefined;
    const pairs = ciphertext.slice(start.length).match(/../g) ?? [];
    return new TextDecoder().decode(Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16)));
  }
}

function hex(text: string): string {
  const bytes = new TextEncoder().encode(text);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
