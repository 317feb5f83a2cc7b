/**
 * Checks that lost copies are replaced. This covers artifacts, module logs, result packs and
 * submitted files.
 *
 * @invariant L13 Every retained artifact and log that still exists is on two disks
 *   within 120 s of healing. This is not checked if the retention is short, or only one node is
 *   healthy.
 */
import { filesOfParam, submittedBlobs } from '../../../src/core/cell/spec/files/files.ts';
import { STRIPES } from '../../../src/core/cell/spec/limits.ts';
import { SOURCE_PREFIX } from '../../../src/core/cell/spec/files/source.ts';
import { packsOf } from '../../../src/core/cell/state/packs/refs.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { decodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { Cluster } from '../../cluster.ts';
import type { Core } from '../../runner/core-heal.ts';
import { isCorruptBlob } from '../../workload/files.ts';
import type { SimNode } from '../../sim-node.ts';

/**
 * Time allowed for repair: the grace period after a loss, the longest delay between two copy
 * rounds, and a few failed fetches.
 */
const REPAIRED_MS = 120_000;
const STEP_MS = 500;

interface Retained {
  readonly cid: Cid;
  readonly kind: string;
  readonly owner: string;
  /** Narrows a list to one stripe of its files. */
  readonly stripe?: number;
}

/** Runs the cluster until every retained file has two copies, or reports one that does not. */
export function demandRepair(cluster: Cluster, core: Pick<Core, 'nodes' | 'broken'>): void {
  // With a short retention, files expire before the repair deadline.
  if (cluster.violation !== undefined || cluster.init.blobRetentionMs !== undefined) return;
  if (core.nodes.length < 2) return;
  const slow = [...core.broken].filter(([, how]) => how === 'slow').map(([node]) => node);
  const alive = [...core.nodes, ...slow];
  let problem = '';
  /** Describes a file whose second copy counts only because its damage is undetected. */
  let excused = '';
  const isRepaired = (): boolean => {
    const state = cluster.leader(alive)?.replica?.state;
    problem =
      state === undefined
        ? 'there is no leader'
        : singleCopyIn(state, core.nodes, alive, countsAsCopy);
    if (state !== undefined && problem === '')
      excused = singleCopyIn(state, core.nodes, alive, isDurable);
    return problem === '';
  };
  if (!cluster.runUntil(isRepaired, REPAIRED_MS, STEP_MS) && cluster.violation === undefined)
    cluster.report('L13', `${REPAIRED_MS} ms after all runs ended, ${problem}`);
  if (excused !== '') cluster.report('L13', excused, 'damaged-copy');
}

/** @returns a description of the first file with only one copy, or ''. */
function singleCopyIn(
  state: CellState,
  healthy: readonly SimNode[],
  alive: readonly SimNode[],
  hasCopy: (node: SimNode, cid: Cid) => boolean,
): string {
  for (const { cid, kind, owner, stripe } of retainedIn(state))
    for (const source of healthy) {
      if (!isSound(source, cid)) continue;
      const listed = kind === 'tree' ? decodeTree(source.blobs.whole.get(cid)!.bytes) : [];
      const files = listed.filter((_, at) => stripe === undefined || at % STRIPES === stripe);
      const cids = [cid, ...files.map((file) => file.cid)];
      if (!cids.every((one) => isSound(source, one))) continue;
      if (!alive.some((other) => other !== source && cids.every((one) => hasCopy(other, one))))
        return `only ${source.name} has the ${kind} ${cid} of ${owner}`;
      break;
    }
  return '';
}

function isSound({ blobs }: SimNode, cid: Cid): boolean {
  return blobs.whole.has(cid) && !isCorruptBlob(blobs, cid);
}

function isDurable(node: SimNode, cid: Cid): boolean {
  return isSound(node, cid) && node.blobs.whole.get(cid)!.loose !== true;
}

/**
 * Whether the node counts as having a copy of the blob. A copy that a fault deleted or corrupted
 * still counts until the node detects the damage.
 */
function countsAsCopy(node: SimNode, cid: Cid): boolean {
  if (isDurable(node, cid)) return true;
  return node.blobs.harmed.has(cid) && node.runtime?.blobs.get(cid) !== undefined;
}

/** Only a parameter with a long list of stored files may have its copies on several nodes. */
function mayBeSpread({ spec }: RunRecord, cid: Cid): boolean {
  return Object.keys(spec.params).some((name) => {
    const list = filesOfParam(spec.params, name);
    if (list?.cid !== cid || name.startsWith(SOURCE_PREFIX)) return false;
    return list.share === undefined && list.count >= STRIPES;
  });
}

function* retainedIn(state: CellState): Generator<Retained> {
  for (const run of state.runs.values()) {
    const { spec, modules, shortId } = run;
    for (const { cid, kind, share } of submittedBlobs(spec)) {
      const root = {
        cid,
        kind: share === undefined ? kind : 'list of a share',
        owner: `run ${shortId}`,
      };
      // Each stripe needs two copies, even if no node is left that has the whole list.
      if (mayBeSpread(run, cid))
        for (let stripe = 0; stripe < STRIPES; stripe++) yield { ...root, stripe };
      else yield root;
    }
    for (const cid of packsOf(modules).keys()) yield { cid, kind: 'pack', owner: `run ${shortId}` };
    for (const { index, outcome, executions, checkpoint } of modules) {
      const owner = `module ${index} of run ${shortId}`;
      for (const { cid, kind } of Object.values(outcome?.files ?? {})) yield { cid, kind, owner };
      if (checkpoint !== null) yield { ...checkpoint.files, owner };
      for (const log of [outcome?.log, ...executions.map((execution) => execution.log)])
        for (const each of [log, ...(log?.services ?? []).map((service) => service.log)])
          for (const blob of [each, each?.index, each?.summary])
            if (blob) yield { cid: blob.cid, kind: 'log', owner };
    }
  }
}
