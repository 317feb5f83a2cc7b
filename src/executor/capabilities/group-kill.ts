/**
 * Detects `memory.oom.group`, which Kubernetes sets for every container. Linux then kills all
 * processes of the cgroup when it runs out of memory, whatever their `oom_score_adj`.
 */
import { sizeText } from '../../core/text/size.ts';
import { unifiedGroups } from '../../options/own-cgroups.ts';
import { readText, type ReadText } from '../../options/read-text.ts';
import { MEMORY_BYTES_MAX } from '../../records/limits.ts';

interface GroupKill {
  /** The lowest limit in bytes that kills the whole group, or undefined if there is no limit. */
  readonly limit: number | undefined;
  readonly warning: string;
}

/** Returns undefined if Linux can kill a module without its node. */
export function detectGroupKill(read: ReadText = readText): GroupKill | undefined {
  const directories = unifiedGroups(read).map(({ directory }) => directory);
  const innermost = directories.findIndex((one) => Number(read(`${one}/memory.oom.group`)) === 1);
  if (innermost === -1) return undefined;
  // The limit of a cgroup inside that one kills only single processes.
  const limits = directories
    .slice(innermost)
    .map((one) => Number(read(`${one}/memory.max`)))
    .filter((bytes) => bytes > 0 && bytes <= MEMORY_BYTES_MAX);
  const limit = limits.length === 0 ? undefined : Math.min(...limits);
  const cause =
    limit === undefined ? 'runs out of memory' : `exceeds the memory limit of ${sizeText(limit)}`;
  return {
    limit,
    warning: `memory.oom.group is 1, so a module that ${cause} kills this node and all of its modules; on Kubernetes, set singleProcessOOMKill in the kubelet's configuration`,
  };
}
