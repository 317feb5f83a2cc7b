/** Lists the blobs of a streaming run whose files the cluster need not keep. */
import { FOREACH_ITEMS_MAX } from '../../../records/limits.ts';
import type { UploadWindow } from '../../../records/upload.ts';
import type { Cid } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { own } from '../../lib/own.ts';
import { blobsOf, filesOfParam, listBlobsOf, type BlobRef } from '../spec/files/files.ts';
import { execRowOf } from '../spec/lists/exec-rows.ts';
import { submittedRows } from '../spec/lists/rows.ts';
import { isDelivered, isSpent } from '../state/files/delivery.ts';
import { uploadOf, uploadTimeOf } from '../state/requests/uploads.ts';
import { isRunFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';

export interface SpentRoot extends BlobRef {
  /** The log time since which the files are spent. */
  readonly at: number;
  /** For a list, the positions of the files that are still needed. */
  readonly held: readonly number[];
}

export interface StreamedRoots {
  /** Spent outputs and trees of items. Another reference of the same run to the files overrules this. */
  readonly spent: readonly SpentRoot[];
  /** The submitted lists, whose files the client can send again. */
  readonly lists: readonly SpentRoot[];
  /** What the items inside the window need besides those lists. */
  readonly needed: readonly BlobRef[];
}

export function streamedRoots(state: CellState, run: RunRecord): StreamedRoots {
  const spent = run.streams ? run.modules.flatMap(spentOutputs) : [];
  const upload = uploadOf(state, run.requestKey);
  if (upload?.windows === undefined) return { spent, lists: [], needed: [] };
  const at = Math.max(uploadTimeOf(state, run.requestKey), run.finishedAt);
  const heldByList = new Map(upload.lists.map(({ cid }) => [cid, [] as number[]]));
  const needed: BlobRef[] = [];
  for (const window of isRunFinal(run.phase) ? [] : upload.windows) {
    const module = run.spec.modules[window.module];
    if (module === undefined) continue;
    const held = heldItems(state, run, window);
    const source = module.foreach?.source;
    const list = source?.type === 'param' ? filesOfParam(run.spec.params, source.param) : undefined;
    for (const item of held) heldByList.get(list?.cid ?? '')?.push(item);
    for (const [item, row] of submittedRows(module).entries()) {
      const tree = execRowOf(row)?.tree;
      for (const ref of tree === undefined ? [] : blobsOf(tree))
        if (ref.tree && !held.has(item)) spent.push({ ...ref, at, held: [] });
        else needed.push(ref);
    }
  }
  const lists = Array.from(heldByList, ([cid, held]) => ({
    cid: cid as Cid,
    tree: true,
    at,
    held,
  }));
  return { spent, lists, needed };
}

/** Returns the blobs that describe the delivered files of a run's cached results. */
export function publishedLists({ streams, modules }: RunRecord): BlobRef[] {
  if (!streams) return [];
  return modules.flatMap(({ cacheKey, outcome }) =>
    Object.entries(outcome?.files ?? {}).flatMap(([output, files]) =>
      cacheKey !== '' && isSpent(outcome!, output) ? listBlobsOf(files) : [],
    ),
  );
}

function spentOutputs({ outcome }: ModuleRecord): SpentRoot[] {
  if (outcome?.delivery === undefined) return [];
  const { at, outputs } = outcome.delivery;
  return outputs.flatMap((output) => {
    const ref = own(outcome.files, output);
    return ref === undefined ? [] : [{ cid: ref.cid, tree: ref.kind === 'tree', at, held: [] }];
  });
}

/** Returns the items inside a window that may still have to run. */
function heldItems(state: CellState, run: RunRecord, { module, end }: UploadWindow): Set<number> {
  if (mutant(state.hooks, 'undelivered-inputs-spent')) return new Set();
  const expansion = run.expansions.get(module);
  const held = new Set<number>();
  for (let position = 0; position < Math.min(end, FOREACH_ITEMS_MAX); position++) {
    const isListed = expansion !== undefined && position < expansion.count;
    const item = isListed ? run.modules[expansion.first + position] : undefined;
    if (item === undefined || !isDelivered(item)) held.add(position);
  }
  return held;
}
