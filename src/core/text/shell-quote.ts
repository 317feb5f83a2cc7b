/** Quotes text for a POSIX shell. */

/** Quotes any text as one word. Stored commands contain the result, so it must not change. */
export function singleQuote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** Quotes an argument, if necessary, for a command that users copy into a shell. */
export function shellQuote(text: string): string {
  return /^[\w./@%+:,-]+$/.test(text) ? text : singleQuote(text);
}

/** Quotes a file name for the shell, prefixing `./` if it could be mistaken for an option. */
export function shellQuoteFile(name: string): string {
  return shellQuote(name.startsWith('-') ? `./${name}` : name);
}

/** Returns the text from which `singleQuote` made the first word of `code`, if it did. */
export function firstSingleQuoted(code: string): string | undefined {
  return /^'((?:[^']|'\\'')*)'(?: |$)/
    .exec(code)?.[1]
    ?.replaceAll(singleQuote("'").slice(1, -1), "'");
}
