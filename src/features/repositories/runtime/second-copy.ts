/** Stores the files of a build on a second node before it leaves the queue, in case the leader dies. */
import { blobsOf, submittedBlobs } from '../../../core/cell/spec/files/files.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Repositories } from '../../../ports/repositories.ts';
import type { CopyRequests } from '../../../runtime/blobs/copy-requests.ts';
import { copyToAny, type CopyToAnyRequest } from '../../../runtime/blobs/copy-to-any.ts';
import { temporaryLast } from '../../../runtime/blobs/ranked-nodes.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { run } from '../../../runtime/flow.ts';

/** If these nodes take no copy, the run starts with one. */
const NODES_TRIED_MAX = 2;

export function withSecondCopy(
  port: Repositories,
  context: NodeContext,
  requests: Pick<CopyRequests, 'ask'>,
  state: () => CellState,
): Repositories {
  const others = (): NodeId[] =>
    temporaryLast(state(), [...state().sessionOfNode.keys()])
      .filter((node) => node !== context.self && context.isConnected(node))
      .slice(0, NODES_TRIED_MAX);
  return {
    list: (repository, done) => port.list(repository, done),
    prepare(request, done) {
      let abandon = port.prepare(request, (result) => {
        if (result instanceof Error || result.outcome.type !== 'run') return done(result);
        const refs = [...submittedBlobs(result.outcome.spec)].flatMap((one) => [...blobsOf(one)]);
        if (refs.length === 0) return done(result);
        const copy: CopyToAnyRequest = {
          refs,
          holders: [context.self],
          urgent: true,
          onRequest: (cancel) => (abandon = cancel),
        };
        run(copyToAny(requests, copy, others()), { done: () => done(result) });
      });
      return () => abandon();
    },
  };
}
