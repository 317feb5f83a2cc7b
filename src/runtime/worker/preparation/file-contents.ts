/** Fetches the content of the listed files, apart from lists that were checked a moment ago. */
import { totalSize } from '../../../core/lib/total-size.ts';
import { sizeText } from '../../../core/text/size.ts';
import { isSkeinError } from '../../../errors.ts';
import { INPUT_BYTES_OUTPUT, type InputFile } from '../../../ports/executor.ts';
import type { Flow } from '../../flow.ts';
import { failureOf } from './failure.ts';
import type { PreparationStep, StepFailure, StepResult } from './step.ts';

export const fileContentsStep: PreparationStep = {
  applies: ({ refs }) => refs.length > 0,

  // Without files, the step only waits for one turn of the event loop.
  runsWithOthers: true,

  *prepare(execution, { claim, tools: { recent }, found, fetcher }): Flow<StepResult> {
    const unchecked = found.lists.filter((list) => !recent.isChecked(list, execution.runId));
    const endCheck = recent.beginCheck(unchecked, execution.runId);
    const files = unchecked.flatMap((list) => list.files);
    if (found.itemFile !== undefined) files.push(found.itemFile);
    const missing = yield* fetcher.fetchFiles(files);
    if (missing !== undefined) {
      const failure = failureOf(claim, missing);
      if (!isSkeinError(missing.error, 'BLOB_DISK_FULL')) return failure;
      const all = [...found.lists.flatMap((list) => list.files), found.itemFile ?? []].flat();
      return withInputSize(failure, all);
    }
    endCheck();
    return { execution };
  },
};

/** The leader compares the size with the quotas of all nodes, and users see it while they wait. */
function withInputSize({ error }: StepFailure, files: readonly InputFile[]): StepFailure {
  const stored = files.filter(({ realPath }) => realPath === undefined);
  const bytes = totalSize([...new Map(stored.map((file) => [file.cid, file])).values()]);
  const message = `its inputs have ${sizeText(bytes)}, and there is ${error.message}`;
  return { error: { ...error, message }, values: { [INPUT_BYTES_OUTPUT]: bytes } };
}
