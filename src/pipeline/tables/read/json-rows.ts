/** Reads a JSON list of objects, or JSON Lines with one object per line. */
import { rawNumber } from '../../../core/lib/spelled-numbers.ts';
import { errorMessage } from '../../../errors.ts';
import { isRecord } from '../../../records/json.ts';
import { withoutJsonComments } from '../../text/json-comments.ts';
import { checkNames, checkSize } from './columns.ts';
import { TableProblem, type Grid, type TableRequest } from './table.ts';

interface Entry {
  readonly number: number;
  readonly value: unknown;
}

export function readJsonRows(whole: string, request: TableRequest): Grid {
  const text = withoutJsonComments(whole);
  const entries = /^\s*\[/.test(text) ? listEntries(text) : lineEntries(text, request.fileName);
  const keys = new Set<string>();
  const objects = entries.map(({ number, value }) => {
    // A raw number is an object without a prototype.
    if (!isRecord(value) || Object.getPrototypeOf(value) === null)
      throw new TableProblem(`has no object in row ${number}; write each row as {"COLUMN": VALUE}`);
    for (const key of Object.keys(value)) keys.add(key);
    checkSize(entries.length, keys.size);
    return { number, values: new Map(Object.entries(value)) };
  });
  const names = [...keys];
  if (entries.length > 0) checkNames(names, request, '');
  const rows = objects.map(({ number, values }) => ({
    number,
    cells: names.map((name) => textOf(values.get(name) ?? '')),
  }));
  return { names, rows, warnings: [] };
}

function listEntries(text: string): Entry[] {
  const list = parsed(text, '') as unknown[];
  return list.map((value, at) => ({ number: at + 1, value }));
}

function lineEntries(text: string, fileName: string): Entry[] {
  const lines = text
    .split('\n')
    .flatMap((line, at) => (line.trim() === '' ? [] : [{ line, number: at + 1 }]));
  checkSize(lines.length, 0);
  if (/\.json$/i.test(fileName) && (lines.length < 2 || !lines[0]!.line.trimEnd().endsWith('}')))
    throw new TableProblem('is not a list of rows; write [{"COLUMN": VALUE}, …]');
  return lines.map(({ line, number }) => ({ number, value: parsed(line, ` in row ${number}`) }));
}

/** Numbers keep their spelling, so that 3.10 and long IDs survive in a text column. */
function parsed(text: string, where: string): unknown {
  const keepSpelling = (_key: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' ? rawNumber(context!.source) : value;
  try {
    return JSON.parse(text, keepSpelling);
  } catch (error) {
    throw new TableProblem(
      `is not valid JSON${where}: ${errorMessage(error).replaceAll(/\s+/g, ' ')}`,
    );
  }
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
