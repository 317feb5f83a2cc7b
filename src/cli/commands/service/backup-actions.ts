/** The implementation of `skein backup` and `skein restore`. */
import { createReadStream } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { formatCount, groupedCount } from '../../../core/text/count.ts';
import { shellQuoteFile } from '../../../core/text/shell-quote.ts';
import { shortSize } from '../../../core/text/size.ts';
import { SkeinError, usageError } from '../../../errors.ts';
import type { BackupSummary } from '../../../io/backup/format.ts';
import { inspectBackup, type Inspected } from '../../../io/backup/inspect.ts';
import type { Restored } from '../../../io/backup/restore.ts';
import { syncDirectory } from '../../../io/blobs/file-operations.ts';
import { clientFor } from '../../client/connect.ts';
import { backUpExisting, pathExists } from '../../download/backup-file.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { printOne } from '../../output/output.ts';
import { dataDirOf } from './local-node.ts';
import type { BackupFlags, RestoreFlags } from './flags.ts';

const READ_BYTES = 1024 ** 2;

export async function backup(io: CliIo, name: string, flags: BackupFlags): Promise<ExitCode> {
  const file = resolve(io.cwd, name);
  if (flags.force !== true && pathExists(file))
    throw usageError(
      `${file} already exists`,
      'Choose another name, or replace the file with --force.',
    );
  const abort = new AbortController();
  const { signal } = abort;
  const offs = (['SIGINT', 'SIGTERM'] as const).map((one) => io.onSignal(one, () => abort.abort()));
  const download = () =>
    clientFor(io, flags).download('/api/v1/cluster:backup', { body: {}, signal });
  try {
    const saved = await save(io, download, file);
    const { summary } = saved;
    printOne(io, flags.output, { file, ...summary }, file, () => `Saved ${contents(summary)}.`);
    return warn(io, saved);
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted;
    throw fileError(error, `Cannot write ${file}`);
  } finally {
    for (const off of offs) off();
  }
}

/** Verifies the backup while writing it. The file gets its name only if the backup is complete. */
async function save(
  io: CliIo,
  download: () => Promise<AsyncIterable<Uint8Array>>,
  file: string,
): Promise<Inspected> {
  const partial = `${file}.${process.pid}.partial`;
  const handle = await open(partial, 'wx', 0o600);
  async function* written(): AsyncGenerator<Uint8Array> {
    for await (const bytes of await download()) {
      await handle.appendFile(bytes);
      yield bytes;
    }
  }
  try {
    const inspected = await inspectBackup(written());
    await handle.sync();
    await handle.close();
    // The backup that --force would replace may have the last intact copy of a damaged file.
    if (damagedCount(inspected) > 0) await backUpExisting(io, partial, file);
    await rename(partial, file);
    await syncDirectory(dirname(file));
    return inspected;
  } finally {
    await handle.close();
    await rm(partial, { force: true });
  }
}

export async function restore(io: CliIo, name: string, flags: RestoreFlags): Promise<ExitCode> {
  const file = resolve(io.cwd, name);
  if (flags.check === true) {
    const inspected = await inspectBackup(read(file));
    const { summary } = inspected;
    const flaw = flawOf(inspected);
    const verdict = flaw === undefined ? 'is intact' : `is readable, but ${flaw}`;
    line(io.stdout, `The backup of ${summary.createdAt} ${verdict}: ${contents(summary)}.`);
    const code = warn(io, inspected);
    return inspected.incompleteTriggers?.length ? exitCodes.runFailed : code;
  }
  const dataDir = dataDirOf(io, flags.dataDir);
  const { restoreBackup } = await import('../../../io/backup/restore.ts');
  const isRehearsal = flags.rehearse === true;
  // A node that is started later on the default directory is meant to be a real one.
  if (isRehearsal && flags.dataDir === undefined)
    throw usageError('A rehearsal needs a data directory of its own', 'Add --data-dir DIR.');
  const restored = await restoreBackup(read(file), dataDir, io.env, io.now(), isRehearsal).catch(
    (error: unknown) => {
      throw fileError(error, `Cannot restore into ${dataDir}`);
    },
  );
  const { summary, keyIds } = restored;
  line(io.stdout, `Restored the backup of ${summary.createdAt}: ${contents(summary)}.`);
  warn(io, restored);
  if (isRehearsal)
    line(
      io.stdout,
      'This is a rehearsal: the node fires no triggers, sends no notifications and connects to no other node. Unfinished runs do not continue.',
    );
  else printHeld(io, restored);
  if (restored.droppedJobs > 0)
    line(
      io.stdout,
      `The rehearsal leaves out ${groupedCount(restored.droppedJobs, 'waiting job')} of a large backlog, and cancels other delayed jobs. A real restore keeps them all.`,
    );
  if (restored.isLevelRaised && !isRehearsal)
    line(
      io.stdout,
      'The feature level was raised, so older versions cannot use this directory. To roll back an upgrade, delete it and restore with the older version.',
    );
  const options = [
    ...(flags.dataDir === undefined ? [] : [` --data-dir ${shellQuoteFile(dataDir)}`]),
    ...(summary.clusterName === 'skein' ? [] : [` --cluster-name ${summary.clusterName}`]),
  ];
  if (keyIds.length > 0)
    line(
      io.stdout,
      `The backup's secrets need the cluster key of that time, whose fingerprint is ${keyIds.join(', ')}. Unless the node already has that key, pass it in SKEIN_KEY or --key-file. If it was rotated since, give the current key with --key-file, and keep the old one beside the key file, as in cluster.key.retired-${keyIds[0]!}.`,
    );
  line(io.stdout, `Start the node with: skein${options.join('')}`);
  line(
    io.stdout,
    isRehearsal
      ? `Give other commands --data-dir ${shellQuoteFile(dataDir)}, and delete that directory afterwards.`
      : 'Then forget the original nodes that are listed as offline and will not return: skein node remove NODE',
  );
  return exitCodes.ok;
}

