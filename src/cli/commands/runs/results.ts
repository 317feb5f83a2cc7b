/** `skein runs results`: the values of a sweep as a table. */
import { Option } from 'commander';
import type { Json } from '../../../core/cell/spec/types.ts';
import { own } from '../../../core/lib/own.ts';
import { SkeinError } from '../../../errors.ts';
import type { RunResultsJson } from '../../../io/http/views/results.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import { action, clientFor, withNode, type CommandContext } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import type { DocumentedCommand } from '../../help/documented-command.ts';
import { line, type CliIo } from '../../io.ts';
import { RESULT_COLUMNS_MAX } from '../../limits.ts';
import { csv } from '../../output/csv.ts';
import { printList } from '../../output/output.ts';
import type { Column } from '../../output/table.ts';

const formats = ['table', 'csv', 'json', 'yaml', 'jsonl'] as const;

interface ResultsFlags extends EndpointFlags {
  readonly output: (typeof formats)[number];
  readonly sort?: string;
  readonly reverse?: boolean;
}

type Row = RunResultsJson['rows'][number];

export function addResults(runs: DocumentedCommand, context: CommandContext): void {
  withNode(
    runs
      .command('results <run> [module]')
      .document({
        summary: 'Print the output values of a sweep as a table',
        details: [
          'Each item of a matrix or `foreach` is a row, and its keys and output values are the columns. A run without items has one row for each module.',
          'In CSV, text that a spreadsheet would read as a formula gets a leading apostrophe. JSON has the exact values.',
        ],
        examples: [
          ['Show the best result first', 'skein runs results latest --sort accuracy --reverse'],
          ['Save the results of one module', 'skein runs results 7f01 train -o csv > results.csv'],
        ],
      })
      .addOption(
        new Option('-o, --output <format>', 'Set the output format')
          .choices(formats)
          .default('table'),
      ),
  )
    .option('--sort <column>', 'Sort by this column, smallest first')
    .option('--reverse', 'Sort in the opposite order')
    .action(
      action(context, (run: string, module: string | undefined, flags: ResultsFlags) =>
        printResults(context.io, run, module, flags),
      ),
    );
}

async function printResults(
  io: CliIo,
  run: string,
  module: string | undefined,
  { output, sort, reverse = false, ...endpoint }: ResultsFlags,
): Promise<ExitCode> {
  const all = await clientFor(io, endpoint).get<RunResultsJson>(
    `/api/v1/runs/${encodeURIComponent(run)}/results`,
  );
  const chosen = module === undefined ? sweepRows(all.rows) : rowsOfModule(all.rows, module);
  const columns = columnsOf(chosen, all.itemKeys);
  if (columns.length > RESULT_COLUMNS_MAX && (output === 'table' || output === 'csv'))
    throw new SkeinError(
      'OPTION_INVALID',
      `The results have ${columns.length} columns, and the limit is ${RESULT_COLUMNS_MAX}`,
      { hint: 'Name one module, or use `-o json`.' },
    );
  const rows = ordered(
    chosen,
    sort === undefined ? undefined : columnNamed(columns, sort),
    reverse,
  );
  if (output === 'csv')
    io.stdout.writeData(
      csv([
        columns.map(({ head }) => head),
        ...rows.map((row) => columns.map(({ cell }) => cell(row))),
      ]),
    );
  else
    printList(io, output, {
      whole: { ...all, rows },
      rows,
      columns,
      name: ({ name }) => name,
      empty: 'No results.',
    });
  const dropped = rows.filter(({ valuesDropped }) => valuesDropped).length;
  if (dropped === 0) return exitCodes.ok;
  line(
    io.stderr,
    `The values of ${dropped} of ${rows.length} rows are missing, because they exceed the size that is kept for a finished run. Save large results as artifacts.`,
  );
  return exitCodes.runFailed;
}

/** Selects the modules with items, if there are any, and of those the ones that report values. */
function sweepRows(rows: readonly Row[]): readonly Row[] {
  const items = rows.filter(({ name, module }) => name !== module);
  const candidates = items.length > 0 ? items : rows;
  const reporting = new Set(candidates.filter(hasValues).map(({ module }) => module));
  return reporting.size > 0 ? candidates.filter(({ module }) => reporting.has(module)) : candidates;
}

function hasValues({ values, valuesDropped }: Row): boolean {
  return valuesDropped || Object.keys(values).length > 0;
}

function rowsOfModule(rows: readonly Row[], name: string): readonly Row[] {
  const found = rows.filter(({ module }) => module === name);
  if (found.length > 0) return found;
  throw new SkeinError('MODULE_NOT_FOUND', `The run has no results of a module named ${name}`, {
    hint: 'List its modules with `skein runs view`.',
  });
}

/** Returns the columns. A key or value whose name is taken gets a prefix, as in `outputs.phase`. */
function columnsOf(rows: readonly Row[], itemKeys: readonly string[]): Column<Row>[] {
  const taken = new Set(['module', 'phase', 'seconds']);
  const column = (part: 'item' | 'values', key: string): Column<Row> => {
    const head = taken.has(key) ? `${part === 'item' ? 'item' : 'outputs'}.${key}` : key;
    taken.add(head);
    return { head, cell: (row) => cellText(own(row[part], key)) };
  };
  const used = new Set(rows.flatMap(({ item }) => Object.keys(item)));
  const outputs = new Set(rows.flatMap(({ values }) => Object.keys(values)));
  return [
    { head: 'module', cell: ({ name }) => name },
    ...itemKeys.filter((key) => used.has(key)).map((key) => column('item', key)),
    ...[...outputs].sort().map((key) => column('values', key)),
    { head: 'phase', cell: ({ phase }) => phase },
    {
      head: 'seconds',
      cell: ({ phase, durationMs }) =>
        phase === 'cached' || durationMs === 0 ? '' : (durationMs / 1000).toFixed(1),
    },
  ];
}

function cellText(value: Json | undefined): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function columnNamed(columns: readonly Column<Row>[], name: string): Column<Row> {
  const found = columns.find(({ head }) => head === name);
  if (found !== undefined) return found;
  const known = columns.slice(0, RESULT_COLUMNS_MAX).map(({ head }) => head);
  throw new SkeinError(
    'OPTION_INVALID',
    `--sort: there is no column ${name}; the columns are ${known.join(', ')}`,
    { hint: 'Column names are case-sensitive.' },
  );
}

/** Sorts numbers by value. In both directions text, such as `nan`, follows them, and empty cells come last. */
function ordered(
  rows: readonly Row[],
  by: Column<Row> | undefined,
  reverse: boolean,
): readonly Row[] {
  if (by === undefined) return reverse ? rows.toReversed() : rows;
  const texts = new Intl.Collator('en', { numeric: true });
  const keyed = rows.map((row) => {
    const text = by.cell(row).trim();
    const number = Number(text);
    return { row, text, number, rank: text === '' ? 2 : Number.isFinite(number) ? 0 : 1 };
  });
  keyed.sort((a, b) => {
    const order = a.rank === 0 ? a.number - b.number : texts.compare(a.text, b.text);
    return a.rank - b.rank || (reverse ? -order : order);
  });
  return keyed.map(({ row }) => row);
}
