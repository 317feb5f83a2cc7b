/** Tells the user that `rm`, `mv` or `gzip` has left the local originals in place. */
import { valuesIn } from '../../../../core/cell/spec/sentences.ts';
import type { ModuleJson } from '../../../../http/views/runs.ts';

/** Each module's note names only the first input that its command has removed. */
export function removedInputsNote(
  modules: readonly Pick<ModuleJson, 'note'>[],
): string | undefined {
  const remarks = modules.flatMap(({ note }) => note.split('; '));
  const [first, another] = new Set(
    remarks.flatMap((remark) => valuesIn(remark, 'inputRemoved')?.['path'] ?? []),
  );
  if (first === undefined) return undefined;
  return another === undefined
    ? `note: the command removed ${first} on the node, but your copy stays; delete it here if you no longer need it`
    : `note: the command removed ${first} and other inputs on the nodes, but your copies stay; delete them here if you no longer need them`;
}
