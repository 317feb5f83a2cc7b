/** Repeats a collection once the files of deleted runs can be freed, for `skein blob gc --wait`. */
import { setTimeout } from 'node:timers/promises';
import { roughDuration } from '../../../core/text/duration.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { DiskUsageJson } from '../../../http/routes/disk-usage.ts';
import { line, type CliIo } from '../../io.ts';
import { protectedFiles } from '../../output/disk-usage.ts';

/**
 * Added to each wait in turn, in case the node's clock is behind. Every use of a file extends its
 * protection, so the command gives up after the last.
 */
const MARGINS_MS = [1000, 20_000, 120_000];
/** Limits a wait if the node's clock is ahead. Files are protected for up to 11 minutes. */
const WAIT_MS_MAX = 11 * 60_000;

/** Returns the last collection's report, with the bytes that all collections have freed. */
export async function collectWhenFree(
  io: CliIo,
  collect: () => Promise<DiskUsageJson>,
  sleep: (ms: number) => Promise<void> = setTimeout,
): Promise<DiskUsageJson> {
  let usage = await collect();
  const awaited = protectedFiles(usage);
  if (awaited === undefined) return usage;
  const freedBefore = freedBytes(usage);
  for (const marginMs of MARGINS_MS) {
    const leftMs = Math.max(0, (protectedFiles(usage)?.until ?? 0) - io.now());
    const waitMs = Math.min(leftMs, WAIT_MS_MAX) + marginMs;
    line(
      io.stderr,
      `The files of deleted runs were used recently. Waiting ${roughDuration(waitMs)} to free ${shortSize(awaited.bytes)}.`,
    );
    await sleep(waitMs);
    usage = addFreed(await collect(), usage);
    // Runs that were deleted meanwhile do not prolong the wait.
    const holdings = usage.nodes.flatMap((node) => node.holdings);
    if (!holdings.some(({ runId }) => runId !== '' && awaited.runIds.has(runId))) break;
  }
  const freed = freedBytes(usage) - freedBefore;
  if (freed < awaited.bytes)
    line(
      io.stderr,
      `warning: this freed only ${shortSize(freed)} of the ${shortSize(awaited.bytes)}. Unless the nodes had already freed the rest, the report says why it stays.`,
    );
  return usage;
}

function freedBytes({ nodes }: DiskUsageJson): number {
  return nodes.reduce((sum, node) => sum + node.freedBytes, 0);
}

function addFreed(usage: DiskUsageJson, earlier: DiskUsageJson): DiskUsageJson {
  const before = new Map(earlier.nodes.map((node) => [node.nodeId, node.freedBytes]));
  for (const node of usage.nodes) node.freedBytes += before.get(node.nodeId) ?? 0;
  return usage;
}
