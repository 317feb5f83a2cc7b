/**
 * Prepares the working directory for the program of `skein exec`: its directories, and its item's
 * files at the paths that the program is given.
 */
import { lstatSync, unlinkSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { ITEM_TREE_VARIABLE } from '../../core/cell/spec/lists/exec-rows.ts';
import { ITEM_PATH_VARIABLE, type JobHead, type PlacedFile } from '../shared/messages.ts';
import { checkNames } from '../workdir/check-names.ts';
import { checkForWindows, makeDirectories, placeOf, Placer } from '../workdir/place-files.ts';
import type { HookFactory } from './hook.ts';
import { sourceFilesOf } from './source.ts';
import { withPinned } from '../workdir/isolation/pinned-files.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import { tryOr } from '../../errors.ts';
import { STAMPS_PER_TURN } from '../workdir/file-stamps.ts';

export const programHook: HookFactory = (head, id, { onRemark }) => {
  const { program } = head;
  if (program === undefined) return undefined;
  return {
    async beforeStart({ work }, over) {
      const directories = [program.directory, ...program.directories].map((at) =>
        placeOf(work, at),
      );
      await makeDirectories(directories);
      const files = itemFilesOf(head);
      if (files.length === 0) return undefined;
      if (process.platform === 'win32')
        checkForWindows({ variable: ITEM_PATH_VARIABLE, single: true, files });
      if (files.length > 1) await checkNames('the item', work, files);
      // `--in` may have sent the same file.
      const isPlaced = sourceFilesOf(head.inputs).some((file) => file.path === program.itemPath);
      const missing = isPlaced ? files.filter((file) => file.path !== program.itemPath) : files;
      await new Placer(false).place(work, missing, over);
      if (program.itemPath === '') return undefined;
      return { [ITEM_PATH_VARIABLE]: placeOf(work, program.itemPath) };
    },
    async afterExit({ work }, succeeded) {
      const removed = succeeded ? await firstRemoved(work, head) : undefined;
      if (removed !== undefined) {
        const path = posix.relative(`/${program.directory}`, `/${removed}`);
        onRemark?.(id, { remark: sentence('inputRemoved', { path }) });
      }
      if (program.stdout === '') return undefined;
      // A missing output needs no blob. Only a shell creates the file before there is output.
      const stdout = placeOf(work, program.stdout);
      if (lstatSync(stdout, { throwIfNoEntry: false })?.size === 0)
        withPinned(work, dirname(stdout), (parent) => unlinkSync(join(parent, basename(stdout))));
      return undefined;
    },
  };
};

/** Returns the path of a file that the program was sent, and has deleted or renamed. */
async function firstRemoved(work: string, head: JobHead): Promise<string | undefined> {
  for (const [at, { path }] of [...itemFilesOf(head), ...sourceFilesOf(head.inputs)].entries()) {
    if ((at + 1) % STAMPS_PER_TURN === 0) await setImmediate();
    if (tryOr(() => lstatSync(placeOf(work, path)), undefined) === undefined) return path;
  }
  return undefined;
}

/** Returns the files that only this item gets, with their paths in the working directory. */
export function itemFilesOf({ program, inputs }: JobHead): readonly PlacedFile[] {
  if (program === undefined) return [];
  const filesIn = (name: string) => inputs.find(({ variable }) => variable === name)?.files;
  const single = filesIn(ITEM_PATH_VARIABLE)?.map((file) => ({ ...file, path: program.itemPath }));
  return single ?? filesIn(ITEM_TREE_VARIABLE) ?? [];
}
