/**
 * Fetches the files and large bundles submitted with a run. The node that accepts the run stores
 * them before it responds. The first module can therefore get them even if the node they were
 * uploaded to is gone. Stored files are verified later, by the nodes that read them, because that
 * can take longer than a client waits.
 */
import { bundleBlobs, submittedFiles } from '../../core/cell/spec/files/files.ts';
import type { FilesRef, RunSpec } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import { checkedCid } from '../../protocol/blobs/cid.ts';
import type { NodeContext } from '../context.ts';
import type { Blobs } from './blobs.ts';
import { fetchAll } from './transfer/fetch-all.ts';
import type { FetchDone } from './transfer/fetch-queue.ts';
import { readFiles } from './read-tree.ts';

/** `awaitsFiles` is set if the client has yet to upload some files. */
type Done = (error?: Error, awaitsFiles?: boolean) => void;

interface Brought {
  readonly ref: FilesRef;
  /** Describes the file in error messages. */
  readonly what: string;
  readonly data: Readonly<Record<string, string>>;
  /** The error code to use if the blob does not match the run's specification. */
  readonly code: ErrorCode;
  /** Whether only the list is needed now, without its files. */
  readonly isAwaited?: boolean;
}

/**
 * Calls `done` once all files submitted with the run are stored locally, or with the first error.
 * Calls it synchronously if the run has no files.
 * @param awaited The file lists whose files the client uploads later (`run-uploads.ts`).
 */
export function gatherSubmitted(
  context: NodeContext,
  blobs: Blobs,
  { params, bundles }: Pick<RunSpec, 'params' | 'bundles'>,
  done: (error?: SkeinError, awaitsFiles?: boolean) => void,
  awaited?: ReadonlySet<Cid>,
): void {
  const brought: Brought[] = [
    ...Array.from(submittedFiles(params), ([param, ref]): Brought => ({
      ref,
      what: `parameter ${JSON.stringify(param)}`,
      data: { param },
      code: 'PARAM_INVALID',
      isAwaited: awaited?.has(ref.cid) === true,
    })),
    ...Array.from(bundleBlobs(bundles).values(), (ref): Brought => ({
      ref,
      what: `the bundle of ${ref.name}`,
      data: { file: ref.name },
      code: 'PIPELINE_INVALID',
    })),
  ].filter(({ ref }) => ref.share === undefined || ref.kind === 'tree');
  const next = (position: number, awaitsFiles: boolean): void => {
    const one = brought[position];
    if (one === undefined) return done(undefined, awaitsFiles);
    gather(context, blobs, one, (error, awaits = false) =>
      error === undefined ? next(position + 1, awaitsFiles || awaits) : done(blamed(one, error)),
    );
  };
  next(0, false);
}

function gather(context: NodeContext, blobs: Blobs, brought: Brought, done: Done): void {
  const { ref, code } = brought;
  try {
    checkedCid(ref.cid);
  } catch (error) {
    return done(error as Error);
  }
  const fetched: FetchDone = (error, size) => {
    if (error !== undefined) return done(error);
    if (ref.kind === 'tree') return gatherTree(context, blobs, brought, done);
    done(
      size === ref.size
        ? undefined
        : new SkeinError(
            code,
            `the declared size is ${ref.size} bytes, but ${ref.cid} has ${size}`,
          ),
    );
  };
  blobs.fetch(ref.cid, fetched, { trustsSeal: ref.kind !== 'tree' });
}

function gatherTree(
  context: NodeContext,
  blobs: Blobs,
  { ref, isAwaited }: Brought,
  done: Done,
): void {
  fetchAll(blobs, ref.details === undefined ? [] : [ref.details.cid], {}, (missing) => {
    if (missing !== undefined) return done(missing);
    readFiles(context, blobs, ref, (error, { files }) => {
      if (error !== undefined || ref.share !== undefined) return done(error);
      const cids = files.map(({ cid }) => cid);
      if (isAwaited === true && cids.some((cid) => blobs.get(cid) === undefined))
        return done(undefined, true);
      fetchAll(blobs, cids, { trustsSeal: true }, (lack) => done(lack));
    });
  });
}

function blamed({ what, data, code }: Brought, error: Error): SkeinError {
  return new SkeinError(
    isSkeinError(error) ? error.code : code,
    `${what}: ${error.message}`,
    data,
    { cause: error },
  );
}
