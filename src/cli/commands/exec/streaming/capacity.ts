/** Compares the files of a batch with the space on the client's node. */
import { Client } from '../../../../client/client.ts';
import { totalSize } from '../../../../core/lib/total-size.ts';
import { sizeText } from '../../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../../errors.ts';
import { nameOf } from '../delivery/layout.ts';
import { filesOfItem, type LocalFiles } from '../inputs/local-files.ts';

/** An estimate of what the run's lists take for each file. */
const LISTED_BYTES = 300;

export type Capacity = NonNullable<Awaited<ReturnType<typeof askCapacity>>>;

/** Returns undefined if the cluster's runs cannot stream. */
export async function askCapacity(client: Client, bytes: number) {
  try {
    const input = { body: { bytes }, isRepeatable: true, isNewRoute: true } as const;
    return (await client.call('POST /api/v1/blobs:capacity', input)).capacity ?? undefined;
  } catch (error) {
    // An older node does not have this route, and a proxy may not allow it.
    if (isSkeinError(error, 'REQUEST_INVALID')) return undefined;
    throw error;
  }
}

/** Returns the space that the local files and their lists take on a node. */
export function bytesToSend({ files, items = [] }: LocalFiles): number {
  const sizes = new Map([...files, ...items.flatMap(filesOfItem)].map((one) => [one.file, one]));
  return totalSize(sizes.values()) + LISTED_BYTES * sizes.size;
}

/** @throws SkeinError BLOB_DISK_FULL if the node could not store some item even on its own */
export function checkItemSizes({ files, items = [] }: LocalFiles, { quotaBytes }: Capacity): void {
  const common = new Set(files.map(({ file }) => file));
  const commonBytes = totalSize(files);
  for (const item of items) {
    const bytes =
      commonBytes + totalSize(filesOfItem(item).filter(({ file }) => !common.has(file)));
    if (bytes > quotaBytes)
      throw new SkeinError(
        'BLOB_DISK_FULL',
        `${nameOf(item)} needs ${sizeText(bytes)}${commonBytes > 0 ? ' with the files of --in' : ''}, but the node's quota for files is ${sizeText(quotaBytes)}`,
        { hint: 'Raise its --blob-quota, or connect to a node with a larger disk.' },
      );
  }
}
