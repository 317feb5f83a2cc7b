/**
 * Builds a `Content-Disposition` header for a file name with any characters (RFC 6266, RFC 8187).
 */

/** @param name The file name, or '' to let the browser choose. */
export function attachment(name: string): string {
  // A file name must not contain path separators.
  const plain = name.replaceAll(/[/\\]/g, '_');
  if (plain === '') return 'attachment';
  const ascii = plain.replaceAll(/[^ !#-$&-[\]-~]/g, '_');
  const encoded = encodeURIComponent(plain).replaceAll(
    /['()*]/g,
    (sign) => `%${sign.codePointAt(0)!.toString(16).toUpperCase()}`,
  );
  return `attachment; filename="${ascii}"; filename*=UTF-8''${encoded}`;
}
