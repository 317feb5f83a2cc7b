/** The request key for the `key` that a caller has given a job. */

/** A longer key is sent as a digest. A node accepts 128 characters. */
const KEY_LENGTH_MAX = 120;

/**
 * Returns a caller's key as it is if an HTTP header can carry it, and otherwise its digest.
 * @param sha256 Returns the hash of a text in hexadecimal.
 */
export function encodedJobKey(key: string, sha256: (text: string) => string): string {
  if (key.length <= KEY_LENGTH_MAX && /^[\w.:-]+$/.test(key)) return key;
  // JSON keeps lone surrogates apart, which UTF-8 would not.
  return `sha256:${sha256(JSON.stringify(key))}`;
}
