/**
 * Decides how the user's umask reaches the files that a command replaces. A replaced file gets the
 * mode that the command left, which must not depend on a setting of the node.
 */
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import { userUmask } from './delivery/withheld-bits.ts';
import { filesOfItem } from './inputs/local-files.ts';
import { withInvocations } from './invocation.ts';
import type { Job } from './session.ts';

/** Whether the command gets any file that it could replace. */
export function sendsFiles({ plan: { local } }: Job): boolean {
  return local.files.length > 0 || (local.items ?? []).some((item) => filesOfItem(item).length > 0);
}

/**
 * Makes the command run under the user's umask. The node's own stays for a command that names a
 * share, whose files are for others too, and for a container, whose user may not be the node's.
 */
export function withUmask(job: Job, spec: RunSpec, nodes: readonly NodeJson[]): RunSpec {
  const umask = userUmask();
  if (umask === undefined || !sendsFiles(job)) return spec;
  if (job.flags.container !== undefined || namesShare(job, nodes)) return spec;
  return withInvocations(spec, { umask });
}

function namesShare({ invocation, plan }: Job, nodes: readonly NodeJson[]): boolean {
  const { items = [], shareInputs } = plan.local;
  const mounts = nodes.flatMap(({ capabilities }) => Object.values(capabilities.shares ?? {}));
  const roots = [...new Set(mounts)].filter((root) => root !== '');
  const texts = [
    ...invocation.words,
    ...invocation.env.values(),
    ...items.map(({ argument }) => argument),
  ];
  return (
    shareInputs !== undefined ||
    texts.some((text) => isSharePath(text) || roots.some((root) => text.includes(root)))
  );
}