function printHeld(io: CliIo, { held, unwatched }: Restored): void {
  for (const id of held.runs)
    line(
      io.stdout,
      `Run ${id} was paused because its effectful modules may have run after the backup. To continue it: skein runs resume ${id}`,
    );
  for (const task of held.tasks ?? [])
    line(
      io.stdout,
      `Task ${task} was paused because its waiting jobs may have run after the backup. To continue them: skein queue resume ${task}. To drop them: skein queue cancel ${task}`,
    );
  for (const trigger of held.triggers)
    line(
      io.stdout,
      `Trigger ${trigger} may have fired after the backup, so its effectful runs for times and files from before this restore start paused. To list them: skein runs list --phase paused`,
    );
  for (const trigger of held.webhooks)
    line(
      io.stdout,
      `Trigger ${trigger} cannot recognise webhook deliveries that arrived after the backup. Redelivering one repeats its effects, so check first whether it ran.`,
    );
  for (const trigger of unwatched)
    line(
      io.stdout,
      `Trigger ${trigger} watches a directory on one of the original nodes. To watch it on another, run there: skein trigger add FILE`,
    );
}

async function* read(file: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(file, { highWaterMark: READ_BYTES }) as AsyncIterable<Buffer>;
  } catch (error) {
    throw fileError(error, `Cannot read ${file}`);
  }
}

function contents({ runs, files, bytes }: BackupSummary): string {
  return `${formatCount(runs, 'run')} and ${formatCount(files, 'file')} (${shortSize(bytes)})`;
}

/** Counts the damaged files that the node left out, and those that it saved without noticing. */
function damagedCount({ summary, damagedFiles }: Inspected): number {
  return (summary.damagedFiles ?? 0) + damagedFiles;
}

/** Returns the worst flaw of a readable backup, or undefined if it is intact. */
function flawOf(inspected: Inspected): string | undefined {
  const { summary, incompleteTriggers = [] } = inspected;
  if (damagedCount(inspected) > 0) return 'some files were damaged';
  if (incompleteTriggers.length > 0) return 'lacks files of triggers';
  if (unexplainedCount(summary) > 0) return 'lacks some files';
  return summary.stale ? 'may lack recent changes' : undefined;
}

/** Counts the missing files that have not expired, and that this backup did not find damaged. */
function unexplainedCount(summary: BackupSummary): number {
  const { missingFiles, expiredFiles = 0, damagedFiles = 0 } = summary;
  return missingFiles - expiredFiles - damagedFiles;
}

function whyMissing(summary: BackupSummary): string {
  const count = unexplainedCount(summary);
  if (count === 0) return 'They have expired';
  return `No node has them, and ${count} of them may have been evicted, lost with a node or removed as damaged. Keep your earlier backups if you need them`;
}

/** Reports what the backup lacks. Returns a failure if another backup could be more complete. */
function warn(io: CliIo, inspected: Inspected): ExitCode {
  const { summary, incompleteTriggers } = inspected;
  const { stale, missingFiles, expiredFiles = 0, unreachableNodes } = summary;
  const damaged = damagedCount(inspected);
  const mayExist = missingFiles > expiredFiles && unreachableNodes.length > 0;
  if (stale)
    line(io.stderr, 'The node had no quorum, so the backup may lack the most recent changes.');
  // A damaged file has its own line, and is counted here only if another node may have a copy.
  const absent = mayExist ? missingFiles : missingFiles - (summary.damagedFiles ?? 0);
  if (absent > 0) {
    const why = mayExist
      ? `They may be on the unreachable nodes: ${unreachableNodes.join(', ')}`
      : whyMissing(summary);
    line(io.stderr, `Files that are not in the backup: ${absent}. ${why}.`);
  }
  if (damaged > 0)
    line(
      io.stderr,
      `Files that were damaged before the backup, and are lost: ${damaged}. Keep your earlier backups, which may have them, and check the nodes' disks.`,
    );
  if (summary.missingSummaries !== undefined)
    line(io.stderr, `Runs whose history is not in the backup: ${summary.missingSummaries}.`);
  if (incompleteTriggers === undefined)
    line(
      io.stderr,
      `This version cannot read the state that Skein ${summary.version} saved, so the files of triggers were not checked.`,
    );
  for (const trigger of incompleteTriggers ?? [])
    line(
      io.stderr,
      `The backup lacks files of trigger ${trigger}. After a restore, its runs fail until you add it again: skein trigger add FILE`,
    );
  return stale || mayExist || damaged > 0 ? exitCodes.runFailed : exitCodes.ok;
}

/** Converts a file system error into an operating error, and returns any other error unchanged. */
function fileError(error: unknown, what: string): unknown {
  return error instanceof Error && 'syscall' in error
    ? new SkeinError(
        'OPTION_INVALID',
        `${what}: ${error.message}`,
        { hint: 'Check the path, its permissions and the free disk space.' },
        { cause: error },
      )
    : error;
}
