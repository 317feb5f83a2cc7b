/** Reads the kernel's count of processes killed by the OOM killer. */
import { oomCounterFiles, textOf } from '../../io/process-limits.ts';

/** Returns the count in a file, or undefined if the file has none. */
function killsIn(file: string): number | undefined {
  const found = /^oom_kill (\d+)$/m.exec(textOf(file))?.[1];
  return found === undefined ? undefined : Number(found);
}

/**
 * Returns a function that reads the number of OOM kills. The number is always 0 on systems that do
 * not count them.
 */
export function oomKillCounter(files = oomCounterFiles()): () => number {
  const file = files.find((each) => killsIn(each) !== undefined);
  return () => (file === undefined ? 0 : (killsIn(file) ?? 0));
}
