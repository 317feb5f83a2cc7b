/** Stores the files of a build on a second node before it leaves the queue, in case the leader dies. */
import { blobsOf, submittedBlobs } from '../../../core/cell/spec/files/files.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import type { Repositories } from '../../../ports/repositories.ts';
import { copyToAny, type CopyToAnyRequest } from '../../../runtime/blobs/copy-to-any.ts';
import { run } from '../../../runtime/flow.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';

/** If these nodes take no copy, the run starts with one. */
const NODES_TRIED_MAX = 2;

export function withSecondCopy(
  port: Repositories,
  {
    context,
    requests,
    inCopyOrder,
    state,
  }: Pick<Leadership, 'context' | 'requests' | 'inCopyOrder' | 'state'>,
): Repositories {
  const others = (): NodeId[] =>
    [...state().sessionOfNode.keys()].filter(
      (node) => node !== context.self && context.isConnected(node),
    );
  return {
    list: (repository, done) => port.list(repository, done),
    prepare(request, done) {
      let abandon = port.prepare(request, (result) => {
        if (result instanceof Error || result.outcome.type !== 'run') return done(result);
        const files = [...submittedBlobs(result.outcome.spec)];
        const refs = files.flatMap((one) => [...blobsOf(one)]);
        if (refs.length === 0) return done(result);
        const copy: CopyToAnyRequest = {
          refs,
          holders: [context.self],
          urgent: true,
          onRequest: (cancel) => (abandon = cancel),
        };
        const candidates = inCopyOrder(others(), totalSize(files)).slice(0, NODES_TRIED_MAX);
        run(copyToAny(requests, copy, candidates), { done: () => done(result) });
      });
      return () => abandon();
    },
  };
}
