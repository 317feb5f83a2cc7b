/** Describes a node's state and hardware in the words of the web UI. */
import { isNotice } from '../../core/lib/node-condition.ts';
import { formatList } from '../../core/text/list.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { when } from '../ui/format.ts';

interface NodeStatus {
  readonly state: 'online' | 'offline' | 'asleep' | 'away' | 'paused' | 'warning' | 'pending';
  readonly text: string;
}

const noticeLabels: Readonly<Record<string, string>> = {
  'off-hours': 'Outside working hours',
  'on-battery': 'On battery',
  'going-to-sleep': 'Going to sleep',
};

const systems: Readonly<Record<string, string>> = {
  linux: 'Linux',
  darwin: 'macOS',
  win32: 'Windows',
};

export function isOnline({ state }: Pick<NodeJson, 'state'>): boolean {
  return state === 'alive' || state === 'draining';
}

/** @param seenAt When the node last responded, in ms since the epoch. */
export function statusOf(
  node: Pick<NodeJson, 'state' | 'asleep' | 'away' | 'stopped' | 'troubles'>,
  seenAt: number,
  now: number,
): NodeStatus {
  const { state, asleep, stopped, troubles = [] } = node;
  if (!isOnline(node)) {
    const since = when(seenAt, now);
    if (asleep) return { state: 'asleep', text: `Asleep since ${since}` };
    if (node.away) return { state: 'away', text: `Away since ${since}` };
    if (stopped) return { state: 'offline', text: `Shut down at ${since}` };
    if (state === 'suspect') return { state: 'warning', text: 'Not responding' };
    return { state: 'offline', text: `Offline since ${since}` };
  }
  if (state === 'draining') return { state: 'paused', text: 'Draining' };
  if (!troubles.every(isNotice)) return { state: 'warning', text: 'Needs attention' };
  const notice = troubles.map(({ code }) => noticeLabels[code]).find(Boolean);
  return notice ? { state: 'asleep', text: notice } : { state: 'online', text: 'Online' };
}

/** Returns the host of the first address that other nodes can reach, or else of a loopback one. */
export function hostOf(addresses: readonly string[]): string {
  const hosts = addresses
    .filter((address) => !address.includes('/p2p-circuit'))
    .map((address) => /^\/(?:ip|dns)[46]?\/([^/]+)/.exec(address)?.[1] ?? address);
  return hosts.find((host) => !/^(?:127\.|::1$)/.test(host)) ?? hosts[0] ?? '';
}

export function systemName(os: string): string {
  return systems[os] ?? os;
}

/** Counts devices by model, such as `2 × RTX 4090`. */
export function gpuText(devices: readonly { readonly name: string }[]): string {
  const counts = new Map<string, number>();
  for (const { name } of devices) {
    const model = name.replace(/^(?:NVIDIA |AMD )?(?:GeForce )?/, '');
    counts.set(model, (counts.get(model) ?? 0) + 1);
  }
  return [...counts].map(([model, count]) => `${count} × ${model}`).join(', ');
}

/** Joins names as `a, b and c`. Names beyond the third are only counted. */
export function nameList(names: readonly string[], total = names.length): string {
  return formatList(names, { max: 3, total });
}
