/**
 * Awaits a promise with a timeout, so that no benchmark hangs.
 *
 * @param what Names the awaited event in the error message.
 * @param diagnose Returns further diagnostics for the error message.
 */
export async function within<T>(
  ms: number,
  what: string,
  promise: Promise<T>,
  diagnose: () => Promise<string> = () => Promise.resolve(''),
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = Symbol();
  const over = new Promise<typeof late>((resolve) => {
    timer = setTimeout(() => resolve(late), ms);
  });
  try {
    const first = await Promise.race([promise, over]);
    if (first !== late) return first;
    const more = await diagnose();
    throw new Error(
      `timed out after ${ms / 1000} s waiting for ${what}${more === '' ? '' : `; ${more}`}`,
    );
  } finally {
    clearTimeout(timer);
  }
}
