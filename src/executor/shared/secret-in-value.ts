import type { Json } from '../../records/json.ts';
import type { SecretMask } from './secret-mask.ts';

/** Returns the name of a secret that occurs in a value or its keys. */
export function secretInValue(value: Json, mask: SecretMask): string | undefined {
  const texts = textsIn(value, []);
  // One search rules out nearly every value. No quoting or colour code extends past an empty line.
  if (mask.nameIn(texts.join('\n\n')) === undefined) return undefined;
  return texts.map((text) => mask.nameIn(text)).find(Boolean);
}

/** Appends the keys and scalars of a value to `texts`. */
function textsIn(value: Json, texts: string[]): string[] {
  if (typeof value !== 'object' || value === null) texts.push(String(value));
  else {
    if (!Array.isArray(value)) for (const key of Object.keys(value)) texts.push(key);
    for (const member of Object.values(value)) textsIn(member, texts);
  }
  return texts;
}
