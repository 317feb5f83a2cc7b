/** Compares the files of a batch with the space on the client's node. */
import { Client } from '../../../../client/client.ts';
import { totalSize } from '../../../../core/lib/total-size.ts';
import { formatCount } from '../../../../core/text/count.ts';
import { firstLines } from '../../../../core/text/list.ts';
import { sizeText } from '../../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../../errors.ts';
import type { FoundFile } from '../../../../pipeline/files/params/find-files.ts';
import type { Excess } from '../compile.ts';
import { nameOf } from '../delivery/layout.ts';
import { filesOfItem, type Item, type LocalFiles } from '../inputs/local-files.ts';

/** An estimate of what the run's lists take for each file. */
const LISTED_BYTES = 300;
const LARGE_ITEMS_SHOWN_MAX = 10;

export type Capacity = NonNullable<Awaited<ReturnType<typeof askCapacity>>>;

/** Returns undefined if the cluster's runs cannot stream. */
export async function askCapacity(client: Client, bytes: number) {
  try {
    const input = { body: { bytes }, isRepeatable: true, isNewRoute: true } as const;
    return (await client.call('POST /api/v1/blobs:capacity', input)).capacity ?? undefined;
  } catch (error) {
    // A proxy may not allow this route.
    if (isSkeinError(error, 'REQUEST_INVALID')) return undefined;
    throw error;
  }
}

/** Returns the space that the local files and their lists take on a node. */
function bytesToSend({ files, items = [] }: LocalFiles): number {
  const sizes = new Map([...files, ...items.flatMap(filesOfItem)].map((one) => [one.file, one]));
  return totalSize(sizes.values()) + LISTED_BYTES * sizes.size;
}

/** How a batch compares with the space on the client's node. */
export interface BatchFit {
  readonly capacity: Capacity;
  /** The space that all local files and their lists take. */
  readonly bytes: number;
  /** The items that may not fit. Their files are not hashed yet, so equal ones count separately. */
  readonly large: ReadonlyMap<Item, Excess>;
}

/**
 * Returns undefined if the cluster's runs cannot stream.
 * @param namedNode The value of `--node`.
 */
export async function measureFit(
  client: Client,
  local: LocalFiles,
  namedNode: string | undefined,
): Promise<BatchFit | undefined> {
  const bytes = bytesToSend(local);
  const sizes = itemSizes(local, (file) => file);
  const largest = [...sizes.values()].reduce((most, size) => Math.max(most, size), 0);
  const capacity = await askCapacity(client, Math.max(bytes, 2 * largest));
  if (capacity === undefined) return undefined;
  const workBytes =
    2 * largest > capacity.bytes ? await askWorkBytes(client, capacity, namedNode) : Infinity;
  const large = new Map<Item, Excess>();
  for (const [item, size] of sizes)
    if (size > capacity.bytes) large.set(item, 'oversized');
    else if (2 * size > workBytes) large.set(item, 'tight');
  return { capacity, bytes, large };
}

/** Returns the space for an item's files and their copies, or Infinity if other nodes can run it. */
async function askWorkBytes(
  client: Client,
  capacity: Capacity,
  namedNode: string | undefined,
): Promise<number> {
  const { nodes } = await client.call('GET /api/v1/nodes');
  const hasOthers = nodes.some(
    ({ self, state, name, capabilities }) =>
      !self && state === 'alive' && capabilities.slots > 0 && (namedNode ?? name) === name,
  );
  // The quota for files does not apply to working directories.
  const diskFree = nodes.find(({ self }) => self)?.diskFree ?? Infinity;
  return hasOthers ? Infinity : Math.max(capacity.bytes, diskFree);
}

/**
 * Returns the space that each item with files of its own needs on a node, with the files of `--in`.
 * @param contentOf Returns a text that is equal for files that are stored only once.
 */
export function itemSizes(
  { files, items = [] }: LocalFiles,
  contentOf: (file: string) => string,
): Map<Item, number> {
  const common = distinct(files, contentOf);
  const commonBytes = totalSize(common.values());
  const sizes = new Map<Item, number>();
  for (const item of items) {
    const own = [...distinct(filesOfItem(item), contentOf)];
    const added = own.flatMap(([content, one]) => (common.has(content) ? [] : one));
    if (own.length > 0) sizes.set(item, commonBytes + totalSize(added));
  }
  return sizes;
}

function distinct(
  files: readonly FoundFile[],
  contentOf: (file: string) => string,
): Map<string, FoundFile> {
  return new Map(files.map((one) => [contentOf(one.file), one]));
}

/** @throws SkeinError BLOB_DISK_FULL if the node could not store any item, even on its own */
export function checkItemSizes(
  local: LocalFiles,
  contentOf: (file: string) => string,
  { quotaBytes }: Capacity,
): void {
  const { files, items = [] } = local;
  const sizes = itemSizes(local, contentOf);
  const commonBytes = totalSize(distinct(files, contentOf).values());
  const sizeOf = (item: Item): number => sizes.get(item) ?? commonBytes;
  const [first] = items;
  if (first === undefined || items.some((item) => sizeOf(item) <= quotaBytes)) return;
  throw new SkeinError(
    'BLOB_DISK_FULL',
    `${nameOf(first)} needs ${sizeText(sizeOf(first))}${files.length > 0 ? ' with the files of --in' : ''}, but the node's quota for files is ${sizeText(quotaBytes)}`,
    { hint: 'Raise its --blob-quota, or connect to a node with a larger disk.' },
  );
}

/** @param sizes The items to name, of which there is at least one. */
export function largeItemsWarning(
  sizes: ReadonlyMap<Item, number>,
  { capacity, large }: BatchFit,
  hasOthers: boolean,
): string {
  const named = Array.from(
    sizes,
    ([item, size]) =>
      `${item.argument} (${sizeText(size)}${large.get(item) === 'tight' ? ', and as much for its working copy' : ''})`,
  );
  const order = sizes.size === 1 ? ', so it runs last' : ', so they run last';
  return `warning: ${formatCount(sizes.size, 'item')} may not fit in the ${sizeText(capacity.bytes)} that the node has for files${hasOthers ? order : ''}: ${firstLines(named, LARGE_ITEMS_SHOWN_MAX).join(', ')}`;
}
