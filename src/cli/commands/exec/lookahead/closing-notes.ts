/** Names the differences from a local command that are certain only when it has ended. */
import path from 'node:path';
import { shellQuoteFile } from '../../../../core/text/shell-quote.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { Batch } from '../batches/batch.ts';
import type { ExecFlags } from '../flags.ts';
import type { Session } from '../session.ts';
import { statOf } from '../inputs/path-search.ts';
import { expandPlaceholders } from '../inputs/placeholders.ts';
import type { Lookahead } from './lookahead.ts';

/** Returns the notes for a command whose items have all succeeded. */
export function closingNotes(
  { io, batch, delivery }: Session,
  flags: ExecFlags,
  ahead: Lookahead,
): string[] {
  const hasAllResults = flags.out === undefined && flags.allNodes !== true;
  const absent = (
    hasAllResults ? [...delivery.directories, ...madeDirectories(ahead, io.cwd)] : []
  ).find((directory) => isWithin(io.cwd, directory) && statOf(directory) === undefined);
  const emptyNote =
    absent &&
    `empty directories are not downloaded; if you need them, create them here, as in: mkdir -p ${shellQuoteFile(path.relative(io.cwd, absent))}`;
  return [emptyNote, changedPathNote(ahead, batch)].filter((note) => note !== undefined);
}

/** Returns the directories of `mkdir`, because a node reports no directories without any file. */
function madeDirectories({ mentions, local }: Lookahead, cwd: string): string[] {
  if (mentions.some(({ use }) => use === 'remove')) return [];
  const items = local.items?.filter(({ isOnShare }) => isOnShare !== true);
  return mentions
    .filter((each) => each.use === 'create' && !/[$`,]|^0?[0-7]{3}$/.test(each.path))
    .flatMap((each) => items?.map((item) => expandPlaceholders(each.path, item)) ?? each.path)
    .map((text) => path.resolve(cwd, text));
}

/** Names an item whose stored output may show another path than the list has. */
function changedPathNote({ local }: Lookahead, batch: Batch): string | undefined {
  const item = local.items?.find(({ argument, number }) => {
    const listed = batch.lines[number - 1]!;
    return (
      path.isAbsolute(listed) &&
      listed !== argument &&
      batch.ended.get(number)?.stdout !== undefined
    );
  });
  return (
    item &&
    `the command got relative paths, such as ${item.argument}, and may have printed those; if all nodes mount the files, --values keeps their absolute paths`
  );
}
