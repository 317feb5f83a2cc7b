/** Ends the processes that a command leaves behind, so that its GPUs can go to the next module. */
import { killGpuUsers } from '../../process/kill-gpu-users.ts';
import { processGroupsOf } from '../job.ts';
import type { CommandProcess, CommandTools } from './command-process.ts';

/** Kills every process of a job that has ended, and resolves once none is left. */
export async function freeGpus(
  id: number,
  { pid, groups = [] }: CommandProcess,
  tools: CommandTools,
): Promise<void> {
  const mark = `${tools.init.scope}/${tools.init.boot}-${id}`;
  const running = processGroupsOf(tools.jobs);
  const adopters = tools.launchers.dismissHolding((other) => running.has(other));
  const tree = {
    groups: new Set([...(pid === undefined ? [] : [pid]), ...groups, ...adopters]),
    owns: (found: string) => found === mark || found.startsWith(`${mark}-`),
    known: new Map<number, string>(),
  };
  await killGpuUsers(tree, tools);
}
