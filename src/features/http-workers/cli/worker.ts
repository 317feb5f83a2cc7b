/** `skein worker list|remove`: manages HTTP workers. */
import { shortSpan } from '../../../core/text/duration.ts';
import type { WorkerJson } from '../http/schemas.ts';
import { timeOf } from '../../../cli/output/format.ts';
import type { Column } from '../../../cli/output/table.ts';
import { defineCommand } from '../../../cli/command.ts';
import { readOptions, writeOptions } from '../../../cli/options.ts';
import { warnIfUndone } from '../../../cli/client/writes/undone-write.ts';

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the HTTP workers and their claims',
  examples: [['List the workers with their labels and tokens', 'skein worker list -o wide']],
  options: readOptions,
  async run({ io, client, printList }) {
    const whole = await client.call('GET /api/v1/workers');
    printList({
      whole,
      rows: whole.workers,
      columns: columns(io.now()),
      name: ({ workerId }) => workerId,
      empty: 'No HTTP workers. For the nodes of the cluster, run `skein node list`.',
    });
  },
});

const remove = defineCommand({
  usage: 'remove <id>',
  alias: 'rm',
  summary: 'Remove an HTTP worker and requeue its claims',
  details: ['The worker can register again, unless you also revoke its token.'],
  arguments: { id: 'The ID of a worker, as shown by `skein worker list`' },
  examples: [['Remove a worker', 'skein worker remove box-1']],
  options: writeOptions,
  async run({ io, client, write, flags, print }, id) {
    const removed = await write('DELETE /api/v1/workers/{worker}', { worker: id });
    const undone = await warnIfUndone(
      { io, flags },
      `The worker ${id} has registered again`,
      async () => {
        const { workers } = await client.call('GET /api/v1/workers');
        return workers.some((one) => one.workerId === id);
      },
    );
    print(removed, id, undone ?? `Removed the worker ${id}`);
  },
});

export const workerCommand = defineCommand({
  usage: 'worker',
  summary: 'List and remove HTTP workers',
  details: [
    'An HTTP worker is a program that takes the modules with `worker: TYPE` through the HTTP API. It is not a node; to add a node, see `skein invite`.',
  ],
  subcommands: [list, remove],
});

const SHOWN_CLAIMS_MAX = 3;

function columns(now: number): Column<WorkerJson>[] {
  return [
    { head: 'ID', cell: ({ workerId }) => workerId },
    { head: 'STATE', cell: ({ state }) => state },
    { head: 'TYPES', cell: ({ types }) => types.join(',') || 'all' },
    { head: 'SLOTS', cell: ({ claims, slots }) => `${claims.length}/${slots}` },
    {
      head: 'LAST SEEN',
      cell: ({ lastSeenAt }) =>
        lastSeenAt === null ? '' : `${shortSpan(Math.max(0, now - timeOf(lastSeenAt)))} ago`,
    },
    { head: 'MODULES', cell: modulesText },
    { head: 'LABELS', cell: labelsText, wide: true },
    { head: 'TOKEN', cell: ({ owner }) => owner, wide: true },
  ];
}

function modulesText({ claims }: WorkerJson): string {
  const shown = claims.slice(0, SHOWN_CLAIMS_MAX).map(({ module, title }) => title ?? module);
  return [...shown, ...(claims.length > shown.length ? ['…'] : [])].join(', ');
}

function labelsText({ labels }: WorkerJson): string {
  return Object.entries(labels)
    .map(([key, value]) => (value === '' ? key : `${key}=${value}`))
    .join(',');
}
