/** Picks the file of a `foreach` item from its list, so that no other item's file is fetched. */
import type { BlobFile } from '../../../core/cell/spec/types.ts';
import { assert } from '../../../core/lib/assert.ts';
import { SkeinError } from '../../../errors.ts';
import { failureOf } from './failure.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const itemFileStep: PreparationStep = {
  applies: ({ execution, given }) =>
    given.item?.source.type === 'file' && execution.spec.publishes === undefined,

  prepare(execution, { claim, found }): StepResult {
    const { item } = claim.given;
    assert(item?.source.type === 'file', 'the item must be a file');
    // `refsOf` puts the list that contains the item's file last.
    const file = found.lists.at(-1)!.files[item.source.position];
    if (file === undefined) {
      const message = `the foreach list has no file for item ${item.number}`;
      return failureOf(claim, { error: new SkeinError('MODULE_INPUT', message) });
    }
    found.lists = found.lists.slice(0, -1);
    found.itemFile = unlinked(file);
    return { execution };
  },
};

/**
 * Turns a symlink entry into a regular file. A file that is passed to a module on its own cannot be
 * a symlink, because its target is not included.
 */
export function unlinked({ link: _link, ...file }: BlobFile): BlobFile {
  return file;
}
