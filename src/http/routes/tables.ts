/**
 * Routes to list, read, write and delete rows of the replicated tables. The tables are declared in
 * `records/tables.ts`.
 */
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import type { Json } from '../../records/json.ts';
import { publicTableNames, tables } from '../../records/tables.ts';
import type { RowView } from '../../runtime/api.ts';
import { valueSchema } from '../../runtime/client/table-requests.ts';
import { runQuerySchema } from '../server/schemas.ts';
import { count, json, time, warningShape } from '../views/common.ts';
import { operation } from '../server/operation.ts';
import type { View } from '../../api/view.ts';

const tableListSchema = z
  .strictObject({
    count,
    tables: z.array(
      z.strictObject({
        name: z.string(),
        kind: z.enum(['flag', 'object']),
        key: z.string().meta({ description: 'What a key identifies' }),
        keysMax: count,
        schema: json.meta({ description: 'The JSON Schema of a value' }),
      }),
    ),
  })
  .meta({ id: 'TableList' });

const rowListSchema = z
  .strictObject({
    count,
    rows: z.array(
      z.strictObject({
        table: z.string(),
        key: z.string(),
        id: z.string(),
        createdAt: time,
        value: json,
        conflicts: z.array(json).meta({ description: 'Concurrent edits that lost a merge' }),
      }),
    ),
    ...warningShape,
  })
  .meta({ id: 'RowList' });

const rowQuerySchema = z.strictObject({
  row: z.string().min(1).exactOptional().meta({
    description:
      'Limits the write to the row with this ID. A key has several rows if both sides of a partition created it',
  }),
});

const rowBodySchema = z
  .strictObject({ value: json })
  .meta({ examples: [{ value: { reason: 'maintenance' } }] });

const reading = { query: runQuerySchema, answer: rowListSchema };
const writing = {
  query: rowQuerySchema,
  isWrite: true,
  answer: rowListSchema,
} as const;

export const tableOperations = [
  operation('GET /api/v1/tables', {
    summary: 'List the replicated tables and their schemas',
    role: 'viewer',
    description:
      'Replicated tables hold cluster-wide state that survives takeovers and merges. `drains` has the value `{}` under the full ID of each drained node. `pauses` has `{"reason": "…"}` under the key `queue` while the queue is paused. `nodes` has a row for each node that has joined; its rows can be deleted but not written. `placement` has the placement policy under the key `policy`.',
    answer: tableListSchema,
    handle: () => ({
      count: publicTableNames.length,
      tables: publicTableNames.map((name) => {
        const { kind, key, keysMax } = tables[name];
        return { name, kind, key, keysMax, schema: z.toJSONSchema(valueSchema(name)) as Json };
      }),
    }),
  }),
  operation('GET /api/v1/tables/{table}', {
    ...reading,
    summary: 'List the rows of a table',
    role: 'viewer',
    description: 'Rows are sorted by key. Reads from the leader unless `consistency=local` is set.',
    handle: async ({ api }, { params: { table }, query: { consistency = 'strong' } }) =>
      presentRows(await api.listRows(table, { consistency })),
  }),
  operation('GET /api/v1/tables/{table}/{key}', {
    ...reading,
    summary: 'Get the rows of one key',
    role: 'viewer',
    description:
      'A key has several rows if each side of a partition created one. Fails with 404 if it has none.',
    handle: async ({ api }, { params: { table, key }, query: { consistency = 'strong' } }) => {
      const rows = await api.getRows(table, key, { consistency });
      if (rows.length > 0) return presentRows(rows);
      throw new SkeinError('REQUEST_INVALID', `${table} has no key ${JSON.stringify(key)}`, {
        status: 404,
        hint: `GET /api/v1/tables/${table} lists its rows.`,
      });
    },
  }),
  operation('PUT /api/v1/tables/{table}/{key}', {
    ...writing,
    summary: 'Create or update a row',
    role: 'admin',
    description:
      'In a table of kind `flag`, an existing key keeps its first value. An unknown table, or an unknown node in `drains`, is 404. An invalid key or value is 400.',
    body: rowBodySchema,
    handle: async ({ api }, { params: { table, key }, query, body, write }) =>
      presentRows(await api.putRow(table, key, body.value, { ...query, ...write })),
  }),
  operation('DELETE /api/v1/tables/{table}/{key}', {
    ...writing,
    summary: 'Delete the rows of a key',
    role: 'admin',
    description: 'Also succeeds if the key has no rows.',
    handle: async ({ api }, { params: { table, key }, query, write }) =>
      presentRows(await api.deleteRows(table, key, { ...query, ...write })),
  }),
];

function presentRows(rows: readonly RowView[]): View<typeof rowListSchema> {
  return { count: rows.length, rows };
}
