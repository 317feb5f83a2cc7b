/**
 * Checks the assignment of GPUs.
 *
 * @invariant S83 Two executions never use one GPU at the same time.
 * @invariant S84 An execution gets as many GPUs as it requests, each with enough memory.
 */
import { requiresOfItems } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { Report } from '../checker.ts';

export class GpuChecker {
  readonly #report: Report;
  /** The last execution on each device, by node and device. */
  readonly #users = new Map<string, ExecutionRecord>();

  constructor(report: Report) {
    this.#report = report;
  }

  started({ spec, item, gpus = [] }: Execution, record: ExecutionRecord): void {
    const { gpu } = (item && requiresOfItems(spec.foreach)?.[item.index]) ?? spec.requires;
    if (gpu && (gpus.length !== gpu.count || gpus.some(({ memory }) => memory < gpu.memory)))
      this.#report(
        'S84',
        `${spec.name} requested ${JSON.stringify(gpu)} and got ${JSON.stringify(gpus)}`,
      );
    for (const { id } of gpus) {
      const other = this.#users.get(`${record.node} ${id}`);
      if (other?.end === 'running')
        this.#report(
          'S83',
          `${spec.name} started on GPU ${id}, which ${other.name} is still using`,
        );
      this.#users.set(`${record.node} ${id}`, record);
    }
  }
}
