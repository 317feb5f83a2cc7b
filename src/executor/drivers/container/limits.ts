/**
 * The limits of a container under `--enforce-limits`. The engine sets them, but may also drop one
 * silently, so the container's main program reads them back from its cgroup before any command runs.
 */
import { sizeText } from '../../../core/text/size.ts';
import { SkeinError } from '../../../errors.ts';
import type { Engine } from '../../capabilities/container-engine.ts';
import type { Usage } from '../../process/cgroups/cgroup.ts';
import type { Limits } from '../../process/cgroups/limits.ts';

export type ContainerLimits = Pick<Limits, 'memory' | 'cpuWeight' | 'processes'>;

/** Returns the value of a `NAME=value` line that the container's main program has printed. */
type Facts = (name: string) => string | undefined;

/** The engines take shares, of which this many stand for the default weight of 100. */
export const DEFAULT_SHARES = 1024;

/** Prints each line of some files of the container's cgroup, as `FILE=value` or `FILE:key=value`. */
function printFiles(files: string): string {
  return `for file in ${files}; do while read -r key value; do echo "$file\${value:+:$key}=\${value:-$key}"; done < /sys/fs/cgroup/$file; done 2> /dev/null`;
}

export const PRINT_LIMITS = [
  printFiles('memory.max memory.swap.max cpu.weight pids.max'),
  'while read -r key value _; do [ "$key" != SwapTotal: ] || echo "swap=$value"; done < /proc/meminfo',
].join('\n');

export const PRINT_USAGE = printFiles('memory.events memory.peak cpu.stat');

/** Makes the kernel kill a command before the main program, which has to report the kill. */
export const PREFER_FOR_OOM_KILL = '{ echo 1000 > /proc/self/oom_score_adj; } 2> /dev/null';

export function limitOptions({ name }: Engine, limits: ContainerLimits): string[] {
  return [
    // The container then sees its own cgroup at /sys/fs/cgroup.
    '--cgroupns=private',
    // podman's configuration may disable cgroups.
    ...(name === 'podman' ? ['--cgroups=enabled'] : []),
    `--memory=${limits.memory}`,
    // This is the limit of memory and swap together.
    `--memory-swap=${limits.memory}`,
    `--cpu-shares=${Math.round((limits.cpuWeight * DEFAULT_SHARES) / 100)}`,
    `--pids-limit=${limits.processes}`,
  ];
}

/** Returns the error for a container that has started without one of its limits, if it has. */
export function droppedLimits(
  { name }: Engine,
  { memory, processes }: ContainerLimits,
  fact: Facts,
): SkeinError | undefined {
  const isAtMost = (file: string, max: number): boolean => Number(fact(file)) <= max;
  const applied = {
    memory: isAtMost('memory.max', memory),
    swap: isAtMost('memory.swap.max', 0) || isAtMost('swap', 0),
    CPU: fact('cpu.weight') !== undefined,
    processes: isAtMost('pids.max', processes),
  };
  const dropped = Object.entries(applied).flatMap(([what, isSet]) => (isSet ? [] : [what]));
  if (dropped.length === 0) return undefined;
  return new SkeinError(
    'MODULE_SPAWN',
    `${name} started the container without the limits that \`--enforce-limits\` requires (${dropped.join(', ')}), so nothing was run in it`,
  );
}

/** Returns the error for a container in which the kernel has killed a process, if it has. */
export function memoryFailure({ memory }: ContainerLimits, fact: Facts): SkeinError | undefined {
  if (!(Number(fact('memory.events:oom_kill')) > 0)) return undefined;
  return new SkeinError(
    'MODULE_MEMORY',
    Number(fact('memory.events:oom')) > 0
      ? `a container exceeded its memory limit of ${sizeText(memory)}; raise \`requires.memory\`, or set \`retry.memory\``
      : 'the system ran out of memory and killed a process of a container',
  );
}

/** The peak includes the file cache, but cannot exceed the limit, so it never suggests more memory. */
export function usageOf(fact: Facts): Usage | undefined {
  const cpuMs = Number(fact('cpu.stat:usage_usec')) / 1000;
  const memory = Number(fact('memory.peak'));
  return cpuMs >= 0 ? { cpuMs, ...(memory > 0 && { memory, memoryExact: true }) } : undefined;
}
