/** Reads and writes the rows of replicated tables. */
import { SkeinError } from '../../errors.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import type { ReadOptions, RowView, WriteOptions } from '../api.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import { checkRowAddress, checkedTable, encodedValue } from '../client/table-requests.ts';
import { nodeViews } from '../client/views/node-views.ts';
import { writeId } from '../client/write-ids.ts';
import type { NodeRuntime } from '../node-runtime.ts';

export function tablesApi(client: ClusterClient, runtime: NodeRuntime) {
  async function getRows(name: string, key: string | null, options?: ReadOptions) {
    return await client.read('rows', { table: checkedTable(name), key }, { ...STRONG, ...options });
  }

  function writeRow(
    request: Extract<WriteRequest, { type: 'put' | 'delete' }>,
    options: WriteOptions,
  ): Promise<RowView[]> {
    const { type, table, key, row } = request;
    return client.withKey(options, async (requestKey) => {
      checkRowAddress(checkedTable(table), key, row);
      // The value is part of the write ID, so that a write with a reused key and a different value
      // is not ignored.
      const operation = [type, table, key, row, type === 'put' ? request.value : ''];
      await client.write({ ...request, write: writeId(requestKey, operation) }, options);
      return getRows(table, key);
    });
  }

  return {
    listRows: (table, options) => getRows(table, null, options),
    getRows,
    deleteRows: (table, key, options = {}) =>
      writeRow({ type: 'delete', table, key, row: options.row ?? '' }, options),

    async putRow(name, key, value, options = {}) {
      const table = checkedTable(name);
      const encoded = encodedValue(table, value);
      if (table === 'drains' && !nodeViews(runtime).some(({ nodeId }) => nodeId === key))
        throw new SkeinError(
          'NODE_NOT_FOUND',
          `a key in the drains table must be the full id of a node, and no node has the id ${JSON.stringify(key.slice(0, 100))}`,
        );
      return writeRow({ type: 'put', table, key, row: options.row ?? '', value: encoded }, options);
    },
  } satisfies Resource;
}
