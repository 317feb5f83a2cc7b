/**
 * Names system errors. libuv has no name for some of them, so Node.js reports an exceeded quota with
 * the code "Unknown system error -122". Compare `systemErrorName(error)` instead of `error.code`.
 */

interface UnnamedError {
  readonly name: string;
  readonly meaning: string;
}

const QUOTA: UnnamedError = { name: 'EDQUOT', meaning: 'disk quota exceeded' };
const STALE: UnnamedError = { name: 'ESTALE', meaning: 'stale file handle' };

/**
 * The numbers of Linux, and those of macOS and the BSDs. One table serves both, because no file
 * operation returns the other system's numbers.
 */
const UNNAMED: ReadonlyMap<number, UnnamedError> = new Map([
  [122, QUOTA],
  [116, STALE],
  [69, QUOTA],
  [70, STALE],
]);

/** Node.js puts this text in the code, and twice in the message: as the name and as the meaning. */
const UNKNOWN = /Unknown system error -(\d+)(: Unknown system error -\d+)?/g;

/** Returns the name of a system error, such as `ENOSPC`, or '' if the error has no code. */
export function systemErrorName(error: unknown): string {
  const code = (error as { readonly code?: unknown } | null | undefined)?.code;
  return typeof code === 'string' ? withSystemErrorNames(code) : '';
}

/** Rewrites the message of an unnamed error in the form that Node.js gives to all others. */
export function withSystemErrorNames(text: string): string {
  return text.replaceAll(UNKNOWN, (unknown: string, number: string, repeated?: string) => {
    const error = UNNAMED.get(Number(number));
    if (error === undefined) return unknown;
    return repeated === undefined ? error.name : `${error.name}: ${error.meaning}`;
  });
}
