/** Checks the size of a run before it is submitted. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import { RUN_BYTES_MAX } from '../../protocol/limits.ts';
import { encodeSpec } from '../../protocol/spec-codec.ts';
import { SUBMISSION_BYTES_MAX } from './limits.ts';

/** The hint for a run that is too large. */
export const TOO_LARGE_HINT =
  'Split it into several runs, use `foreach` for modules that differ only in a value, or move long commands into files.';

/** @throws SkeinError REQUEST_TOO_LARGE with the size and the limit. */
export function checkSize(spec: RunSpec): void {
  const count = `${spec.modules.length} modules`;
  const body = Buffer.byteLength(JSON.stringify({ spec }));
  if (body > SUBMISSION_BYTES_MAX) throw tooLarge(count, body, SUBMISSION_BYTES_MAX);
  const { byteLength } = encodeSpec(spec);
  if (byteLength > RUN_BYTES_MAX) throw tooLarge(count, byteLength, RUN_BYTES_MAX);
}

function tooLarge(count: string, size: number, sizeMax: number): SkeinError {
  return new SkeinError(
    'REQUEST_TOO_LARGE',
    `The run is too large to submit: its ${count} take ${sizeText(size)}, but the limit is ${sizeText(sizeMax)}`,
    { hint: TOO_LARGE_HINT },
  );
}
