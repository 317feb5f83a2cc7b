/**
 * Descriptors kept open for the moment in which there are no others: who cannot read the process table can neither see
 * that a module has ended nor end it.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/** One for a folder, one for a file in it, and some that other threads of this process may snatch meanwhile. */
const SPARE_DESCRIPTORS = 6;

const spare: number[] = [];

/** Call at the start, and it is called again after each use. What cannot be had now is had later. */
export function keepSpareDescriptors(): void {
  try {
    while (spare.length < SPARE_DESCRIPTORS) spare.push(openSync(devNull, 'r'));
  } catch (error) {
    if (!isOutOfDescriptors(error)) throw error;
  }
}

/** Does it again with the spare ones when it fails for want of descriptors. Throws what `look` throws then. */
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
