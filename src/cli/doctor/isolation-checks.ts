/** The checks of `skein doctor` that say what restricts modules, here and on the other nodes. */
import { commaList } from '../../core/text/list.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { isolationText, limitsText } from '../output/isolation-text.ts';
import { pass, skip, warn, type Check } from './check.ts';

const NODES_SHOWN_MAX = 5;

type Node = Pick<NodeJson, 'name' | 'self' | 'capabilities'>;

/**
 * @param nodes All nodes that the running node knows, including itself and those that are offline.
 * @param cgroupsProblem Why the running node has no cgroups.
 */
export function isolationChecks(nodes: readonly Node[], cgroupsProblem?: string): Check[] {
  const own = nodes.find(({ self }) => self)?.capabilities;
  if (own === undefined) return [];
  const reason = cgroupsProblem === undefined ? '' : ` (${cgroupsProblem})`;
  const limits = (own.enforcesLimits ? pass : skip)('limits', `${limitsText(own)}${reason}`);
  const open = nodes.filter(({ capabilities }) => capabilities.moduleUser === undefined);
  if (open.length === nodes.length) return [limits, skip('isolation', isolationText(own))];
  if (open.length === 0) return [limits, pass('isolation', isolationText(own))];
  const names = open.map(({ name }) => name);
  return [
    limits,
    warn(
      'isolation',
      `only some nodes isolate modules; a pipeline can get the cluster key on ${commaList(names, NODES_SHOWN_MAX)}`,
      'Run `skein service install --system --isolate` there, even on a node without slots, or remove the node.\nThen run `skein key rotate`.',
    ),
  ];
}
