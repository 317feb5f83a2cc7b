/** `skein worker list|remove`: manages HTTP workers. */
import type { Command } from 'commander';
import { shortSpan } from '../../../core/text/duration.ts';
import type {
  WorkerJson,
  WorkerListJson,
  WorkerRemovedJson,
} from '../../../http/workers/schemas.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import { action, clientFor, withNode, type AddCommand } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import type { CliIo } from '../../io.ts';
import { timeOf } from '../../output/format.ts';
import { outputOption, printList, printOne, type Format } from '../../output/output.ts';
import type { Column } from '../../output/table.ts';

interface WorkerFlags extends EndpointFlags {
  readonly output: Format;
}

export const addWorker: AddCommand = (program, context) => {
  const worker = program.command('worker').document({
    summary: 'List and remove HTTP workers',
    details: [
      'An HTTP worker is a program that takes the modules with `worker: TYPE` through the HTTP API. It is not a node; to add a node, see `skein invite`.',
    ],
  });
  const verb = (command: Command): Command => withNode(command.addOption(outputOption()));
  verb(
    worker
      .command('list')
      .alias('ls')
      .document({
        summary: 'List the HTTP workers and their claims',
        examples: [['List the workers with their labels and tokens', 'skein worker list -o wide']],
      }),
  ).action(action(context, (flags: WorkerFlags) => list(context.io, flags)));
  verb(
    worker
      .command('remove <id>')
      .alias('rm')
      .document({
        summary: 'Remove an HTTP worker and requeue its claims',
        details: ['The worker can register again, unless you also revoke its token.'],
        arguments: { id: 'The ID of a worker, as shown by `skein worker list`' },
        examples: [['Remove a worker', 'skein worker remove box-1']],
      }),
  ).action(action(context, (id: string, flags: WorkerFlags) => remove(context.io, id, flags)));
};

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

async function list(io: CliIo, flags: WorkerFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<WorkerListJson>('/api/v1/workers');
  printList(io, flags.output, {
    whole,
    rows: whole.workers,
    columns: columns(io.now()),
    name: ({ workerId }) => workerId,
    empty: 'No HTTP workers. For the nodes of the cluster, run `skein node list`.',
  });
  return exitCodes.ok;
}

async function remove(io: CliIo, id: string, flags: WorkerFlags): Promise<ExitCode> {
  const path = `/api/v1/workers/${encodeURIComponent(id)}`;
  const removed = await clientFor(io, flags).delete<WorkerRemovedJson>(path);
  printOne(io, flags.output, removed, id, () => `Removed the worker ${id}`);
  return exitCodes.ok;
}
