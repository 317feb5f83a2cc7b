/**
 * Names system errors. libuv has no name for some of them, so Node.js reports an exceeded quota with
 * the code "Unknown system error -122", or "UNKNOWN" after a synchronous write. Compare
 * `systemErrorName(error)` instead of `error.code`.
 */
import { unnamedSystemError, withSystemErrorNames } from '../../errors.ts';

/** Returns the name of a system error, such as `ENOSPC`, or '' if the error has no code. */
export function systemErrorName(error: unknown): string {
  const code = (error as { readonly code?: unknown } | null | undefined)?.code;
  if (typeof code !== 'string') return '';
  return unnamedSystemError(error)?.name ?? withSystemErrorNames(code);
}
