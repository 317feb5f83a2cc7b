/** Decides which offline nodes to wake for the modules that wait for capacity. */
import type { Sleeper } from '../../../records/automation/elastic.ts';
import { gpusOn, nodeFits, totalMilliCpu } from '../../../core/cell/spec/matching.ts';
import type { Capabilities } from '../../../core/cell/spec/types.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Demand } from './demands.ts';
import { hoursText, isWithin } from './hours.ts';

/** How often a node is woken for one backlog before the leader gives up. */
export const WAKES_MAX = 5;

export interface WakePlan {
  /** The nodes to wake, including those that have been woken and may still be starting. */
  readonly waking: readonly NodeId[];
  /** The demands that these nodes cannot serve. */
  readonly left: readonly Demand[];
}

/**
 * Returns why waiting work does not wake a node, or '' if it does.
 * @param wall The time in Unix milliseconds.
 */
export function wakeObstacle({ wakeable, wakes }: Sleeper, wall: number): string {
  if (wakeable === undefined) return 'cannot be woken without --wake-on-lan';
  const { hours, onBattery } = wakeable;
  if (hours !== undefined && !isWithin(hours, wall))
    return `is not woken outside its hours (${hoursText(hours)})`;
  if (onBattery) return 'is not woken, because it was on battery';
  return wakes > WAKES_MAX ? `did not respond to ${WAKES_MAX} Wake-on-LAN attempts` : '';
}

/** Chooses no more nodes than the demands can fill, beginning with those that are starting. */
export function planWakes(
  demands: readonly Demand[],
  offline: readonly (readonly [NodeId, Sleeper])[],
  wall: number,
): WakePlan {
  const waking: NodeId[] = [];
  let left = demands;
  for (const [node, sleeper] of offline.toSorted(([, a], [, b]) => b.wakes - a.wakes)) {
    if (left.length === 0) break;
    if (wakeObstacle(sleeper, wall) !== '') continue;
    const rest = afterFilling(left, node, sleeper.wakeable!.capabilities);
    if (rest === undefined) continue;
    waking.push(node);
    left = rest;
  }
  return { waking, left };
}

/** Returns the demands that remain once an idle node is full, or undefined if it takes none. */
function afterFilling(
  demands: readonly Demand[],
  nodeId: NodeId,
  node: Capabilities,
): Demand[] | undefined {
  let free = [totalMilliCpu(node), node.memory, node.gpuDevices?.length ?? 0];
  let isUsed = false;
  const rest = demands.flatMap(({ requirement, count }) => {
    const needs = [requirement.milliCpu, requirement.memory, gpusOn(requirement, node)?.count ?? 0];
    const room = needs.map((need, at) => (need === 0 ? count : Math.floor(free[at]! / need)));
    const taken =
      node.slots > 0 && nodeFits(requirement, nodeId, node) ? Math.min(count, ...room) : 0;
    free = free.map((amount, at) => amount - taken * needs[at]!);
    isUsed ||= taken > 0;
    return taken === count ? [] : [{ requirement, count: count - taken }];
  });
  return isUsed ? rest : undefined;
}

/** Whether a multiaddr is in an IPv4 subnet such as `10.0.0.0/24`. */
export function isInNetwork(multiaddr: string, network: string): boolean {
  const [, protocol, address = ''] = multiaddr.split('/');
  const [base = '', bits] = network.split('/');
  const prefixOf = (ip: string): number =>
    ip.split('.').reduce((sum, part) => sum * 256 + Number(part), 0) >>> (32 - Number(bits));
  return protocol === 'ip4' && prefixOf(address) === prefixOf(base);
}
