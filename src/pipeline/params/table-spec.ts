/** The declaration of a table: its columns and its format. */

export interface TableColumn {
  /** The reader returns the path in a `file` column as text. */
  readonly type: 'string' | 'integer' | 'number' | 'boolean' | 'file';
  /** If false, the column may be missing or have empty cells. Their value is null. */
  readonly required: boolean;
}

/** The settings that resolve an ambiguous file. Error messages name them as pipeline keys. */
export interface TableFormat {
  readonly delimiter?: string;
  readonly decimal?: '.' | ',';
  /** A label that `TextDecoder` knows. It applies to every file without a byte order mark. */
  readonly encoding?: string;
  /** The sheet of an .xlsx workbook. It is required if several have data. */
  readonly sheet?: string;
  /** The section to read, such as `Data` for the rows below `[Data]`. */
  readonly section?: string;
  /** Whether rows that start with `#` are skipped. By default they are data, with a warning. */
  readonly comments?: boolean;
}

export interface ColumnSpec extends TableColumn {
  /** Whether files on a share are compared by their content. */
  readonly checksum?: boolean;
}

/** The declaration, in the form in which a pipeline file can have it. */
export interface TableSpec extends TableFormat {
  readonly columns: Readonly<Record<string, ColumnSpec>>;
}

export function fileColumnsOf({ columns }: TableSpec): string[] {
  return Object.keys(columns).filter((name) => columns[name]!.type === 'file');
}
