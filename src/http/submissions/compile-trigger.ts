/** Compiles the text of a pipeline into what `POST /api/v1/triggers` registers. */
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import {
  compileRegistration,
  ignoredEventWarning,
  type Registration,
} from '../../pipeline/compile/registration.ts';
import { checked } from '../server/problem.ts';
import { compileTriggerBodySchema } from '../server/schemas.ts';
import { loadText, type SubmissionStore } from '../../io/submissions/compile-text.ts';
import { COMPILED_TRIGGER_BYTES_MAX } from '../../io/submissions/limits.ts';
import { parseSubmission } from './read.ts';
import { sentFilesOf } from '../../io/submissions/sent-files.ts';

/** @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE, and the errors of `compileRun`. */
export async function compileTriggerText(
  body: Uint8Array,
  place: SubmissionStore,
): Promise<Registration & { readonly warnings?: readonly string[] }> {
  const submission = checked(compileTriggerBodySchema, parseSubmission(body), 'The body');
  const { pipeline: text, file = 'pipeline.yaml', params = {}, from, local } = submission;
  const { pipeline, options } = await loadText(text, file, from, place, local !== undefined);
  // The parameters are checked afterwards, because a trigger may supply the required ones itself.
  const sent = local && (await sentFilesOf({ ...pipeline, params: {} }, {}, local, place));
  const warnings = new Set<string>();
  const compiled = await compileRegistration(pipeline, params, {
    ...options,
    place,
    onTableWarning: (warning) => void warnings.add(warning),
    ...(sent && { sent }),
  });
  const bytes = Buffer.byteLength(JSON.stringify(compiled));
  const ignored = ignoredEventWarning(pipeline.on);
  if (ignored !== undefined) warnings.add(ignored);
  if (bytes <= COMPILED_TRIGGER_BYTES_MAX)
    return { ...compiled, ...(warnings.size > 0 && { warnings: [...warnings] }) };
  throw new SkeinError(
    'REQUEST_TOO_LARGE',
    `${pipeline.name} is too large for a trigger: it compiles to ${sizeText(bytes)}`,
    { hint: 'Use `foreach` for similar modules, or move long commands into source files.' },
  );
}
