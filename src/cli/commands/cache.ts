/** `skein cache ls|rm`: lists and deletes dependency caches. */
import { shortSize } from '../../core/text/size.ts';
import type { CacheListJson } from '../../http/routes/caches.ts';
import { line } from '../io.ts';
import { ageCell, type Column } from '../output/table.ts';
import { defineCommand } from '../command.ts';
import { readOptions } from '../options.ts';
import type { Listing } from '../output/output.ts';

type Cache = CacheListJson['caches'][number];

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List caches, newest first',
  examples: [['List the caches', 'skein cache list']],
  options: readOptions,
  async run({ io, client, printList }) {
    const whole = await client.call('GET /api/v1/caches');
    printList(listing(whole, io.now(), 'No caches.'));
  },
});

const remove = defineCommand({
  usage: 'rm <key...>',
  summary: 'Delete caches from all nodes, including offline ones',
  arguments: { key: 'A cache key, as shown by `skein cache list`' },
  examples: [['Delete a cache', 'skein cache rm npm-linux']],
  options: readOptions,
  async run({ io, client, printList }, keys) {
    const gone = await client.call('POST /api/v1/caches:remove', { body: { keys } });
    printList(listing(gone, io.now(), 'No caches have these keys.'));
    if (gone.count > 0) line(io.stderr, `Removed ${shortSize(gone.bytes)}`);
  },
});

export const cacheCommand = defineCommand({
  usage: 'cache',
  summary: 'List and delete dependency caches',
  details: [
    'A cache holds the directories that a module saves with `cache: { key, paths }` for later runs. These commands cover all nodes.',
  ],
  subcommands: [list, remove],
});

function columns(now: number): Column<Cache>[] {
  return [
    { head: 'KEY', cell: ({ key }) => key },
    { head: 'SIZE', cell: (cache) => shortSize(cache.size) },
    { head: 'AGE', cell: ({ keptAt }) => ageCell(keptAt, now) },
    { head: 'NODES', cell: ({ nodes }) => nodes.join(', ') },
    { head: 'FOR', cell: ({ about }) => about },
  ];
}

function listing(whole: CacheListJson, now: number, empty: string): Listing<Cache> {
  return { whole, rows: whole.caches, columns: columns(now), name: ({ key }) => key, empty };
}
