/**
 * Reads the tables that a module wrote, on its node. The rows become a hidden output value, over
 * which a `foreach` iterates as over any list.
 */
import { readFile } from 'node:fs/promises';
import { NOTE_LENGTH_MAX, VALUE_BYTES_MAX } from '../../core/cell/spec/limits.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import type { FilesRef, Outcome, OutputSpec } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { rowsName } from '../../core/lib/value-types.ts';
import { formatCount } from '../../core/text/count.ts';
import { excerpt } from '../../core/text/phrase.ts';
import { sizeText } from '../../core/text/size.ts';
import { errorMessage } from '../../errors.ts';
import { quote } from '../text/problems.ts';
import { readTableFile } from './read/read-table.ts';
import { TableProblem, type TableRequest } from './read/table.ts';
import { heldValues } from '../../core/lib/values/output-values.ts';

const TOO_LARGE = `has more than ${sizeText(VALUE_BYTES_MAX)} of rows as JSON; write fewer columns, or pass it to another run as a parameter`;

/** Adds the rows to a success whose files are stored, or turns it into a failure. Never rejects. */
export async function withOutputRows(
  outcome: Outcome,
  outputs: readonly OutputSpec[],
  pathOf: (cid: Cid) => string,
): Promise<Outcome> {
  const values = { ...outcome.values };
  const warnings: string[] = [];
  for (const { name, table } of outputs) {
    if (table === undefined) continue;
    const subject = `the table in output ${quote(name)}`;
    try {
      values[rowsName(name)] = await rowsOf(outcome.files![name]!, table, pathOf, (warning) =>
        warnings.push(sentence('warning', { warning: `${subject} ${warning}` })),
      );
    } catch (error) {
      const why = `${error instanceof TableProblem ? '' : 'cannot be read: '}${errorMessage(error)}`;
      return {
        ...outcome,
        ok: false,
        error: { code: 'MODULE_OUTPUT', message: `${subject} ${why}` },
      };
    }
  }
  return {
    ...outcome,
    values: heldValues(values),
    ...(warnings.length > 0 && { remark: remarkWith(outcome.remark, warnings) }),
  };
}

/** A note has a limited length, so one that must be cut says how to see the rest. */
function remarkWith(earlier: string | undefined, warnings: readonly string[]): string {
  const whole = [earlier ?? [], warnings].flat().join('; ');
  if (whole.length <= NOTE_LENGTH_MAX) return whole;
  if (warnings.length === 1) return excerpt(whole, NOTE_LENGTH_MAX - 1);
  const ending = ` (${formatCount(warnings.length, 'warning')}; to see more, validate the table as a parameter)`;
  return excerpt(whole, NOTE_LENGTH_MAX - ending.length - 1) + ending;
}

/** Returns JSON text, because a stored map does not keep the order of the columns. */
async function rowsOf(
  { kind, cid, name, size, count }: FilesRef,
  request: string,
  pathOf: (cid: Cid) => string,
  warn: (warning: string) => void,
): Promise<string> {
  if (count === 0) return '[]';
  if (kind === 'tree') throw new TableProblem('must be one file, not a directory or a pattern');
  if (size > VALUE_BYTES_MAX) throw new TableProblem(TOO_LARGE);
  const declaration = JSON.parse(request) as TableRequest;
  const { columns, rows, warnings } = await readTableFile(await readFile(pathOf(cid)), {
    ...declaration,
    fileName: name,
  });
  // Every row repeats the names, so the text could be far longer than the file.
  if (columns.join().length * rows.length > VALUE_BYTES_MAX) throw new TableProblem(TOO_LARGE);
  const text = JSON.stringify(rows.map(({ cells }) => cells));
  if (Buffer.byteLength(JSON.stringify(text)) > VALUE_BYTES_MAX) throw new TableProblem(TOO_LARGE);
  for (const warning of warnings) warn(warning);
  return text;
}
