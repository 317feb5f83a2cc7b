/** What lies where something is saved is not lost: it gets another name. */
import { createReadStream } from 'node:fs';
import { lstat, readlink, rename, stat } from 'node:fs/promises';
import path from 'node:path';
import { line, type CliIo } from '../io.ts';

/** Frees the name `to` for `from`. @returns true when the same is there already, which keeps its name. */
export async function putAside(
  io: Pick<CliIo, 'stderr'>,
  from: string,
  to: string,
): Promise<boolean> {
  if (!(await isThere(to))) return false;
  if (await isSame(from, to)) return true;
  let number = 1;
  while (await isThere(`${to}.~${number}~`)) number++;
  const kept = `${to}.~${number}~`;
  await rename(to, kept);
  line(io.stderr, `${to} was there: it is ${path.basename(kept)} now`);
  return false;
}

/** A link to nothing is there, too. */
export async function isThere(file: string): Promise<boolean> {
  return lstat(file).then(
    () => true,
    () => false,
  );
}

async function isSame(from: string, to: string): Promise<boolean> {
  // Where a new link leads may not have been saved yet, so links are compared by their text.
  if ((await lstat(from)).isSymbolicLink())
    return (await readlink(to).catch(() => undefined)) === (await readlink(from));
  const there = await stat(to).catch(() => undefined);
  if (there?.isFile() !== true || there.size !== (await stat(from)).size) return false;
  const others = createReadStream(to)[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  for await (const bytes of createReadStream(from) as AsyncIterable<Buffer>) {
    const { value } = await others.next();
    if (!bytes.equals(value as Buffer)) {
      await others.return?.();
      return false;
    }
  }
  await others.return?.();
  return true;
}
