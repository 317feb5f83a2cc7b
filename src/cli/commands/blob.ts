/** `skein blob put|get|ls|verify|pin|unpin|gc|rm`: manages content-addressed files. */
import path from 'node:path';
import { Readable } from 'node:stream';
import { formatCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError, usageError } from '../../errors.ts';
import { SourceFile } from '../../io/blobs/source-file.ts';
import type { DiskUsageJson } from '../../http/routes/disk-usage.ts';
import type { BlobListJson, BlobStoredJson, BlobSweepJson } from '../../http/views/blobs.ts';
import type { Client } from '../../client/client.ts';
import { collectWhenFree } from '../client/waits/collect-when-free.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line, type CliIo } from '../io.ts';
import { saveBlob } from '../../client/download/save-blob.ts';
import { checkDestination } from '../../client/download/save-file.ts';
import { savingFiles } from '../download/saving-files.ts';
import { collectLaterAdvice, holdingParagraphs, nodesTable } from '../output/disk-usage.ts';
import { ageCell, type Column } from '../output/table.ts';
import { UploadMeter } from '../output/upload-meter.ts';
import { defineCommand, type Session } from '../command.ts';
import { connectionOptions, outputAs, readOptions } from '../options.ts';
import { waitForBlob } from '../../client/submission/remote-blobs.ts';
import { formats } from '../output/output.ts';

const put = defineCommand({
  usage: 'put <file>',
  summary: 'Store a file on the node and print its CID',
  arguments: { file: 'The file to store, or `-` for standard input' },
  examples: [['Store a file', 'skein blob put film.mkv']],
  options: { ...outputAs('name', formats), ...connectionOptions },
  async run({ io, client, print }, file) {
    const stored =
      file === '-'
        ? await client.upload('/api/v1/blobs', Readable.from(io.stdin))
        : await putFile(io, client, path.resolve(io.cwd, file));
    print(stored, stored.cid, `${stored.cid}  ${shortSize(stored.size)}`);
  },
});

const get = defineCommand({
  usage: 'get <cid>',
  summary: 'Download a blob',
  details: ['If the node does not have the blob, it first fetches it from other nodes.'],
  examples: [['Save a blob to a file', 'skein blob get bafk… --out film.mkv']],
  options: {
    '--out <file>':
      'Write to this file instead of standard output; `-` forces standard output even on a terminal',
    ...connectionOptions,
  },
  async run({ io, client, flags }, cid) {
    const { out } = flags;
    if (out === undefined && io.stdout.isTTY) {
      throw usageError(
        'Refusing to write a blob to a terminal',
        'Use --out FILE, redirect stdout, or force it with --out -.',
      );
    }
    const file = out === undefined || out === '-' ? undefined : path.resolve(io.cwd, out);
    if (file !== undefined) await checkDestination(file);
    const say = (text: string): void => line(io.stderr, text);
    if (file === undefined) {
      await waitForBlob(say, client, cid);
      await io.stdout.copyUnsanitized(await client.download(`${pathOf(cid)}/content`));
      return exitCodes.ok;
    }
    return savingFiles(io, async (saver) => {
      await saveBlob({ client, saver, cid, target: file, say });
      line(io.stderr, `written to ${out}`);
      return exitCodes.ok;
    });
  },
});

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: "List the node's blobs, or the disk usage of all nodes",
  details: ['The least recently used blob comes first.'],
  reference: 'src/cli/commands/blob-list.md',
  examples: [
    ['List the blobs', 'skein blob list'],
    ['See what takes the disk space', 'skein blob list --all-nodes'],
  ],
  options: {
    '--all-nodes': 'Add up the disk usage of all nodes, by node and by run',
    ...readOptions,
  },
  async run(session) {
    const { io, client, flags, printList } = session;
    if (flags.allNodes === true) return onAllNodes(session, 'list');
    const whole = await client.call('GET /api/v1/blobs', { query: { standing: 'true' } });
    printList({
      whole,
      rows: whole.blobs,
      columns: columns(io.now()),
      name: (blob) => blob.cid,
      empty: 'No blobs on this node.',
    });
    if (isForPeople(session))
      line(io.stderr, 'To see the disk usage by node and by run, add --all-nodes.');
    return exitCodes.ok;
  },
});

