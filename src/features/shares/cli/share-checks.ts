/** Reports the shares of the running node as it sees them, because a mount may hang. */
import { shareTool } from '../../../core/cell/spec/shares/share-path.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import { fail, pass, type Check } from '../../../cli/doctor/check.ts';

export function shareChecks(nodes: readonly NodeJson[]): Check[] {
  const own = nodes.find(({ self }) => self)?.capabilities;
  if (own?.shares === undefined) return [];
  return Object.entries(own.shares).map(([name, path]) =>
    shareTool(name) in own.tools
      ? pass('shares', `${name} is at ${path}`)
      : fail(
          'shares',
          own.probeFailures?.[shareTool(name)] ?? `share ${name} at ${path} is unavailable`,
          'The share returns by itself once the node can read it.',
        ),
  );
}
