/**
 * The stored form of encrypted text in a replicated table: `ROUND.KEY.CIPHERTEXT`. `KEY` is the
 * fingerprint of the cluster key. `ROUND` counts how often the text was resealed. It has a fixed
 * width, so that a merge, which compares two copies of a version as text, keeps the later round.
 */
import type { Sealer } from '../../ports/sealer.ts';

const ROUND_DIGITS = 6;

/** The row that a text belongs to. The text cannot be opened as part of any other row. */
export interface SealedPlace {
  readonly table: string;
  readonly key: string;
}

/** Encrypts text for one of the `sealedFields` of a table. */
export function sealText(sealer: Sealer, place: SealedPlace, text: string, round = 0): string {
  const ciphertext = sealer.seal(text, labelOf(place));
  return `${String(round).padStart(ROUND_DIGITS, '0')}.${sealer.keyId()}.${ciphertext}`;
}

/** Returns undefined if this node lacks the key, or if the text is damaged. */
export function openText(sealer: Sealer, place: SealedPlace, sealed: string): string | undefined {
  const [, keyId = '', ciphertext = ''] = sealed.split('.');
  return sealer.open(ciphertext, labelOf(place), keyId);
}

/** Encrypts a sealed text again with the current key. Returns undefined if it cannot be opened. */
export function resealText(sealer: Sealer, place: SealedPlace, sealed: string): string | undefined {
  const text = openText(sealer, place, sealed);
  const round = Number.parseInt(sealed, 10) + 1;
  return text === undefined ? undefined : sealText(sealer, place, text, round);
}

/** Returns the fingerprint of the key that a text is sealed with. */
export function keyIdOf(sealed: string): string {
  return sealed.split('.', 2)[1] ?? '';
}

function labelOf({ table, key }: SealedPlace): string {
  return `${table}/${key}`;
}