const verify = defineCommand({
  usage: 'verify [cid...]',
  summary: 'Verify checksums and remove corrupt copies',
  details: ['The exit code is 1 if a blob was corrupt.'],
  arguments: { cid: 'The blobs to verify (default: all blobs on the node)' },
  examples: [['Verify all blobs on the node', 'skein blob verify']],
  options: connectionOptions,
  async run({ io, client }, cids) {
    const named = cids.length > 0;
    const all = named ? cids : (await client.call('GET /api/v1/blobs')).blobs.map(({ cid }) => cid);
    let damaged = 0;
    let gone = 0;
    for (const cid of all) {
      try {
        const { fits } = await client.call('POST /api/v1/blobs/{cid}:verify', { cid });
        if (fits) continue;
        damaged++;
        line(io.stderr, `${cid} was corrupt and has been removed from this node`);
      } catch (error) {
        // The node removed the blob after it was listed.
        if (named || !isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
        gone++;
      }
    }
    line(io.stdout, `${all.length - damaged - gone} of ${all.length - gone} blobs are intact`);
    return damaged === 0 ? exitCodes.ok : exitCodes.runFailed;
  },
});

const pin = defineCommand({
  usage: 'pin <cid...>',
  summary: 'Protect blobs on the node from eviction',
  examples: [['Keep a blob until it is unpinned', 'skein blob pin bafk…']],
  options: connectionOptions,
  run: (session, cids) => setPinned(session, cids, 'pin'),
});

const unpin = defineCommand({
  usage: 'unpin <cid...>',
  summary: 'Allow pinned blobs to be evicted again',
  examples: [['Unpin a blob', 'skein blob unpin bafk…']],
  options: connectionOptions,
  run: (session, cids) => setPinned(session, cids, 'unpin'),
});

const gc = defineCommand({
  usage: 'gc',
  summary: 'Free disk space by removing blobs that no run needs',
  details: [
    'It lists what stays, why and for how long. To free the files of a finished run, first delete the run with `skein runs rm`. Files that were written or read in the last ten minutes always stay. `--wait` waits until that time is up for deleted runs.',
  ],
  reference: 'src/cli/commands/blob-gc.md',
  examples: [
    ['Free disk space on all nodes', 'skein blob gc --all-nodes'],
    ['Free the results of runs that you have just deleted', 'skein blob gc --all-nodes --wait'],
    ['Preview what would be removed', 'skein blob gc --dry-run'],
  ],
  options: {
    '--all-nodes': 'Free space on every node instead of only this one',
    '--wait':
      'Wait until the files of deleted runs can be freed, and free them (needs --all-nodes)',
    '--dry-run': 'Show what would be freed, and remove nothing',
    ...readOptions,
  },
  async run(session) {
    const { io, client, flags, printList } = session;
    const dryRun = flags.dryRun === true;
    if (flags.wait === true) {
      if (flags.allNodes !== true || dryRun)
        throw usageError(
          '--wait requires --all-nodes, and cannot be used with --dry-run',
          'Run: skein blob gc --all-nodes --wait',
        );
      return onAllNodes(session, 'wait');
    }
    if (flags.allNodes === true) return onAllNodes(session, dryRun ? 'list' : 'collect');
    const sweep = await client.call('POST /api/v1/blobs:gc', { body: { dryRun } });
    const parts = sweep.parts === 0 ? '' : ` and ${formatCount(sweep.parts, 'incomplete one')}`;
    const none = sweep.parts === 0 ? 'Nothing' : 'No complete blob';
    const empty = `${none} ${dryRun ? 'would be' : 'was'} removed.`;
    const sweepColumns: Column<BlobSweepJson['blobs'][number]>[] = [
      { head: 'BLOB', cell: ({ cid }) => cid },
      { head: 'SIZE', cell: (blob) => shortSize(blob.size) },
    ];
    printList({
      whole: sweep,
      rows: sweep.blobs,
      columns: sweepColumns,
      name: ({ cid }) => cid,
      empty,
    });
    if (sweep.bytes > 0 || sweep.parts > 0)
      line(
        io.stderr,
        `${dryRun ? 'Would remove' : 'Removed'} ${formatCount(sweep.count, 'blob')}${parts} (${shortSize(sweep.bytes)})`,
      );
    if (isForPeople(session)) await explainWhatStays(session);
    return exitCodes.ok;
  },
});

const remove = defineCommand({
  usage: 'rm <cid...>',
  summary: "Remove the node's copies of blobs",
  details: [
    'Copies on other nodes are kept. Once a node may have received the request, it is not retried on another node.',
  ],
  examples: [['Remove a blob from the node', 'skein blob rm bafk…']],
  options: connectionOptions,
  async run({ io, client }, cids) {
    for (const cid of cids) {
      await client.remove(pathOf(cid));
      line(io.stderr, `${cid} was removed from this node`);
    }
  },
});

export const blobCommand = defineCommand({
  usage: 'blob',
  summary: 'Manage stored files and free disk space',
  details: [
    'A blob is a file that is named by its content ID (CID). Any node can fetch a blob from the others by its CID. The examples abbreviate CIDs, but the commands need them in full.',
  ],
  reference: 'src/cli/commands/blob.md',
  subcommands: [put, get, list, verify, pin, unpin, gc, remove],
});

type ReadSession = Session<typeof readOptions>;

function isForPeople({ flags }: ReadSession): boolean {
  return flags.output === 'table' || flags.output === 'wide';
}

async function onAllNodes(
  { io, client, flags, print }: ReadSession,
  action: 'list' | 'collect' | 'wait',
): Promise<ExitCode> {
  const sweep = action !== 'list';
  const collect = (): Promise<DiskUsageJson> => client.call('POST /api/v1/cluster:gc');
  const requests = {
    list: () => client.call('GET /api/v1/cluster/disk-usage'),
    collect,
    wait: () => collectWhenFree(io, collect),
  };
  const usage = await requests[action]();
  const holdings = holdingParagraphs(usage, io.now(), flags.output === 'wide');
  const names = usage.nodes.map(({ name }) => name).join('\n');
  const paragraphs = [nodesTable(usage, sweep), ...holdings, ...collectLaterAdvice(usage)];
  print(usage, names, paragraphs.join('\n\n'));
  const isIncomplete = usage.nodes.some(({ status }) => status !== 'ok');
  return sweep && isIncomplete ? exitCodes.runFailed : exitCodes.ok;
}

async function explainWhatStays({ io, client, flags }: ReadSession): Promise<void> {
  // The collection has succeeded, even if this request fails.
  const usage = await client
    .call('GET /api/v1/cluster/disk-usage', { query: { local: 'true' } })
    .catch(() => undefined);
  if (usage === undefined)
    return line(
      io.stderr,
      'This covered only one node. Files stay for at least ten minutes after their last use.',
    );
  for (const text of holdingParagraphs(usage, io.now(), flags.output === 'wide'))
    line(io.stderr, `\n${text}`);
  line(io.stderr, 'This covered only one node. For all of them, run `skein blob gc --all-nodes`.');
  for (const text of collectLaterAdvice(usage)) line(io.stderr, `\n${text}`);
}

function pathOf(cid: string): string {
  return `/api/v1/blobs/${encodeURIComponent(cid)}`;
}

async function putFile(io: CliIo, client: Client, file: string): Promise<BlobStoredJson> {
  const source = await SourceFile.open(file);
  const meter = new UploadMeter(io);
  const metered = meter.add(source.size);
  try {
    return await client.uploadFile(
      '/api/v1/blobs',
      (offset) => metered(offset, source.from(offset)),
      (offset) => {
        meter.end();
        line(
          io.stderr,
          `the connection broke; resuming at ${shortSize(offset)} of ${shortSize(source.size)}`,
        );
      },
      undefined,
      source.storedBytes,
    );
  } finally {
    meter.end();
    await source.close();
  }
}

const columns = (now: number): Column<BlobListJson['blobs'][number]>[] => [
  { head: 'BLOB', cell: (blob) => blob.cid },
  { head: 'SIZE', cell: (blob) => shortSize(blob.size) },
  { head: 'USED', cell: (blob) => ageCell(blob.usedAt, now) },
  { head: 'STATUS', cell: (blob) => blob.standing ?? (blob.pinned ? 'pinned' : '') },
];

async function setPinned(
  { io, client }: Session<typeof connectionOptions>,
  cids: readonly string[],
  verb: 'pin' | 'unpin',
): Promise<void> {
  for (const cid of cids) {
    await client.call(`POST /api/v1/blobs/{cid}:${verb}`, { cid });
    line(io.stderr, `${cid} is ${verb}ned`);
  }
}
