/** How a browser is told to save what it gets, and under which name, whatever signs that has (RFC 6266, RFC 8187). */

/** @param name '' = the browser's own choice. */
export function attachment(name: string): string {
  // What a path is made of has no place in a name.
  const plain = name.replaceAll(/[/\\]/g, '_');
  if (plain === '') return 'attachment';
  const ascii = plain.replaceAll(/[^ !#-$&-[\]-~]/g, '_');
  const encoded = encodeURIComponent(plain).replaceAll(
    /['()*]/g,
    (sign) => `%${sign.codePointAt(0)!.toString(16).toUpperCase()}`,
  );
  return `attachment; filename="${ascii}"; filename*=UTF-8''${encoded}`;
}
