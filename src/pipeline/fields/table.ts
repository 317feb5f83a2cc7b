/** Reads the keys that declare a table, on a parameter or an output. */
import { FILES_PER_MODULE_MAX } from '../../records/limits.ts';
import * as types from './value-types.ts';
import type { InputEntry } from '../text/input.ts';
import { Fields, isReserved } from '../text/map-reader.ts';
import { quote, type Problems } from '../text/problems.ts';
import { fileColumnsOf, type ColumnSpec, type TableSpec } from '../params/table-spec.ts';

const columnTypes = ['string', 'integer', 'number', 'boolean', 'file'] as const;

const columnType = types.map({
  type: {
    type: types.choice(columnTypes),
    description: 'The type of the cells. A `file` is a path relative to the table, or `share:…`.',
    default: '`string`',
  },
  required: {
    type: types.boolean,
    description: 'If false, the column may be missing or have empty cells, which are null.',
    default: '`true`',
  },
  checksum: {
    type: types.boolean,
    description: 'Compares files on a share by their content instead of their size and time.',
    default: 'that of the parameter',
  },
});

export const tableKeys: types.Keys = {
  columns: {
    type: types.mapOf(types.nonEmptyText(), types.anyOf(types.choice(columnTypes), columnType)),
    description: "The types of a table's columns, by name. All other columns are text.",
  },
  delimiter: {
    type: types.nonEmptyText(1),
    description: "The character between a table's cells.",
    default: 'detected',
  },
  decimal: {
    type: types.choice(['.', ',']),
    description: "The decimal mark of a table's numbers.",
    default: 'detected',
  },
  encoding: {
    type: types.nonEmptyText(),
    description: 'The encoding of a table without a byte order mark, such as `windows-1252`.',
    default: '`utf-8`',
  },
  sheet: {
    type: types.nonEmptyText(),
    description: 'The name of the sheet to read, if the table is an .xlsx workbook.',
    default: 'the only one with data, or with the required columns',
  },
  section: {
    type: types.nonEmptyText(),
    description: 'The section of a table to read, such as `Data` for the rows below `[Data]`.',
    default: "the only one with the pipeline's columns",
  },
  comments: {
    type: types.boolean,
    description: 'Skips the rows of a table that start with `#`.',
    default: '`false`, with a warning',
  },
};

/** Returns the declaration if the map has `type: table`. Otherwise it reports any table keys. */
export function checkTable(fields: Fields, problems: Problems): TableSpec | undefined {
  const type = fields.get('type');
  if (type?.kind !== 'scalar' || type.value !== 'table') {
    for (const key of Object.keys(tableKeys).filter((each) => fields.get(each) !== undefined))
      problems.add(
        fields.keySpan(key),
        `${fields.label(key)} can only be used with \`type: table\``,
      );
    return undefined;
  }
  const setting = (key: string, isValid: (text: string) => boolean, allowed: string): object => {
    const text = fields.text(key);
    if (text === undefined) return {};
    if (!isValid(text)) fields.wrong(fields.get(key)!, key, 'is not valid', { allowed });
    return { [key]: text };
  };
  const label = fields.label('columns');
  const node = fields.get('checksum');
  const checksum = node?.kind === 'scalar' && node.value === true;
  const seen = new Set<string>();
  const columns = (fields.map('columns')?.entries ?? []).map((entry) => {
    const { key, keySpan } = entry;
    if (key.trim() === '' || isReserved(key))
      problems.add(keySpan, `${label}: ${quote(key)} is not a valid column name`);
    if (seen.has(key.toLowerCase()))
      problems.add(keySpan, `${label}: ${quote(key)} is declared twice; column names ignore case`);
    seen.add(key.toLowerCase());
    return [key, checkColumn(entry, `${label}: ${quote(key)}`, checksum, problems)] as const;
  });
  if (columns.filter(([, column]) => column.type === 'file').length > FILES_PER_MODULE_MAX)
    problems.add(fields.keySpan('columns'), `${label} has too many file columns`, {
      allowed: `at most ${FILES_PER_MODULE_MAX}`,
    });
  const isName = (text: string): boolean => text.trim() !== '';
  const comments = fields.flag('comments');
  return {
    columns: Object.fromEntries(columns),
    ...setting(
      'delimiter',
      (text) => /^[^"\r\n]$/.test(text),
      'one character, such as ";" or "\\t"',
    ),
    ...setting('decimal', (text) => text === '.' || text === ',', '"." or ","'),
    ...setting('encoding', isEncoding, 'an encoding such as windows-1252 or shift_jis'),
    ...setting('sheet', isName, 'the name of a sheet'),
    ...setting('section', isName, 'the name of a section, such as Data'),
    ...(comments !== undefined && { comments }),
  };
}

export function checkOutputTable(fields: Fields, problems: Problems): TableSpec | undefined {
  const table = checkTable(fields, problems);
  const type = fields.get('type');
  if (table === undefined && type !== undefined) fields.wrong(type, 'type', 'must be `table`');
  // A cached result would keep the stamps that the files had when the table was written.
  if (table !== undefined && fileColumnsOf(table).length > 0)
    problems.add(
      fields.keySpan('columns'),
      `${fields.label('columns')}: a table that a module writes cannot have file columns`,
      {
        hint: 'list the directory in `inputs`, and read "$DIR/${{ item.COLUMN }}"',
      },
    );
  return table;
}

/** @param inherited The `checksum` of the table. */
function checkColumn(
  entry: InputEntry,
  where: string,
  inherited: boolean,
  problems: Problems,
): ColumnSpec {
  const { value } = entry;
  const entries = value.kind === 'map' ? value.entries : [{ ...entry, key: 'type' }];
  const known = types.keyNames(columnType);
  const fields = new Fields({ kind: 'map', span: value.span, entries }, where, { known }, problems);
  const written = fields.text('type') ?? 'string';
  const type = columnTypes.find((each) => each === written);
  if (type === undefined)
    problems.add(value.span, `${where} has the unknown type ${quote(written)}`, {
      allowed: columnTypes.join(', '),
    });
  const checksum = fields.flag('checksum');
  if (checksum && type !== 'file')
    problems.add(fields.keySpan('checksum'), `${where}: \`checksum\` applies only to files`);
  const required = fields.flag('required') ?? true;
  return {
    type: type ?? 'string',
    required,
    ...(type === 'file' && { checksum: checksum ?? inherited }),
  };
}

function isEncoding(label: string): boolean {
  try {
    return new TextDecoder(label).encoding !== '';
  } catch {
    return false;
  }
}
