/** Formats the memory usage of an execution next to the amount that it requested. */
import { sizeText } from '../text/size.ts';

/** Used and requested memory in bytes. A field is absent if its value is unknown. */
export interface MemoryFigures {
  readonly memoryUsed?: number;
  /** 0 means that the module requested no memory. */
  readonly memoryAsked?: number;
}

/**
 * Users are advised to request less memory only if at least this many requested bytes went unused.
 */
const SPARE_BYTES_MIN = 512 * 1024 * 1024;

/**
 * Formats usage for a table cell, such as `3.1 GiB of 16 GiB`. Returns '' if the usage is unknown.
 */
export function memoryCell({ memoryUsed = 0, memoryAsked = 0 }: MemoryFigures): string {
  if (memoryUsed === 0) return '';
  return memoryAsked === 0
    ? sizeText(memoryUsed)
    : `${sizeText(memoryUsed)} of ${sizeText(memoryAsked)}`;
}

/** Formats usage as a clause, followed by advice if there is any. */
export function memoryText({ memoryUsed = 0, memoryAsked = 0 }: MemoryFigures): string {
  if (memoryUsed === 0) return '';
  if (memoryAsked === 0) return `used ${sizeText(memoryUsed)} of memory`;
  const advice = memoryAdvice({ memoryUsed, memoryAsked });
  return `requested ${sizeText(memoryAsked)} of memory and used ${sizeText(memoryUsed)}${advice === '' ? '' : `: ${advice}`}`;
}

/**
 * Suggests how to change the memory in `requires`. Returns '' if the request is reasonable or
 * absent.
 */
export function memoryAdvice({ memoryUsed = 0, memoryAsked = 0 }: MemoryFigures): string {
  if (memoryUsed === 0 || memoryAsked === 0) return '';
  if (memoryUsed > memoryAsked) return 'request more, or its node may run out of memory';
  return memoryAsked > 2 * memoryUsed && memoryAsked - memoryUsed >= SPARE_BYTES_MIN
    ? 'request less so that more modules can run in parallel'
    : '';
}
