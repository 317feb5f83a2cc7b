/** Validates and encodes a run that a trigger stores or starts. */
import { encodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { TRIGGER_SPEC_LENGTH_MAX } from '../../../records/automation/trigger-limits.ts';

export function tooLarge(length: number, lengthMax = TRIGGER_SPEC_LENGTH_MAX): SkeinError {
  const verb = lengthMax === TRIGGER_SPEC_LENGTH_MAX ? 'store' : 'start';
  return new SkeinError(
    'REQUEST_TOO_LARGE',
    `the compiled pipeline has ${length} characters, and a trigger can ${verb} ${lengthMax}`,
    { hint: 'Move long commands into script files, or replace similar modules with a `foreach`.' },
  );
}

export function encodeRun(spec: RunSpec, lengthMax = TRIGGER_SPEC_LENGTH_MAX): string {
  const problem = specProblem(spec);
  if (problem !== undefined) throw new SkeinError(problem.code, problem.message);
  const text = encodeStoredRun(spec);
  if (text.length > lengthMax) throw tooLarge(text.length, lengthMax);
  return text;
}
