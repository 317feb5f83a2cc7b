/** Adds the remedy to an error's message, which is all that most programs print. */
import { hintOf } from '../../error-hints.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';

/** These replace the hints that name flags of the command line. */
const CLIENT_HINTS: Partial<Record<ErrorCode, string>> = {
  API_UNREACHABLE:
    'Start a node with `npx skein` in another terminal, or name one with connect({ api }) or SKEIN_API. `runLocally` needs no node.',
  REQUEST_KEY_USED:
    'This `key` belongs to another task, pipeline or input. Use a new one only for new work.',
  RUN_NOT_FOUND:
    'Use the `id` of the run, not its `key`. `skein runs history` lists the runs that have expired.',
  OPTION_INVALID: '',
  REQUEST_INVALID: '',
  PIPELINE_INVALID: '',
};

export function withHint(error: unknown): unknown {
  if (!isSkeinError(error)) return error;
  const { code, message, data, cause } = error;
  const { hint: own = hintOf(code), ...rest } = data;
  const hint = own === hintOf(code) ? (CLIENT_HINTS[code] ?? own) : own;
  if (typeof hint !== 'string' || hint === '') return error;
  return new SkeinError(code, `${message}\n${hint}`, rest, cause === undefined ? {} : { cause });
}

export function throwWithHint(error: unknown): never {
  throw withHint(error);
}
