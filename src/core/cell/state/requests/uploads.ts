/**
 * Queries the table `uploads`, which says which files of a run have arrived from its client. A run
 * without a row had all its files when it was accepted. See src/io/blobs/upload/DESIGN.md.
 */
import type { Upload, UploadedList, UploadWindow } from '../../../../records/upload.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { filesOf, filesOfParam, type BlobRef } from '../../spec/files/files.ts';
import type { Row } from '../../tables/table.ts';
import { decodeValue } from '../../tables/values.ts';
import { specOf } from '../accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';

/** `failed` means that the client has given up on a file that the module needs. */
export type Arrival = 'arrived' | 'pending' | 'failed';

const decoded = new WeakMap<readonly Row[], Upload>();

/** Returns the latest report for a request. A merge may have left one from each cell. */
export function uploadOf(state: CellState, requestKey: string): Upload | undefined {
  const rows = state.tables.uploads.rows.get(requestKey);
  if (rows === undefined) return undefined;
  return getOrCreate(decoded, rows, () =>
    rows
      .map(({ versions }) => decodeValue('uploads', versions[0].value)!)
      .reduce((latest, one) => (one.sequence > latest.sequence ? one : latest)),
  );
}

/** Returns the log time of the latest report for a request, or 0. */
export function uploadTimeOf(state: CellState, requestKey: string): number {
  return Math.max(0, ...(state.tables.uploads.rows.get(requestKey) ?? []).map(({ at }) => at));
}

export function isWhole({ count, arrived, failed }: UploadedList): boolean {
  return arrived >= count && failed.length === 0;
}

/** Returns the file lists of a run that lack some of their files. */
export function unfinishedLists(state: CellState, run: RunRecord): readonly UploadedList[] {
  return uploadOf(state, run.requestKey)?.lists.filter((list) => !isWhole(list)) ?? [];
}

/** Turns each unfinished list into a plain blob, because no node can store all of its files. */
export function withoutUnsent<Ref extends BlobRef>(
  state: CellState,
  run: RunRecord,
  refs: readonly Ref[],
): readonly Ref[] {
  const lists = unfinishedLists(state, run);
  if (lists.length === 0) return refs;
  return refs.map((ref) =>
    lists.some(({ cid }) => cid === ref.cid) ? { ...ref, tree: false, size: 0, files: 0 } : ref,
  );
}

/**
 * An item needs its own file, and any module needs every file of the lists among its inputs.
 * @param mayOvertake Whether an item's file counts if it has arrived before its turn.
 */
export function arrivalOf(state: CellState, module: ModuleRecord, mayOvertake = true): Arrival {
  const { requestKey, spec } = module.run;
  const upload = uploadOf(state, requestKey);
  if (upload?.windows !== undefined) return arrivalInWindow(upload.windows, module);
  if (upload === undefined || upload.lists.every(isWhole)) return 'arrived';
  const listOf = (param: string): UploadedList | undefined => {
    const files = filesOfParam(spec.params, param);
    return upload.lists.find(({ cid }) => cid === files?.cid);
  };
  let isPending = false;
  for (const input of filesOf(specOf(module)).inputs) {
    const list = 'param' in input ? listOf(input.param) : undefined;
    if (list === undefined) continue;
    if (list.failed.length > 0) return 'failed';
    isPending ||= list.arrived < list.count;
  }
  const source = module.item === -1 ? undefined : specOf(module).foreach?.source;
  const own = source?.type === 'param' ? listOf(source.param) : undefined;
  if (own?.failed.includes(module.item) === true) return 'failed';
  const isEarly = mayOvertake && own?.early?.includes(module.item) === true;
  isPending ||= own !== undefined && own.arrived <= module.item && !isEarly;
  return isPending ? 'pending' : 'arrived';
}

function arrivalInWindow(
  windows: readonly UploadWindow[],
  { template, item }: ModuleRecord,
): Arrival {
  const window = item === -1 ? undefined : windows.find(({ module }) => module === template);
  if (window === undefined) return 'arrived';
  if (window.failed.includes(item)) return 'failed';
  return item < window.arrived ? 'arrived' : 'pending';
}
