/** Fetches the checkpoint to resume from. If that fails, the module starts from the beginning. */
import type { FilesRef, FileTree } from '../../../core/cell/spec/types.ts';
import type { Flow } from '../../flow.ts';
import { namesOf } from '../claim-files.ts';
import type { Fetcher } from '../fetcher.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const checkpointStep: PreparationStep = {
  applies: ({ given }) => given.checkpoint !== null,

  *prepare(execution, { claim, tools, fetcher }): Flow<StepResult> {
    const tree = yield* fetchCheckpoint(fetcher, claim.given.checkpoint!);
    if (tree instanceof Error) {
      const { runId, spec } = execution;
      const message = `restarting ${spec.name} from the beginning, because its checkpoint could not be fetched: ${tree.message}`;
      tools.context.note('warn', 'checkpoint-lost', message, { runId, module: spec.name });
      return { execution };
    }
    return { execution: { ...execution, checkpoint: tree.files, checkpointFolders: tree.folders } };
  },
};

function* fetchCheckpoint(fetcher: Fetcher, checkpoint: FilesRef): Flow<FileTree | Error> {
  const missingList = yield* fetcher.fetchBlobs(namesOf(checkpoint));
  if (missingList !== undefined) return missingList.error;
  const tree = yield* fetcher.readList(checkpoint);
  if (tree instanceof Error) return tree;
  const missingFile = yield* fetcher.fetchFiles(tree.files);
  return missingFile === undefined ? tree : missingFile.error;
}
