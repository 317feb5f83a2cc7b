/** Names the nodes that can load the native code of a run's npm packages. */
import { NPM_PACKAGES_TOOL } from '../../../core/cell/spec/builtin-tools.ts';
import { anyRequires, fits, requirementOf } from '../../../core/cell/spec/matching.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { commaList } from '../../../core/text/list.ts';
import type { Client } from '../../../client/client.ts';

const NAMES_SHOWN_MAX = 10;

export async function nativeNodeLines(client: Client, { modules }: RunSpec): Promise<string[]> {
  const natives = new Map(
    modules.flatMap(({ action, npmPackages }) => {
      const native = npmPackages?.native;
      return native === undefined
        ? []
        : [[native.packages.join(', '), { ...native, action }] as const];
    }),
  );
  if (natives.size === 0) return [];
  // The run has been accepted, so a failed request must not fail the command.
  const listed = await client.call('GET /api/v1/nodes').catch(() => undefined);
  if (listed === undefined) return [];
  return Array.from(natives, ([packages, { action, os, arch, tools }]) => {
    const requires = {
      ...anyRequires,
      os: [os],
      arch: [arch],
      tools: { ...tools, [NPM_PACKAGES_TOOL]: '*' },
    };
    const names = listed.nodes
      .filter(({ capabilities }) => fits(requirementOf({ action, requires }), capabilities))
      .map(({ name }) => name);
    return names.length === 0
      ? `No node can load ${packages}. Add such a node, or submit from a machine like the nodes.`
      : `Nodes that can load ${packages}: ${commaList(names.toSorted(), NAMES_SHOWN_MAX)}`;
  });
}
