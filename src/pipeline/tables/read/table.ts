/** What the table reader is asked for, and what it returns. */
import type { TableColumn, TableFormat } from '../../params/table-spec.ts';

/** The size of a table file. @limit pipeline */
export const TABLE_BYTES_MAX = 32 * 1024 ** 2;
/** Columns of a table. @limit pipeline */
export const TABLE_COLUMNS_MAX = 1000;
/** Cells of a table, including empty ones. @limit pipeline */
export const TABLE_CELLS_MAX = 5_000_000;
/** Sections of a table file. @limit pipeline */
export const TABLE_SECTIONS_MAX = 100;

export interface TableRequest extends TableFormat {
  readonly fileName: string;
  /** The declared columns. All others are text. */
  readonly columns: Readonly<Record<string, TableColumn>>;
  /** The columns that expressions read. Undeclared ones must exist, but may have empty cells. */
  readonly used: readonly string[];
}

export type Cell = string | number | boolean | null;

export interface TableRow {
  /** The number of the row as a spreadsheet shows it, for messages. */
  readonly number: number;
  readonly cells: Readonly<Record<string, Cell>>;
}

export interface Table {
  /** The column names in the file's order. Declared and used ones are spelled as in the request. */
  readonly columns: readonly string[];
  readonly rows: readonly TableRow[];
  /** Warnings, each of which continues a sentence that starts with the file's name. */
  readonly warnings: readonly string[];
}

/** The table of a parameter, for display. */
export interface TablePreview extends Table {
  readonly param: string;
  readonly fileName: string;
}

/** The text of a sheet, with warnings about how it was obtained. */
export interface SheetText {
  readonly text: string;
  readonly warnings: readonly string[];
}

/** A table whose cells are still text. Each row has one cell per name. */
export interface Grid {
  readonly names: readonly string[];
  readonly rows: readonly GridRow[];
  /** The delimiter, or undefined for JSON. */
  readonly delimiter?: string;
  readonly warnings: readonly string[];
}

export interface GridRow {
  readonly number: number;
  readonly cells: readonly string[];
}

/** An error whose message continues a sentence that starts with the file's name. */
export class TableProblem extends Error {}
