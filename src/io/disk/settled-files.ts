/** Tells when a file's timestamps can stand for its content. */

const TICK_MS = 100;
/** For file systems with a resolution of one or two seconds. */
const COARSE_TICK_MS = 2100;

/**
 * Whether a file's last change was so long before it was read that any later one gets another time.
 * Timestamps have a limited resolution, so two changes in quick succession may get the same.
 * @param changedMs The file's ctime.
 * @param readAt The wall-clock time in ms at which reading began.
 */
export function wasSettled(changedMs: number, readAt: number): boolean {
  return readAt - changedMs >= (changedMs % 1000 === 0 ? COARSE_TICK_MS : TICK_MS);
}
