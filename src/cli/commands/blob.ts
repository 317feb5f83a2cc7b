/** `skein blob put|get|ls|verify|pin|unpin|gc|rm`: manages content-addressed files. */
import path from 'node:path';
import { Readable } from 'node:stream';
import type { Command } from 'commander';
import type { BlobFile } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { SourceFile } from '../../io/blobs/source-file.ts';
import type { BlobClient } from '../../io/blobs/uploads.ts';
import type { NamedBlob } from '../../pipeline/files/param-files.ts';
import type {
  BlobListJson,
  BlobMissingJson,
  BlobPinnedJson,
  BlobProgressJson,
  BlobStoredJson,
  BlobSweepJson,
  BlobVerifiedJson,
} from '../../http/views/blobs.ts';
import type { Client } from '../client/client.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { timeOf } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { outputOption, printList, printOne, type Format } from '../output/output.ts';
import { checkDestination, savingFiles } from '../download/save-file.ts';
import type { Column } from '../output/table.ts';
import { UploadMeter } from '../output/upload-meter.ts';
import { action, clientFor, withNode, type AddCommand } from '../command.ts';

interface BlobFlags extends EndpointFlags {
  readonly output: Format;
  readonly out?: string;
  readonly dryRun?: boolean;
}

export const addBlob: AddCommand = (program, context) => {
  const blob = program.command('blob').document({
    summary: 'Manage content-addressed files',
    details: [
      'A blob is a file that is named by its content ID (CID). Any node can fetch a blob from the others by its CID. The examples abbreviate CIDs, but the commands need them in full.',
    ],
  });
  const verb = (command: Command, fallback: Format = 'table'): Command =>
    withNode(command.addOption(outputOption(fallback)));
  verb(
    blob.command('put <file>').document({
      summary: 'Store a file on the node and print its CID',
      arguments: { file: 'The file to store, or `-` for standard input' },
      examples: [['Store a file', 'skein blob put film.mkv']],
    }),
    'name',
  ).action(action(context, (file: string, flags: BlobFlags) => put(context.io, file, flags)));
  withNode(
    blob
      .command('get <cid>')
      .document({
        summary: 'Download a blob',
        details: ['If the node does not have the blob, it first fetches it from other nodes.'],
        examples: [['Save a blob to a file', 'skein blob get bafk… --out film.mkv']],
      })
      .option(
        '--out <file>',
        'Write to this file instead of standard output; `-` forces standard output even on a terminal',
      ),
  ).action(action(context, (cid: string, flags: BlobFlags) => get(context.io, cid, flags)));
  verb(
    blob
      .command('list')
      .alias('ls')
      .document({
        summary: "List the node's blobs, least recently used first",
        examples: [['List the blobs', 'skein blob list']],
      }),
  ).action(action(context, (flags: BlobFlags) => list(context.io, flags)));
  withNode(
    blob.command('verify [cid...]').document({
      summary: 'Verify checksums and remove corrupt copies',
      details: ['The exit code is 1 if a blob was corrupt.'],
      arguments: { cid: 'The blobs to verify (default: all blobs on the node)' },
      examples: [['Verify all blobs on the node', 'skein blob verify']],
    }),
  ).action(action(context, (cids: string[], flags: BlobFlags) => verify(context.io, cids, flags)));
  withNode(
    blob.command('pin <cid...>').document({
      summary: 'Protect blobs on the node from eviction',
      examples: [['Keep a blob until it is unpinned', 'skein blob pin bafk…']],
    }),
  ).action(
    action(context, (cids: string[], flags: BlobFlags) => pin(context.io, cids, 'pin', flags)),
  );
  withNode(
    blob.command('unpin <cid...>').document({
      summary: 'Allow pinned blobs to be evicted again',
      examples: [['Unpin a blob', 'skein blob unpin bafk…']],
    }),
  ).action(
    action(context, (cids: string[], flags: BlobFlags) => pin(context.io, cids, 'unpin', flags)),
  );
  verb(
    blob
      .command('gc')
      .document({
        summary: "Remove the node's blobs that no run needs",
        examples: [['Preview what would be removed', 'skein blob gc --dry-run']],
      })
      .option('--dry-run', 'List the blobs without removing them'),
  ).action(action(context, (flags: BlobFlags) => gc(context.io, flags)));
  withNode(
    blob.command('rm <cid...>').document({
      summary: "Remove the node's copies of blobs",
      details: [
        'Copies on other nodes are kept. Once a node may have received the request, it is not retried on another node.',
      ],
      examples: [['Remove a blob from the node', 'skein blob rm bafk…']],
    }),
  ).action(action(context, (cids: string[], flags: BlobFlags) => remove(context.io, cids, flags)));
};

