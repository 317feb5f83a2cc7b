/** Describes what restricts the modules of a node. */
import type { NodeJson } from '../../http/views/cluster.ts';

type Capabilities = NodeJson['capabilities'];

export function limitsText({ enforcesLimits, hasCgroups }: Capabilities): string {
  if (enforcesLimits) return 'memory, CPU shares and the number of processes are enforced';
  return hasCgroups
    ? 'not enforced (no --enforce-limits); each module has a cgroup'
    : 'not enforced; modules have no cgroups, so their memory is sampled';
}

export function isolationText({ moduleUser, noLocalTrust }: Capabilities): string {
  const modules =
    moduleUser === undefined
      ? "modules run as the node's user and can read the cluster key"
      : `modules run as ${moduleUser}`;
  return noLocalTrust ? modules : `${modules}; local TCP clients need no token`;
}
