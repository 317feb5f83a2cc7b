/** The bounds on reading an .xlsx workbook. */

/** The unpacked size of an .xlsx workbook, without its pictures. @limit pipeline */
export const WORKBOOK_BYTES_MAX = 16 * 1024 ** 2;
/** The time to read an .xlsx workbook. @limit pipeline */
export const WORKBOOK_READ_MS_MAX = 60_000;
/** The heap of the thread that reads a workbook, in MiB. */
export const WORKBOOK_HEAP_MIB_MAX = 1024;
/**
 * The part of the host's memory that this heap may take. A node's main thread and its two submission
 * threads may each read a workbook, so together they stay within half of it.
 */
export const WORKBOOK_MEMORY_SHARE_MAX = 1 / 6;
/** The files in a workbook's archive. */
export const WORKBOOK_PARTS_MAX = 10_000;
