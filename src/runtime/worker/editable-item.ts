/** The rules for the item of `skein exec` on a share, which its command may change or remove. */
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import type { ModuleError, Outcome } from '../../core/cell/spec/types.ts';
import { ITEM_STAMP } from '../../core/lib/paths/exec-item.ts';
import { isReadOnlyCommand } from '../../core/lib/read-only-programs.ts';
import type { Execution } from '../../ports/executor.ts';
import type { StampedFile, Stamps } from '../../ports/shares.ts';
import type { ShareUse } from './share-files.ts';

export function editableItemOf(
  { spec, item }: Execution,
  uses: readonly ShareUse[],
): ShareUse | undefined {
  const own = item?.rowFiles?.find(({ column }) => column === 'argument');
  if (spec.invocation === undefined || own === undefined) return undefined;
  return uses.find(({ variable }) => variable === own.variable);
}

/** Whether an input is the item or a directory above it, in which other items change too. */
export function containsItem({ share }: ShareUse, item: ShareUse | undefined): boolean {
  return (
    item !== undefined && `${sharePathText(item.share)}/`.startsWith(`${sharePathText(share)}/`)
  );
}

/** Refuses an item that differs from the run's list, if the command may already have edited it. */
export function changedItemError(
  { spec, isStillFirst }: Execution,
  item: ShareUse,
  [now]: readonly StampedFile[],
): ModuleError | undefined {
  if (now?.cid === item.files[0]!.cid || isStillFirst?.() === true) return undefined;
  const { words, isShell } = spec.invocation!;
  if (isReadOnlyCommand(words[0]?.pieces.join('') ?? '', isShell)) return undefined;
  const message = `${sharePathText(item.share)} has changed since the batch began, perhaps through this command on a node that was lost; check the file before you run the command on it again`;
  return { code: 'MODULE_INPUT', message };
}

/** Reports how the command left its item, so that `--resume` can tell that from a later change. */
export function withItemStamp(outcome: Outcome, item: ShareUse, now: Stamps): Outcome {
  const stamp = 'problem' in now ? '' : (now.files[0]?.cid ?? '');
  if (outcome.ok && stamp === item.files[0]!.cid) return outcome;
  return { ...outcome, values: { ...outcome.values, [ITEM_STAMP]: stamp } };
}
