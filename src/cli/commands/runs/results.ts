/** `skein runs results`: the values of a sweep as a table. */
import { SkeinError, usageError } from '../../../errors.ts';
import { listedName } from '../../client/names/module-name.ts';
import { exitCodes } from '../../exit-codes.ts';
import { line } from '../../io.ts';
import { RESULT_COLUMNS_MAX } from '../../limits.ts';
import { printList } from '../../output/output.ts';
import {
  columnsOf,
  ordered,
  resultsCsv,
  sweepRows,
  type ResultColumn,
  type ResultRow,
} from '../../output/result-table.ts';
import { getAvailable, reportUnavailable } from '../../client/available.ts';
import { defineCommand } from '../../command.ts';
import { connectionOptions, outputAs } from '../../options.ts';

/** People see an item under its title. CSV keeps names such as `train[3]`, which programs read. */
const titleColumn: ResultColumn = { head: 'module', cell: ({ name, title }) => title ?? name };

export const results = defineCommand({
  usage: 'results <run> [module]',
  summary: 'Print the output values of a sweep as a table',
  details: [
    'Each item of a matrix or `foreach` is a row, and its keys and output values are the columns. A run without items has one row for each module.',
    'In CSV, text that a spreadsheet would read as a formula gets a leading apostrophe. JSON has the exact values.',
  ],
  reference: 'src/cli/commands/runs/results.md',
  examples: [
    ['Show the best result first', 'skein runs results latest --sort accuracy --reverse'],
    ['Save the results of one module', 'skein runs results 7f01 train -o csv > results.csv'],
  ],
  options: {
    ...outputAs('table', ['table', 'csv', 'json', 'yaml', 'jsonl']),
    ...connectionOptions,
    '--sort <column>': 'Sort by this column, smallest first',
    '--reverse': 'Sort in the opposite order',
  },
  async run({ io, client, flags }, run, module) {
    const { output, sort, reverse = false } = flags;
    const all = await getAvailable(client, 'GET /api/v1/runs/{run}/results', { run });
    const chosen =
      module === undefined
        ? sweepRows(all.rows)
        : rowsOfModule(all.rows, await listedName(client, all.runId, module));
    const columns = columnsOf(chosen, all.itemKeys);
    if (columns.length > RESULT_COLUMNS_MAX && (output === 'table' || output === 'csv'))
      throw usageError(
        `The results have ${columns.length} columns, and the limit is ${RESULT_COLUMNS_MAX}`,
        'Name one module, or use `-o json`.',
      );
    const rows = ordered(
      chosen,
      sort === undefined ? undefined : columnNamed(columns, sort),
      reverse,
    );
    if (output === 'csv') io.stdout.writeData(resultsCsv(columns, rows));
    else
      printList(io, output, {
        whole: { ...all, rows },
        rows,
        columns: columns.with(0, titleColumn),
        name: ({ name }) => name,
        empty: 'No results.',
      });
    // All rows count, because the fields of an item may come from another module's values.
    if (reportUnavailable(io, all.rows)) return exitCodes.runFailed;
    const dropped = rows.filter(({ valuesDropped }) => valuesDropped).length;
    if (dropped === 0) return exitCodes.ok;
    line(
      io.stderr,
      `The values of ${dropped} of ${rows.length} rows are missing, because they were not kept when the run finished. Run it again.`,
    );
    return exitCodes.runFailed;
  },
});

function rowsOfModule(rows: readonly ResultRow[], name: string): readonly ResultRow[] {
  const found = rows.filter((row) => row.module === name || row.name === name);
  if (found.length > 0) return found;
  throw new SkeinError('MODULE_NOT_FOUND', `The run has no results of a module named ${name}`, {
    hint: 'List its modules with `skein runs view`.',
  });
}

function columnNamed(columns: readonly ResultColumn[], name: string): ResultColumn {
  const found = columns.find(({ head }) => head === name);
  if (found !== undefined) return found;
  const known = columns.slice(0, RESULT_COLUMNS_MAX).map(({ head }) => head);
  throw usageError(
    `--sort: there is no column ${name}; the columns are ${known.join(', ')}`,
    'Column names are case-sensitive.',
  );
}
