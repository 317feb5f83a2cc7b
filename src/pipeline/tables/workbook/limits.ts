/** The bounds on reading an .xlsx workbook. */

/** The unpacked size of an .xlsx workbook, without its pictures. @limit pipeline */
export const WORKBOOK_BYTES_MAX = 16 * 1024 ** 2;
/** The time to read an .xlsx workbook. @limit pipeline */
export const WORKBOOK_READ_MS_MAX = 60_000;
/** The heap of the thread that reads a workbook, in MiB. */
export const WORKBOOK_HEAP_MIB_MAX = 1024;
/** The files in a workbook's archive. */
export const WORKBOOK_PARTS_MAX = 10_000;
