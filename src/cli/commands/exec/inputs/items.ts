/** Reads the items of `skein exec` from standard input. */
import { isUtf8 } from 'node:buffer';
import { statSync } from 'node:fs';
import path from 'node:path';
import { excerpt } from '../../../../core/text/phrase.ts';
import { SkeinError, tryOr, usageError } from '../../../../errors.ts';
import { decodeBytes } from '../../../../pipeline/text/decode-text.ts';
import type { CliIo } from '../../../io.ts';
import { EXEC_ITEM_BYTES_MAX, EXEC_ITEMS_MAX, EXEC_LIST_BYTES_MAX } from '../../../limits.ts';
import type { ExecFlags } from '../flags.ts';
import { isOnShare } from '../../../../pipeline/files/params/share-files.ts';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';

const NOT_UTF8_HINT = 'If a file has such a name, rename it, for example with `convmv`.';

/**
 * Returns the items in order. Blank lines are skipped, but an empty item before a NUL byte is not.
 * @throws SkeinError OPTION_INVALID, LIMIT_EXCEEDED
 */
export async function readItems(input: CliIo['stdin'], endsWithNul: boolean): Promise<string[]> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of input) {
    chunks.push(Buffer.from(chunk));
    length += chunks.at(-1)!.length;
    if (length > EXEC_LIST_BYTES_MAX) throw tooMany(`${EXEC_LIST_BYTES_MAX} bytes`);
  }
  const items = (endsWithNul ? splitAtNul : splitLines)(Buffer.concat(chunks));
  checkItemLimits(items);
  return items;
}

/** @throws SkeinError OPTION_INVALID, LIMIT_EXCEEDED */
export function checkItemLimits(items: readonly string[]): void {
  if (items.length > EXEC_ITEMS_MAX) throw tooMany(`${EXEC_ITEMS_MAX} items`);
  const long = items.findIndex((item) => Buffer.byteLength(item) > EXEC_ITEM_BYTES_MAX);
  if (long !== -1) throw usageError(`Item ${long + 1} is longer than ${EXEC_ITEM_BYTES_MAX} bytes`);
}

/** Such a list is the output of a program, so every byte of an item counts. */
function splitAtNul(bytes: Buffer): string[] {
  if (!isUtf8(bytes)) {
    const items = bytes.toString('latin1').split('\0');
    const odd = items.findIndex((item) => !isUtf8(Buffer.from(item, 'latin1')));
    throw usageError(
      `Item ${odd + 1} is not UTF-8 text; it may be ${JSON.stringify(excerpt(items[odd]!, 200))}`,
      NOT_UTF8_HINT,
    );
  }
  const items = bytes.toString().split('\0');
  return items.at(-1) === '' ? items.slice(0, -1) : items;
}

/** Such a list may have been saved by an editor or a spreadsheet. */
function splitLines(bytes: Buffer): string[] {
  const decoded = decodeBytes(bytes);
  if ('fault' in decoded)
    throw usageError(`The list on standard input ${decoded.fault}`, NOT_UTF8_HINT);
  const { text } = decoded;
  if (text.includes('\0'))
    throw usageError(
      'Standard input contains NUL bytes; if they separate the items, add -0',
      'If the list is UTF-16 text, save it with a byte-order mark or as UTF-8.',
    );
  // Lists that were joined with `cat` have a mark at the start of each.
  return text
    .split(text.includes('\n') ? /\r?\n\ufeff?/ : '\r')
    .filter((item) => item.trim() !== '');
}

/** Returns a warning for each kind of item that is probably a mistake in the list. */
export function listWarnings(cwd: string, items: readonly string[], flags: ExecFlags): string[] {
  if (flags.values === true) return [];
  const isFile = (text: string): boolean =>
    tryOr(
      () => statSync(path.resolve(cwd, text), { throwIfNoEntry: false })?.isFile() === true,
      false,
    );
  const bare = (text: string): string => text.trim().replace(/^"(.*)"$/s, '$1');
  const warnings: string[] = [];
  const local = [...items, ...(flags.in ?? [])].find(
    (text) => isSharePath(text) && !isOnShare(text, cwd),
  );
  if (local !== undefined)
    warnings.push(
      `${local} is taken for a local path, not one on a share. Write ./${local}, or rename it to use the share`,
    );
  const padded = items.find((text) => bare(text) !== text && isFile(bare(text)) && !isFile(text));
  if (padded !== undefined)
    warnings.push(
      `the item ${JSON.stringify(padded)} is not a file, but ${JSON.stringify(bare(padded))} is, so its command gets no file. Remove the spaces or quotes around the name, or add --values if the items are text`,
    );
  return warnings;
}

function tooMany(limit: string): SkeinError {
  return new SkeinError('LIMIT_EXCEEDED', `The list has more than ${limit}`, {
    hint: 'Divide the list, for example with `split`, and run each part.',
  });
}
