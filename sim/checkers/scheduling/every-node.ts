/** S145: an item of `foreach: nodes` starts only on the node that it is named after. */
import type { Execution } from '../../../src/ports/executor.ts';
import type { Report } from '../checker.ts';

/** @param node The name of the node that starts the execution. Simulated nodes have unique names. */
export function checkPinned(report: Report, { spec, item }: Execution, node: string): void {
  if (spec.foreach?.source.type === 'nodes' && item?.value !== node)
    report('S145', `the item ${JSON.stringify(item?.value)} of ${spec.name} started on ${node}`);
}