function pathOf(cid: string): string {
  return `/api/v1/blobs/${encodeURIComponent(cid)}`;
}

async function put(io: CliIo, file: string, flags: BlobFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const stored =
    file === '-'
      ? await client.upload<BlobStoredJson>('/api/v1/blobs', Readable.from(io.stdin))
      : await putFile(io, client, path.resolve(io.cwd, file));
  printOne(io, flags.output, stored, stored.cid, () => `${stored.cid}  ${shortSize(stored.size)}`);
  return exitCodes.ok;
}

async function putFile(io: CliIo, client: Client, file: string): Promise<BlobStoredJson> {
  const source = await SourceFile.open(file);
  const meter = new UploadMeter(io);
  const metered = meter.add(source.size);
  try {
    return await client.uploadFile<BlobStoredJson>(
      '/api/v1/blobs',
      (offset) => metered(offset, source.from(offset)),
      (offset) => {
        meter.end();
        line(
          io.stderr,
          `the connection broke; resuming at ${shortSize(offset)} of ${shortSize(source.size)}`,
        );
      },
    );
  } finally {
    meter.end();
    await source.close();
  }
}

async function get(io: CliIo, cid: string, flags: BlobFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const api = pathOf(cid);
  const { out } = flags;
  if (out === undefined && io.stdout.isTTY) {
    throw new SkeinError('OPTION_INVALID', 'Refusing to write a blob to a terminal', {
      hint: 'Use --out FILE, redirect stdout, or force it with --out -.',
    });
  }
  const file = out === undefined || out === '-' ? undefined : path.resolve(io.cwd, out);
  if (file !== undefined) await checkDestination(file);
  await waitForBlob((text) => line(io.stderr, text), client, api);
  if (file === undefined) {
    await io.stdout.copyUnsanitized(await client.download(`${api}/content`));
    return exitCodes.ok;
  }
  return savingFiles(io, async (saver) => {
    await saver.saveStream(await client.download(`${api}/content`, saver), file);
    line(io.stderr, `written to ${out}`);
    return exitCodes.ok;
  });
}

/** Polls until the node has fetched the whole blob, and reports the progress through `say`. */
export async function waitForBlob(
  say: (text: string) => void,
  client: Client,
  api: string,
): Promise<void> {
  for (;;) {
    const { whole, bytesHere, size: total } = await client.post<BlobProgressJson>(`${api}:fetch`);
    if (whole) return;
    say(
      total === 0
        ? 'looking for a node that has the file'
        : `fetched ${shortSize(bytesHere)} of ${shortSize(total)}`,
    );
  }
}

/**
 * Returns a `BlobClient` that stores and reads a run's files on the node that `client` is connected
 * to.
 */
