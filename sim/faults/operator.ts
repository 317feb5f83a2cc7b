/** The commands with which a simulated operator responds to lost nodes. */
import type { Cluster } from '../cluster.ts';
import type { SimNode } from '../sim-node.ts';

/** Runs `skein node vouch` for `off` on the running node `at`. */
export function confirmOff(cluster: Cluster, at: SimNode, off: SimNode): void {
  cluster.line(at.name, `an operator confirms that ${off.name} is off`);
  cluster.checkers.partitionChecker.vouchedFor(off);
  const { process, runtime } = at.incarnation!;
  process.run(() =>
    runtime.write({ type: 'vouch', node: off.id, by: 'who has looked' }, () => undefined),
  );
}

/** Runs `skein cluster recover` on the running node `at`. */
export function recoverCluster(cluster: Cluster, at: SimNode): void {
  cluster.line(at.name, 'an operator runs `skein cluster recover`');
  const { process, runtime } = at.incarnation!;
  process.run(() => runtime.recoverCluster(() => undefined));
}
