/** What an execution took of the memory, beside what it had asked for. */
import { sizeText } from './size-text.ts';

/** Both in bytes; missing when nothing is known. */
export interface MemoryShown {
  readonly memoryUsed?: number;
  /** 0 = nothing. */
  readonly memoryAsked?: number;
}

/** Less than this much more than needed is not worth a word. */
const SPARE_BYTES_MIN = 512 * 1024 * 1024;

/** `3.1 GiB of 16 GiB`; '' when it is not known what it used. */
export function memoryCell({ memoryUsed = 0, memoryAsked = 0 }: MemoryShown): string {
  if (memoryUsed === 0) return '';
  return memoryAsked === 0
    ? sizeText(memoryUsed)
    : `${sizeText(memoryUsed)} of ${sizeText(memoryAsked)}`;
}

/** The same as a clause, with what follows from it. */
export function memoryText({ memoryUsed = 0, memoryAsked = 0 }: MemoryShown): string {
  if (memoryUsed === 0) return '';
  if (memoryAsked === 0) return `used ${sizeText(memoryUsed)} of memory`;
  const advice = memoryAdvice({ memoryUsed, memoryAsked });
  return `requested ${sizeText(memoryAsked)} of memory and used ${sizeText(memoryUsed)}${advice === '' ? '' : `: ${advice}`}`;
}

/** What `requires` had better say; '' when it fits, or asks for nothing. */
export function memoryAdvice({ memoryUsed = 0, memoryAsked = 0 }: MemoryShown): string {
  if (memoryUsed === 0 || memoryAsked === 0) return '';
  if (memoryUsed > memoryAsked) return 'request more, or its node may run out of memory';
  return memoryAsked > 2 * memoryUsed && memoryAsked - memoryUsed >= SPARE_BYTES_MIN
    ? 'request less so that more modules can run in parallel'
    : '';
}
