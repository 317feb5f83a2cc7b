/** Reads the items of `skein exec` from standard input. */
import { isUtf8 } from 'node:buffer';
import { SkeinError, usageError } from '../../../errors.ts';
import type { CliIo } from '../../io.ts';
import { EXEC_ITEM_BYTES_MAX, EXEC_ITEMS_MAX, EXEC_LIST_BYTES_MAX } from '../../limits.ts';

/**
 * Returns the items in order. Empty lines are skipped, but an empty item before a NUL byte is not.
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
  const bytes = Buffer.concat(chunks);
  if (!isUtf8(bytes)) throw usageError('The items on standard input are not UTF-8 text');
  if (!endsWithNul && bytes.includes(0))
    throw usageError('Standard input contains NUL bytes; if they separate the items, add -0');
  const text = bytes.toString();
  const items = endsWithNul ? text.split('\0') : text.split(/\r?\n/).filter((item) => item !== '');
  if (items.at(-1) === '') items.pop();
  if (items.length > EXEC_ITEMS_MAX) throw tooMany(`${EXEC_ITEMS_MAX} items`);
  const long = items.findIndex((item) => Buffer.byteLength(item) > EXEC_ITEM_BYTES_MAX);
  if (long !== -1) throw usageError(`Item ${long + 1} is longer than ${EXEC_ITEM_BYTES_MAX} bytes`);
  return items;
}

function tooMany(limit: string): SkeinError {
  return new SkeinError('LIMIT_EXCEEDED', `Standard input has more than ${limit}`, {
    hint: 'Divide the list, for example with `split`, and run each part.',
  });
}
