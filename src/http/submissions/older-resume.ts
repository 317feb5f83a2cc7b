/** Warns a client that sends no `resumes.repeated` if its resume repeats approved work. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import { inSlices } from '../../io/in-slices.ts';
import {
  hasApproval,
  oldApprovalText,
  repeatsOnOldApproval,
} from '../../pipeline/compile/partial-runs/old-approvals.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { SubmitAnswer } from '../../runtime/api.ts';
import { resumingSpec } from '../../runtime/client/chains/resuming-spec.ts';
import type { ServedApi } from '../../runtime/node-api.ts';
import { pickModules, withRun } from '../views/lazy-reads.ts';

/** A refusal would also hit that client's `--rerun`, which looks the same as an edit. */
export async function olderResumeWarnings(
  api: ServedApi,
  run: RunSpec | EncodedSpec,
  { runId, duplicate }: SubmitAnswer,
): Promise<string[]> {
  if (duplicate) return [];
  const spec = 'bytes' in run ? await inSlices((slice) => resumingSpec(run.bytes, slice)) : run;
  if (spec?.resumes === undefined || spec.resumes.repeated !== undefined || !hasApproval(spec))
    return [];
  try {
    return await withRun(api, spec.resumes.run, {}, async (view) => {
      const earlier = await pickModules(view, ({ name, phase, item }) => ({ name, phase, item }));
      const names = repeatsOnOldApproval(spec, earlier);
      if (names.length === 0) return [];
      return [
        `${oldApprovalText(names, view.shortId)}. Unless you asked for that with \`--rerun\`, stop it with \`skein runs cancel ${runId}\`, and resume with \`--reuse\`. An upgraded command line prevents such a repeat.`,
      ];
    });
  } catch (error) {
    // The run has been accepted, so the request must not fail.
    if (!isSkeinError(error)) throw error;
    return [`could not check whether this run repeats approved work: ${error.message}`];
  }
}
