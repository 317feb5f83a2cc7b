/** Shows the health of this node's shares in its tools, probe failures and conditions. */
import { isSharePath, shareTool } from '../../../core/cell/spec/shares/share-path.ts';
import { withProbeFailures } from '../../../core/plan/explain/probe-failures.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import type { LocalShares } from './local-shares.ts';
import { unavailable } from './reader-link.ts';

export function advertiseShares({ context, worker }: NodeRuntime, shares: LocalShares): void {
  const { capabilities, troubles } = context;
  const tools = withoutShares(capabilities.tools);
  const failures: [string, string][] = [];
  for (const [name, health] of shares.health()) {
    if (health === undefined) continue;
    if ('root' in health) tools.push([shareTool(name), '']);
    else failures.push([shareTool(name), unavailable(name, health.problem).message]);
  }
  if (failures.length === 0) troubles.clear('share-unavailable');
  else troubles.report('share-unavailable', failures.map(([, text]) => text).join('; '));
  context.capabilities = withProbeFailures({ ...capabilities, tools: Object.fromEntries(tools) }, [
    ...failures,
    ...withoutShares(capabilities.probeFailures ?? {}),
  ]);
  worker.capabilitiesChanged();
}

function withoutShares(byTool: Readonly<Record<string, string>>): [string, string][] {
  return Object.entries(byTool).filter(([tool]) => !isSharePath(tool));
}
