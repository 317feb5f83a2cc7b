/** The positional form of a module's error, which messages, the log and snapshots share. */
import type { ModuleError } from '../types.ts';

/** The fields after the message are written only if one is set. */
export function errorFields({ code, message, step, keptDirectory }: ModuleError): string[] {
  return (step ?? keptDirectory) === undefined
    ? [code, message]
    : [code, message, step ?? '', keptDirectory ?? ''];
}

/** Builds an error from its fields. An empty `step` or `keptDirectory` means that there is none. */
export function moduleError(
  code: string,
  message: string,
  step = '',
  keptDirectory = '',
): ModuleError {
  return {
    code,
    message,
    ...(step === '' ? {} : { step }),
    ...(keptDirectory === '' ? {} : { keptDirectory }),
  };
}
