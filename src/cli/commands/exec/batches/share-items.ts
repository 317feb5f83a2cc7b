/** Keeps `skein exec --resume` from applying a command twice to a file on a share. */
import { ITEM_STAMP } from '../../../../core/lib/paths/exec-item.ts';
import { formatCount } from '../../../../core/text/count.ts';
import { firstLines } from '../../../../core/text/list.ts';
import { usageError } from '../../../../errors.ts';
import type { ModuleJson } from '../../../../http/views/runs.ts';
import type { BlobPlace } from '../../../../pipeline/files/params/param-files.ts';
import type { Compiled, Task } from '../compile.ts';
import { queryOf } from '../inputs/share-listing.ts';
import type { Batch, ShareItem } from './batch.ts';

const HELD_SHOWN_MAX = 20;

export type StampReport = Partial<
  Pick<ModuleJson, 'values' | 'valuesUnavailable' | 'fence' | 'phase'>
>;

/** Records how a module that has ended left its item, if that is on a share. */
export function recordStamp(batch: Batch, number: number, module: StampReport): void {
  const item = batch.shareItems.get(number);
  if (item === undefined || item.after !== undefined) return;
  const neverRan = module.phase === 'cancelled' && module.fence === 0;
  const stamp = neverRan ? item.before : module.values?.[ITEM_STAMP];
  if (typeof stamp === 'string') batch.add({ type: 'stamped', number, stamp });
  else if (module.valuesUnavailable === true) batch.add({ type: 'stamped', number, stamp: null });
}

/**
 * - `replaced`: something else has changed the file since the command ended.
 * - `edited`: the file is as the command left it, or may be.
 */
type FileState = 'unchanged' | 'missing' | 'replaced' | 'edited';

function stateOf({ before, after }: ShareItem, now: string): FileState {
  if (now === '') return 'missing';
  if (typeof after === 'string' && now !== after) return 'replaced';
  return now === before ? 'unchanged' : 'edited';
}

interface ShareReview {
  /** The unfinished items that must not run. */
  readonly held: ReadonlySet<number>;
  readonly messages: readonly string[];
}

/** Marks the finished items whose files were replaced to run again, and holds back edited ones. */
export async function reviewShareItems(
  place: BlobPlace,
  batch: Batch,
  wanted: ReadonlySet<number>,
): Promise<ShareReview> {
  const items = [...batch.shareItems].filter(([number]) => wanted.has(number));
  if (items.length === 0) return { held: new Set(), messages: [] };
  const pathOf = (number: number): string => batch.lines[number - 1]!;
  const refs = await place.shares!.list(items.map(([number]) => queryOf(pathOf(number))));
  const repeated: number[] = [];
  const held = new Map<number, string>();
  for (const [at, [number, item]] of items.entries()) {
    const ref = refs[at]!;
    if ('problem' in ref && ref.isMissing !== true)
      throw usageError(`The item ${JSON.stringify(pathOf(number))} ${ref.problem}`);
    const state = stateOf(item, 'problem' in ref ? '' : ref.cid);
    if (batch.isDone(number)) {
      if (state === 'replaced') repeated.push(number);
    } else if (state === 'missing') held.set(number, 'it no longer exists');
    else if (state === 'edited') held.set(number, 'the command may already have changed it');
  }
  const reasons = Array.from(
    held,
    ([number, why]) => `${pathOf(number)} does not run again, because ${why}`,
  );
  const messages = firstLines(reasons, HELD_SHOWN_MAX, { noun: 'items' });
  if (held.size > 0)
    messages.push(
      'check each such file; if it still needs the command, pass only that item, without --resume',
    );
  if (repeated.length > 0) {
    messages.push(
      `repeating ${formatCount(repeated.length, 'item')} whose input has changed, such as ${pathOf(repeated[0]!)}`,
    );
    batch.add({ type: 'redo', numbers: repeated });
  }
  return { held: new Set(held.keys()), messages };
}

/**
 * Checks the listing of a new run, because a cancelled command can still write while it stops.
 * @throws SkeinError OPTION_INVALID
 */
export function checkUnedited(batch: Batch, tasks: readonly Task[], sent: Compiled['sent']): void {
  for (const { item } of tasks) {
    if (item?.isOnShare !== true) continue;
    const earlier = batch.shareItems.get(item.number);
    if (earlier !== undefined && stateOf(earlier, sent.get(item.argument)!.cid) === 'edited')
      throw usageError(
        `${item.argument} changed while the batch was being resumed`,
        'Run `skein exec --resume` again.',
      );
  }
}

/** Whether a command of the batch may have changed an item at or below this path on a share. */
export function mayHaveEdited(batch: Batch, path: string): boolean {
  const prefix = path.endsWith('/') ? path : `${path}/`;
  return [...batch.shareItems].some(
    ([number, { before, after }]) =>
      after !== before && `${batch.lines[number - 1]}/`.startsWith(prefix),
  );
}
