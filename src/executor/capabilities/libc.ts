/** Detects the C library of a Linux host. */
import { closeSync, openSync, readSync } from 'node:fs';

/** Linkers put the path of the dynamic loader directly after a program's headers. */
const HEAD_BYTES = 4096;

/**
 * Whether the first dynamically linked one of `programs` uses musl. The mere presence of musl's
 * loader proves nothing, because glibc systems install it for cross-compiling.
 */
export function usesMusl(programs: readonly string[] = ['/bin/sh', process.execPath]): boolean {
  const loader = programs.map(loaderOf).find((name) => name !== undefined);
  return loader?.startsWith('ld-musl-') === true;
}

/** Returns the file name of a program's dynamic loader, unless it is static or unreadable. */
function loaderOf(program: string): string | undefined {
  const head = Buffer.alloc(HEAD_BYTES);
  let file: number | undefined;
  try {
    file = openSync(program, 'r');
    readSync(file, head);
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
  return /\/(ld[\w-]*\.so\.\d)/.exec(head.toString('latin1'))?.[1];
}
