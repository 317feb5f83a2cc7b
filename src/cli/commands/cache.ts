/** `skein cache ls|rm`: lists and deletes dependency caches. */
import type { Command } from 'commander';
import { shortSpan } from '../../core/text/duration.ts';
import { shortSize } from '../../core/text/size.ts';
import type { CacheListJson } from '../../http/routes/caches.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { timeOf } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { outputOption, printList, type Format } from '../output/output.ts';
import type { Column } from '../output/table.ts';
import { action, clientFor, withNode, type AddCommand } from '../command.ts';

interface CacheFlags extends EndpointFlags {
  readonly output: Format;
}

type Cache = CacheListJson['caches'][number];

export const addCache: AddCommand = (program, context) => {
  const cache = program.command('cache').document({
    summary: 'List and delete dependency caches',
    details: [
      'A cache holds the directories that a module saves with `cache: { key, paths }` for later runs. These commands cover all nodes.',
    ],
  });
  const verb = (command: Command): Command => withNode(command.addOption(outputOption()));
  verb(
    cache
      .command('list')
      .alias('ls')
      .document({
        summary: 'List caches, newest first',
        examples: [['List the caches', 'skein cache list']],
      }),
  ).action(action(context, (flags: CacheFlags) => list(context.io, flags)));
  verb(
    cache.command('rm <key...>').document({
      summary: 'Delete caches from all nodes, including offline ones',
      arguments: { key: 'A cache key, as shown by `skein cache list`' },
      examples: [['Delete a cache', 'skein cache rm npm-linux']],
    }),
  ).action(action(context, (keys: string[], flags: CacheFlags) => remove(context.io, keys, flags)));
};

function columns(now: number): Column<Cache>[] {
  return [
    { head: 'KEY', cell: ({ key }) => key },
    { head: 'SIZE', cell: (cache) => shortSize(cache.size) },
    { head: 'AGE', cell: ({ keptAt }) => (keptAt === null ? '' : shortSpan(now - timeOf(keptAt))) },
    { head: 'NODES', cell: ({ nodes }) => nodes.join(', ') },
    { head: 'FOR', cell: ({ about }) => about },
  ];
}

function print(io: CliIo, flags: CacheFlags, whole: CacheListJson, empty: string): void {
  printList(io, flags.output, {
    whole,
    rows: whole.caches,
    columns: columns(io.now()),
    name: ({ key }) => key,
    empty,
  });
}

async function list(io: CliIo, flags: CacheFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<CacheListJson>('/api/v1/caches');
  print(io, flags, whole, 'No caches.');
  return exitCodes.ok;
}

async function remove(io: CliIo, keys: readonly string[], flags: CacheFlags): Promise<ExitCode> {
  const gone = await clientFor(io, flags).post<CacheListJson>('/api/v1/caches:remove', {
    body: { keys },
  });
  print(io, flags, gone, 'No caches have these keys.');
  if (gone.count > 0) line(io.stderr, `Removed ${shortSize(gone.bytes)}`);
  return exitCodes.ok;
}