export function remoteBlobStore(client: Client, meter: UploadMeter): BlobClient {
  return {
    has: async (cid) => {
      try {
        return (await client.get<BlobProgressJson>(pathOf(cid))).whole;
      } catch (error) {
        if (isSkeinError(error, 'BLOB_NOT_FOUND')) return false;
        throw error;
      }
    },
    missing: async (cids) => {
      try {
        const body = { cids };
        const { cids: lacking } = await client.post<BlobMissingJson>('/api/v1/blobs:missing', {
          body,
        });
        return lacking as Cid[];
      } catch (error) {
        // An older node does not have this route, so treat every blob as missing.
        if (isSkeinError(error, 'REQUEST_INVALID')) return cids;
        throw error;
      }
    },
    upload: (bytes) => client.uploadBytes<NamedBlob>('/api/v1/blobs', bytes),
    uploadFile: (file) => {
      const metered = meter.add(file.size);
      return client.uploadFile<NamedBlob>('/api/v1/blobs', (offset) =>
        metered(offset, file.from(offset)),
      );
    },
    uploadPack: async (pack) => {
      const metered = meter.add(pack.byteLength);
      const { blobs } = await client.uploadBytes<{ readonly blobs: readonly NamedBlob[] }>(
        '/api/v1/blobs:pack',
        pack,
        (content) => metered(0, content),
      );
      return blobs;
    },
    fetch: async (cid) => {
      await waitForBlob(() => undefined, client, pathOf(cid));
      return client.get<NamedBlob>(pathOf(cid));
    },
    files: async (cid) =>
      (await client.get<{ readonly files: readonly BlobFile[] }>(`${pathOf(cid)}/files`)).files,
  };
}

const columns = (now: number): Column<BlobListJson['blobs'][number]>[] => [
  { head: 'BLOB', cell: (blob) => blob.cid },
  { head: 'SIZE', cell: (blob) => shortSize(blob.size) },
  {
    head: 'USED',
    cell: (blob) => (blob.usedAt === null ? '' : shortSpan(now - timeOf(blob.usedAt))),
  },
  { head: 'STATUS', cell: (blob) => blob.standing ?? (blob.pinned ? 'pinned' : '') },
];

async function list(io: CliIo, flags: BlobFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<BlobListJson>('/api/v1/blobs?standing=true');
  printList(io, flags.output, {
    whole,
    rows: whole.blobs,
    columns: columns(io.now()),
    name: (blob) => blob.cid,
    empty: 'No blobs on this node.',
  });
  return exitCodes.ok;
}

async function verify(io: CliIo, cids: readonly string[], flags: BlobFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const named = cids.length > 0;
  const all = named
    ? cids
    : (await client.get<BlobListJson>('/api/v1/blobs')).blobs.map(({ cid }) => cid);
  let damaged = 0;
  let gone = 0;
  for (const cid of all) {
    try {
      const { fits } = await client.post<BlobVerifiedJson>(`${pathOf(cid)}:verify`);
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
}

async function pin(
  io: CliIo,
  cids: readonly string[],
  verb: 'pin' | 'unpin',
  flags: BlobFlags,
): Promise<ExitCode> {
  const client = clientFor(io, flags);
  for (const cid of cids) {
    await client.post<BlobPinnedJson>(`${pathOf(cid)}:${verb}`);
    line(io.stderr, `${cid} is ${verb}ned`);
  }
  return exitCodes.ok;
}

async function gc(io: CliIo, flags: BlobFlags): Promise<ExitCode> {
  const dryRun = flags.dryRun === true;
  const sweep = await clientFor(io, flags).post<BlobSweepJson>('/api/v1/blobs:gc', {
    body: { dryRun },
  });
  const parts = sweep.parts === 0 ? '' : ` and ${formatCount(sweep.parts, 'incomplete one')}`;
  const empty = `${dryRun ? 'Nothing would be' : 'Nothing was'} removed.`;
  const sweepColumns: Column<BlobSweepJson['blobs'][number]>[] = [
    { head: 'BLOB', cell: ({ cid }) => cid },
    { head: 'SIZE', cell: (blob) => shortSize(blob.size) },
  ];
  printList(io, flags.output, {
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
  return exitCodes.ok;
}

async function remove(io: CliIo, cids: readonly string[], flags: BlobFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  for (const cid of cids) {
    await client.remove(pathOf(cid));
    line(io.stderr, `${cid} was removed from this node`);
  }
  return exitCodes.ok;
}
