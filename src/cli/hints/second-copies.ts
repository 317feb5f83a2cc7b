/** Names `--one-copy` when the second copies of results have taken much of a run's time. */
import type { Client } from '../../client/client.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { copiesWanted } from '../../core/cell/state/files/copies.ts';
import { wholeDuration } from '../../core/text/duration.ts';
import { sizeText } from '../../core/text/size.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import type { RunJson } from '../../http/views/runs.ts';

/** The copies are mentioned if they took at least this long, and this share of the run. */
const COPYING_MS_MIN = 5000;
const COPYING_SHARE_MIN = 0.4;
const NODES_WAIT_MS = 2000;

type Run = Pick<RunJson, 'startedAt' | 'finishedAt' | 'moduleList'>;

/** @param spec The specification as it was submitted, with its reader node. */
export async function secondCopiesHint(
  client: Client,
  spec: RunSpec,
  run: Run,
): Promise<string | undefined> {
  const runMs = Date.parse(run.finishedAt ?? '') - Date.parse(run.startedAt ?? '');
  const bytes = runMs >= COPYING_MS_MIN ? avoidableBytes(spec, run) : 0;
  if (bytes === 0) return undefined;
  const reader = (await nodesOf(client)).find(({ nodeId }) => nodeId === spec.readerNode);
  const bytesPerSecond = reader?.sendBytesPerSecond ?? 0;
  if (bytesPerSecond === 0) return undefined;
  const copyingMs = Math.min(runMs, (bytes / bytesPerSecond) * 1000);
  if (copyingMs < Math.max(COPYING_MS_MIN, runMs * COPYING_SHARE_MIN)) return undefined;
  return `second copies of the results (${sizeText(bytes)}) kept the network busy for about ${wholeDuration(copyingMs)} of ${wholeDuration(runMs)}; add --one-copy to finish without waiting for them`;
}

/**
 * Returns the size of the results that had to leave the reader node before they counted. Those of
 * other nodes cost nothing, because their second copy is the download.
 */
function avoidableBytes(spec: RunSpec, { moduleList }: Run): number {
  const relaxed = { ...spec, oneCopy: true };
  const affected = spec.modules.filter(
    (_, at) => copiesWanted(relaxed, at) < copiesWanted(spec, at, spec.readerNode),
  );
  const names = new Set(affected.map(({ name }) => name));
  const sizes = new Map<string, number>();
  for (const { name, item, phase, nodeId, durationMs, holders, files } of moduleList) {
    // A reused result has no duration.
    const isMadeHere = phase === 'succeeded' && nodeId === spec.readerNode && durationMs > 0;
    if (!isMadeHere || holders.length < 2 || !names.has(item?.of ?? name)) continue;
    for (const { cid, size } of Object.values(files)) sizes.set(cid, size);
  }
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}

/** A hint is not worth an error after the results have arrived. */
async function nodesOf(client: Client): Promise<readonly NodeJson[]> {
  try {
    const signal = AbortSignal.timeout(NODES_WAIT_MS);
    return (await client.call('GET /api/v1/nodes', { signal, isOptional: true })).nodes;
  } catch {
    return [];
  }
}
