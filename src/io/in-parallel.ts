/** The default number of concurrent file operations, enough to keep the thread pool busy. */
const PARALLEL = 16;

/**
 * Runs `work` for each item with bounded concurrency. It rejects with the first error; no further
 * items are started, and running ones are not awaited.
 */
export async function inParallel<T>(
  items: readonly T[],
  work: (item: T) => Promise<void>,
  lanes = PARALLEL,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    try {
      for (let at = next++; at < items.length; at = next++) await work(items[at]!);
    } catch (error) {
      next = items.length;
      throw error;
    }
  };
  await Promise.all(Array.from({ length: Math.min(lanes, items.length) }, worker));
}
