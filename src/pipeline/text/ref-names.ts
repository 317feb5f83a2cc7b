/** Validates the names that are passed to git when a remote repository is fetched. */

/** The length of a branch or tag that is fetched. @limit pipeline */
export const REF_LENGTH_MAX = 1024;

/**
 * Whether git accepts the name of a branch or tag (see git-check-ref-format), and cannot take it
 * for an option or a refspec.
 */
export function isRefName(name: string): boolean {
  return (
    name.length <= REF_LENGTH_MAX &&
    name.isWellFormed() &&
    !/[\p{Cc} ~^:?*[\\]|\.\.|@\{|^[-+]|\.$|^@$/u.test(name) &&
    name.split('/').every((part) => part !== '' && !part.startsWith('.') && !part.endsWith('.lock'))
  );
}

/** Whether the text is a full SHA-1 or SHA-256 object ID. */
export function isObjectId(text: string): boolean {
  return /^(?:[\da-f]{40}|[\da-f]{64})$/.test(text);
}

/** Returns the short name of a branch or of a tag. Both are '' for any other ref. */
export function splitRef(ref: string): { readonly branch: string; readonly tag: string } {
  const below = (prefix: string): string =>
    ref.startsWith(prefix) ? ref.slice(prefix.length) : '';
  return { branch: below('refs/heads/'), tag: below('refs/tags/') };
}
