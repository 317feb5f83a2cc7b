/** Quotes an argument, if necessary, for a command that users copy into a shell. */
export function shellQuote(text: string): string {
  return /^[\w./@%+:,-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** Quotes a file name for the shell, prefixing `./` if it could be mistaken for an option. */
export function shellQuoteFile(name: string): string {
  return shellQuote(name.startsWith('-') ? `./${name}` : name);
}
