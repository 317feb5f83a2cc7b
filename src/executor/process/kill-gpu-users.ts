/** Kills the processes of a module that has GPUs. */
import { setTimeout } from 'node:timers/promises';
import type { NoteHead } from '../shared/messages.ts';
import type { ProcessKiller } from './process-killer.ts';
import type { TreeQuery } from './process-table.ts';

const RETRY_MS = 5_000;

/**
 * Resolves once the whole tree is dead. It never gives up, because a process that is stuck in the
 * GPU's driver still has the device's memory.
 */
export async function killGpuUsers(
  tree: TreeQuery,
  {
    killer,
    notify,
  }: { readonly killer: Pick<ProcessKiller, 'kill'>; readonly notify: (note: NoteHead) => void },
  retryMs = RETRY_MS,
): Promise<true> {
  if (await killer.kill(tree)) return true;
  notify({
    level: 'warn',
    event: 'gpu-not-freed',
    message:
      'a process of a module has survived SIGKILL, so the module keeps its GPUs until that process exits',
  });
  while (!(await killer.kill(tree))) await setTimeout(retryMs);
  return true;
}
