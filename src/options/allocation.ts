/**
 * Reads the size of the Slurm allocation that this process runs in. Many sites do not confine jobs
 * with cgroups, so the environment variables are the only sign of it.
 */
import { parseSize } from '../pipeline/text/units.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** A figure is Infinity if Slurm sets no limit, as outside a job or with `--mem=0`. */
export interface Allocation {
  readonly cores: number;
  /** The memory in bytes. */
  readonly memory: number;
}

export function slurmAllocation(env: Environment = process.env): Allocation {
  const cores = countLimit(env['SLURM_CPUS_ON_NODE']);
  const memory = Math.min(
    memoryLimit(env['SLURM_MEM_PER_NODE']),
    memoryLimit(env['SLURM_MEM_PER_CPU']) * cores,
    memoryLimit(env['SLURM_MEM_PER_GPU']) * countLimit(env['SLURM_GPUS_ON_NODE']),
  );
  // The tasks that `srun` starts on one host share those figures. A batch script is one task.
  const tasks = env['SLURM_GTIDS']?.split(',').length ?? 1;
  return { cores: Math.max(1, Math.floor(cores / tasks)), memory: Math.floor(memory / tasks) };
}

function countLimit(text = ''): number {
  return /^[1-9]\d*$/.test(text) ? Number(text) : Infinity;
}

/** Slurm writes a number of MiB. A user who sets the variable for `srun` may add a unit. */
function memoryLimit(text = ''): number {
  const bytes = parseSize(/^\d+$/.test(text) ? `${text}MiB` : text) ?? 0;
  return bytes > 0 ? bytes : Infinity;
}
