/** Reads the size of each file in a list for the planner, because the log has only their total. */
import type { FileSources } from '../../core/plan/batches/file-sources.ts';
import type { NodeContext } from '../context.ts';
import type { LocalBlobs } from './local-blobs.ts';
import { readTree } from './read-tree.ts';

export function listSizeReader(
  context: NodeContext,
  blobs: Pick<LocalBlobs, 'fetch' | 'readWhole'>,
): FileSources['readSizes'] {
  return (list, holders, done) => {
    const read = (): void =>
      readTree(context, blobs, list, (error, files) =>
        done(error === undefined ? Float64Array.from(files, ({ size }) => size) : undefined),
      );
    blobs.fetch(list, (error) => (error === undefined ? read() : done()), {
      durable: false,
      holders,
    });
  };
}
