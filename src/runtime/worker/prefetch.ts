/** Fetches the code and inputs of a claim that is still queued. */
import type { FilesRef, FileTree } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import type { Execution } from '../../ports/executor.ts';
import { run, type Flow } from '../flow.ts';
import { codeBlobsOf, EMPTY_TREE, namesOf, refsOf, type ClaimFiles } from './claim-files.ts';
import { Fetcher, isSmallRef, type FetchTools } from './fetcher.ts';

/**
 * Failures are ignored, because the preparation of the execution fetches everything again.
 * @returns A function that cancels the fetches that no execution has joined.
 */
export function prefetch(tools: FetchTools, execution: Execution, given: ClaimFiles): () => void {
  const code = codeBlobsOf(execution);
  let isWanted = true;
  let abandon: (() => void) | undefined;
  if (code.length > 0 || refsOf(given).length > 0) {
    const fetcher = new Fetcher(tools, given, (latest) => void (abandon = latest), 'ahead');
    run(fetchAbsent(tools, fetcher, execution.runId, given, code), { wanted: () => isWanted });
  }
  return () => {
    isWanted = false;
    abandon?.();
  };
}

function* fetchAbsent(
  { blobs, recent }: FetchTools,
  fetcher: Fetcher,
  runId: string,
  given: ClaimFiles,
  code: readonly FilesRef[],
): Flow {
  const isAbsent = (cid: Cid): boolean => blobs.get(cid) === undefined;
  const refs = refsOf(given);
  const named = [...code, ...refs];
  const names = named.flatMap(namesOf).filter(isAbsent);
  if (names.length > 0 && (yield* fetcher.fetchBlobs(names, named.every(isSmallRef)))) return;
  const lists: FileTree[] = [];
  for (const ref of refs) {
    const list = ref.share === undefined ? yield* fetcher.readList(ref) : EMPTY_TREE;
    if (list instanceof Error) return;
    lists.push(list);
  }
  const source = given.item?.source;
  const file = source?.type === 'file' ? lists.pop()!.files[source.position] : undefined;
  const files = lists
    .filter((list) => !recent.isChecked(list, runId))
    .flatMap((list) => list.files)
    .concat(file ?? [])
    .filter(({ cid }) => isAbsent(cid));
  if (files.length > 0) yield* fetcher.fetchFiles(files);
}
