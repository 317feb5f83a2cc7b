/**
 * Tracks the GPUs on which the supervisor may keep a warm process. The node does this, because a
 * registered function must wait for such a process to end too, and never reaches the supervisor.
 */
import { requirementOf } from '../../core/cell/spec/matching.ts';
import { executorIdOf } from '../../core/lib/gpus/warm.ts';
import type { Execution } from '../../ports/executor.ts';
import { gpuKeysOf } from '../shared/gpus.ts';

export class WarmGpus {
  readonly #keys = new Set<string>();
  /** The executions that have already waited. */
  readonly #cleared = new WeakSet<Execution>();

  started({ spec, gpus }: Execution): void {
    if (executorIdOf(spec) !== undefined) for (const key of gpuKeysOf(gpus)) this.#keys.add(key);
  }

  /** Returns the devices whose idle processes must end before an execution starts. */
  toFree(execution: Execution): string[] {
    const { spec, gpus } = execution;
    if (this.#keys.size === 0 || this.#cleared.has(execution)) return [];
    // A module with the label `gpu` may use any device, unless the node assigns it one.
    if (gpus === undefined) return requirementOf(spec).usesGpus ? [...this.#keys] : [];
    // Only the pool knows whether an executor's call can reuse the process, so it decides.
    if (executorIdOf(spec) !== undefined) return [];
    return gpuKeysOf(gpus).filter((key) => this.#keys.has(key));
  }

  freed(execution: Execution): void {
    this.#cleared.add(execution);
    for (const key of gpuKeysOf(execution.gpus)) this.#keys.delete(key);
  }
}
