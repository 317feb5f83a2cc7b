/**
 * Reserves file descriptors for when the process runs out of them. Without reading the process
 * table, the executor can neither see that a module has ended nor kill it.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/**
 * Reading /proc needs one descriptor for the directory and one for a file in it. The others are
 * spares, in case other threads take some of the released descriptors.
 */
const SPARE_DESCRIPTORS = 6;

const spare: number[] = [];

/**
 * Fills the reserve as far as possible. Call it at startup; it also runs after each use of the
 * reserve.
 */
export function keepSpareDescriptors(): void {
  try {
    while (spare.length < SPARE_DESCRIPTORS) spare.push(openSync(devNull, 'r'));
  } catch (error) {
    if (!isOutOfDescriptors(error)) throw error;
  }
}

/**
 * Calls `look`. If that fails for lack of file descriptors, closes the reserved descriptors and
 * calls it once more.
 */
export function withSpareDescriptors<T>(look: () => T): T {
  try {
    return look();
  } catch (error) {
    if (!isOutOfDescriptors(error) || spare.length === 0) throw error;
  }
  for (const descriptor of spare.splice(0)) closeSync(descriptor);
  try {
    return look();
  } finally {
    keepSpareDescriptors();
  }
}

export function isOutOfDescriptors(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EMFILE' || code === 'ENFILE' || code === 'ENOMEM';
}
