/** Lists the files that each item of a batch needs on the nodes. */
import { blobsOf, filesOfParam } from '../../../../core/cell/spec/files/files.ts';
import { execRowOf } from '../../../../core/cell/spec/lists/exec-rows.ts';
import { submittedRows } from '../../../../core/cell/spec/lists/rows.ts';
import type { Cid } from '../../../../core/lib/ids.ts';
import { ITEM_TREES_PREFIX } from '../../../../io/blobs/item-trees.ts';
import { DeferredUploads } from '../../../../io/blobs/upload/deferred-uploads.ts';
import type { StreamedFiles, StreamedItem } from '../../../../io/blobs/upload/window-sender.ts';
import type { Compiled, Plan, Task } from '../compile.ts';
import { filesOfItem, type Item } from '../inputs/local-files.ts';

export interface BatchFiles extends StreamedFiles {
  /** The position in `items` of each item that has files, by the name of its module. */
  readonly positions: ReadonlyMap<string, number>;
}

export function streamedFiles(
  plan: Plan,
  { spec, sent }: Compiled,
  place: DeferredUploads,
  oversized: ReadonlySet<Item>,
): BatchFiles {
  const byItem = new Map<Item | undefined, StreamedItem>();
  const lists: Cid[] = [];
  for (const [module, { name, kind, items }] of plan.batches.entries()) {
    if (kind !== 'files' && kind !== 'trees') continue;
    if (kind === 'files') lists.push(filesOfParam(spec.params, name)!.cid);
    const rows = kind === 'trees' ? submittedRows(spec.modules[module]!) : [];
    for (const [position, item] of items.entries()) {
      const tree = execRowOf(rows[position])?.tree;
      const made = Array.from(tree === undefined ? [] : blobsOf(tree), ({ cid }) =>
        place.madeBlob(cid),
      );
      // An earlier item may have had the same content, and have replaced its own file since.
      const own = filesOfItem(item).map(({ file }) => ({
        cid: sent.get(file)!.cid,
        size: sent.get(file)!.size,
        file,
      }));
      const blobs = new Map([...made, ...own].map((blob) => [blob.cid, blob]));
      byItem.set(item, {
        module,
        position,
        blobs: [...blobs.values()],
        isOversized: oversized.has(item),
        verify: (uploaded) =>
          place.verify(
            own.map(({ file }) => file),
            uploaded,
          ),
      });
    }
  }
  for (const name of Object.keys(spec.params))
    if (name.startsWith(ITEM_TREES_PREFIX)) lists.push(filesOfParam(spec.params, name)!.cid);
  const excessOf = ({ item }: Task) => plan.batches[byItem.get(item)!.module]!.excess ?? 'fitting';
  const {
    fitting = [],
    tight = [],
    oversized: last = [],
  } = Object.groupBy(
    plan.tasks.filter(({ item }) => byItem.has(item)),
    excessOf,
  );
  const tasks = [...fitting, ...tight, ...last];
  return {
    lists: [...new Set(lists)],
    items: tasks.map(({ item }) => byItem.get(item)!),
    positions: new Map(tasks.map(({ module }, at) => [module, at])),
  };
}
