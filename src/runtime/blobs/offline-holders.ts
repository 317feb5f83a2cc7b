/** Explains a failed download by naming the offline nodes that hold the file, or may hold it. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { nodeName } from '../../core/plan/explain/format.ts';
import { isOrAre } from '../../core/text/count.ts';
import { formatList } from '../../core/text/list.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { NodeContext } from '../context.ts';
import { OTHER_NODES_LISTED_MAX } from './limits.ts';
import { retainedBy } from './retained.ts';

type NamedNode = { readonly nodeId: NodeId; readonly name: string };

/** The response to the `blobHolders` query. */
type Holders = {
  /** Nodes that the log records as having the blob. */
  readonly holders: readonly NamedNode[];
  /**
   * The cluster's other nodes, most recently started first. The log does not record which nodes
   * have second copies of module logs, submitted files or the files in a file list.
   */
  readonly others: readonly NamedNode[];
};

/**
 * Listing the blobs of one module counts as this many steps of a `Slice`, the work budget for one
 * event loop turn.
 */
const MODULE_STEPS = 10;

export function* blobHolders(
  state: CellState,
  cid: Cid,
  slice: Slice,
): Generator<undefined, Holders> {
  const holders = new Set<NodeId>();
  for (const run of state.runs.values())
    for (const { index } of run.modules) {
      if (slice.spent(MODULE_STEPS)) yield undefined;
      for (const blob of retainedBy(run, index))
        if (blob.cid === cid) for (const node of blob.holders) holders.add(node);
    }
  const named = (nodeId: NodeId): NamedNode => ({ nodeId, name: nodeName(state, nodeId) });
  const others = [...state.nodeNames.keys()].filter((node) => !holders.has(node)).toReversed();
  const hasSession = (node: NodeId): number => Number(state.sessionOfNode.has(node));
  return {
    holders: [...holders].map(named),
    others: others
      .toSorted((a, b) => hasSession(a) - hasSession(b))
      .slice(0, OTHER_NODES_LISTED_MAX)
      .map(named),
  };
}

/**
 * Adds the names of offline nodes that may have the blob to a BLOB_NOT_FOUND error.
 * @param done Receives the extended error, or `error` itself if there are no such nodes.
 */
export function nameOfflineHolders(
  context: NodeContext,
  read: (cid: string, done: (error?: Error, answer?: Holders) => void) => void,
  error: Error,
  done: (error: Error) => void,
): void {
  if (!isSkeinError(error, 'BLOB_NOT_FOUND')) return done(error);
  const { cid } = error.data;
  if (typeof cid !== 'string') return done(error);
  read(cid, (_failure, answer) => {
    // The answer is missing if the query has failed.
    const { holders, others } = answer ?? {};
    const offline = (nodes: unknown): string[] =>
      (Array.isArray(nodes) ? (nodes as readonly (NamedNode | null)[]) : []).flatMap((node) =>
        typeof node?.name !== 'string' || context.isConnected(node.nodeId) ? [] : [node.name],
      );
    const text = describe(offline(holders), offline(others));
    if (text === '') return done(error);
    const hint = 'Start an offline node that has the file, then try again.';
    done(new SkeinError('BLOB_NOT_FOUND', `${error.message}. ${text}`, { cid, hint }));
  });
}

function describe(holders: readonly string[], others: readonly string[]): string {
  const nodes = (names: readonly string[]): string =>
    `${names.length === 1 ? 'node' : 'nodes'} ${formatList(names)}`;
  const sentences: string[] = [];
  if (holders.length > 0)
    sentences.push(`It is stored on ${nodes(holders)}, which ${isOrAre(holders.length)} offline`);
  if (others.length > 0) sentences.push(`The offline ${nodes(others)} may have a copy`);
  return sentences.join('. ');
}
