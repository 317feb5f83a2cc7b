/** Encodes and checks the values of rows, following the declarations in `records/tables.ts`. */
import { isSkeinError } from '../../../errors.ts';
import type { Infer } from '../../../records/shape.ts';
import { tableNames, tables, type TableName } from '../../../records/tables.ts';
import { EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { fitOf } from '../spec/record-check.ts';
import { recordCodecOf, type SnapshotCodec } from '../spec/encoding/record-encoding.ts';

export type ValueOf<Name extends TableName> = Infer<(typeof tables)[Name]['value']>;

interface Codec extends SnapshotCodec<object> {
  readonly fits: (value: object) => boolean;
}

const codecs = Object.fromEntries(
  tableNames.map((name) => {
    const { value } = tables[name];
    return [name, { ...recordCodecOf(value, `value in ${name}`), fits: fitOf(value) }];
  }),
) as Readonly<Record<TableName, Codec>>;

export function encodeValue<Name extends TableName>(table: Name, value: ValueOf<Name>): string {
  return JSON.stringify(codecs[table].fields(value));
}

/**
 * Decodes the value of a row.
 * @returns undefined if the text is not a valid value for this table.
 */
export function decodeValue<Name extends TableName>(
  table: Name,
  text: string,
): ValueOf<Name> | undefined {
  try {
    const reader = new EncodedReader(
      new EncodedReader([text], table).json() as EncodedValue,
      table,
    );
    const value = codecs[table].read(reader);
    reader.end();
    return codecs[table].fits(value) ? (value as ValueOf<Name>) : undefined;
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return undefined;
  }
}
