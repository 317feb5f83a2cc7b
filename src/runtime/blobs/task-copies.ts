/**
 * Gives the code and input of a task's run a second copy before the run is accepted. An application
 * forgets a job once it is acknowledged, so nobody could send those files again.
 */
import {
  blobsOf,
  bundleBlobs,
  submittedFiles,
  type BlobRef,
} from '../../core/cell/spec/files/files.ts';
import { declaredParams } from '../../core/cell/spec/files/source.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeContext } from '../context.ts';
import { run } from '../flow.ts';
import type { CopyRequests } from './copy-requests.ts';
import { copyToAny } from './copy-to-any.ts';

/** A submission that has waited this long gets a retryable error, before its client times out. */
export const TASK_COPY_WAIT_MS = 15_000;

/** A node that has failed to take a copy is asked last for this long. */
export const FAILED_NODE_BACKOFF_MS = 60_000;

export interface TaskCopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask' | 'recentKeepers'>;
  /** Returns the other nodes, in the order in which to ask them for a copy of this size. */
  readonly candidates: (bytes: number) => readonly NodeId[];
}

export class TaskCopies {
  readonly #init: TaskCopiesInit;
  /** The submissions that wait for each copy in progress. A burst of runs shares one. */
  readonly #waiting = new Map<string, Set<() => void>>();
  /** When each node last failed to take a copy, in monotonic ms. */
  readonly #failedAt = new Map<NodeId, number>();

  constructor(init: TaskCopiesInit) {
    this.#init = init;
  }

  /** Calls `done` once another node has the files, or no other node can take them. */
  ensure(
    { params, bundles }: Pick<RunSpec, 'params' | 'bundles'>,
    done: (error?: SkeinError) => void,
  ): void {
    const { context, requests } = this.#init;
    const files = [
      ...bundleBlobs(bundles).values(),
      ...submittedFiles(declaredParams(params)).values(),
    ];
    const refs = files
      .flatMap((file) => [...blobsOf(file)])
      .filter((ref) => requests.recentKeepers(ref).every((node) => node === context.self));
    if (refs.length === 0) return done();
    const key = refs.map(({ cid }) => cid).join();
    const isCopying = this.#waiting.has(key);
    const waiting = this.#waiting.get(key) ?? new Set();
    const finish = (error?: SkeinError): void => {
      waiting.delete(finish);
      timer.cancel();
      ignoreStop();
      done(error);
    };
    const timer = context.after(TASK_COPY_WAIT_MS, () => finish(stillCopying()));
    const ignoreStop = context.onStop(() =>
      finish(new SkeinError('NODE_STOPPING', 'the node is shutting down')),
    );
    this.#waiting.set(key, waiting.add(finish));
    if (!isCopying) this.#copy(key, refs, totalSize(files));
  }

  #copy(key: string, refs: readonly BlobRef[], bytes: number): void {
    const { context, requests } = this.#init;
    const nodes = this.#candidates(bytes);
    run(copyToAny(requests, { refs, holders: [context.self], urgent: true }, nodes), {
      done: ([keeper]) => {
        const failed = keeper === undefined ? nodes : nodes.slice(0, nodes.indexOf(keeper));
        for (const node of failed) this.#failedAt.set(node, context.now());
        const waiting = this.#waiting.get(key)!;
        this.#waiting.delete(key);
        for (const finish of waiting) finish();
      },
    });
  }

  /** A node whose disk hangs stays connected, and would delay each job until its copy times out. */
  #candidates(bytes: number): NodeId[] {
    const { context, candidates } = this.#init;
    for (const [node, at] of this.#failedAt)
      if (context.now() - at >= FAILED_NODE_BACKOFF_MS) this.#failedAt.delete(node);
    const rank = (node: NodeId): number => Number(this.#failedAt.has(node));
    return candidates(bytes).toSorted((a, b) => rank(a) - rank(b));
  }
}

function stillCopying(): SkeinError {
  return new SkeinError(
    'LIMIT_EXCEEDED',
    "The request was not accepted yet: the task's files are still being copied to a second node",
    {
      hint: 'Send it again. The copy continues meanwhile.',
      retryable: true,
    },
  );
}
