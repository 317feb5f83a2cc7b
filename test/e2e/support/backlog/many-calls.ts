/** As many calls are in progress as fill the two batches that a client sends at once. */
export const CALLS_AT_ONCE = 500;

/** Makes a call for each number from `start` up to `end`, which is excluded. */
export async function forEachNumber(
  start: number,
  end: number,
  call: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = start;
  const caller = async (): Promise<void> => {
    while (next < end) await call(next++);
  };
  await Promise.all(Array.from({ length: CALLS_AT_ONCE }, caller));
}
