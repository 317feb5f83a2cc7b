/**
 * Arranges the node's health report for the sidebar and the banners. The banners use the report's
 * own sentences, as `skein status` does. This file has no side effects.
 */
import { groupedCount, isOrAre } from '../../core/text/count.ts';
import { splitDetails } from '../../core/text/health.ts';
import { formatList } from '../../core/text/list.ts';
import { capitalized } from '../../core/text/phrase.ts';
import type { NodeJson, StatusJson } from '../../http/views/cluster.ts';
import { clock } from '../ui/format.ts';

export type HealthStatus = Pick<
  StatusJson,
  'health' | 'asOf' | 'apart' | 'lossesTolerated' | 'standbys' | 'advice' | 'troubles'
>;
type Health = NonNullable<StatusJson['health']>;
type HealthNode = Pick<NodeJson, 'name' | 'state' | 'away'> &
  Partial<Pick<NodeJson, 'self' | 'capabilities'>>;

export interface HealthView {
  readonly state: 'online' | 'warning' | 'offline';
  /** The two lines in the sidebar. */
  readonly title: string;
  readonly note: string;
  /** The title of the banner, or '' if the state has no banner. */
  readonly heading: string;
  /** The text of the banner. For a healthy cluster, it says which nodes can fail. */
  readonly text: string;
  /** Suggested actions, each with a command in backticks. */
  readonly actions?: readonly string[];
  /** Whether the data on every page is out of date. */
  readonly isStale?: boolean;
}

const partitionCodes = new Set<Health['code']>(['no-quorum', 'cut-off', 'taken-over']);

export const connecting: HealthView = {
  state: 'warning',
  title: 'Connecting…',
  note: '',
  heading: '',
  text: '',
};

/** Describes a page whose node does not respond. `node` is undefined if it never has. */
export function disconnected(
  node: string | undefined,
  since: number,
  hasOthers: boolean,
): HealthView {
  const advice = hasOthers
    ? 'Your runs may be continuing on other nodes.'
    : 'Check that Skein is running.';
  return {
    state: 'warning',
    title: 'Disconnected',
    note: 'Retrying…',
    heading: `Can't reach ${node ?? 'this node'}`,
    text: node === undefined ? advice : `${advice} ${dataFrom(since)}`,
    isStale: true,
  };
}

export function describeHealth(status: HealthStatus, nodes: readonly HealthNode[]): HealthView {
  const { health } = status;
  const { code, severity, summary } = health;
  if (code === 'healthy')
    return {
      state: 'online',
      title: summary,
      heading: '',
      note: healthyNote(status, health, nodes),
      text: `${capitalized(status.advice)}.`,
    };
  const [title, note] = sidebarLines(status, health, nodes);
  const { sentences, actions } = splitDetails(health.details);
  if (code === 'no-quorum' || code === 'cut-off') sentences.push(dataFrom(status.asOf));
  if (code === 'degraded')
    sentences.unshift(...(status.troubles ?? []).map((one) => `${one.name}: ${one.text}.`));
  const state = severity === 'error' ? 'offline' : 'warning';
  const text = sentences.join(' ').trim();
  return { state, title, note, heading: summary, text, actions, isStale: code === 'no-quorum' };
}

/** Abbreviates a problem to the two short lines that fit in the sidebar. */
function sidebarLines(
  status: HealthStatus,
  { code, online, offline, rejecting, takeover }: Health,
  nodes: readonly HealthNode[],
): [title: string, note: string] {
  const share = `${online} of ${groupedCount(online + offline.length, 'node')}`;
  const only = offline.length === 1 ? offline[0]!.name : undefined;
  if (code === 'starting') return ['Starting…', 'Looking for other nodes'];
  if (code === 'log-damaged') return ['This node is damaged', 'It cannot read its log'];
  if (rejecting && partitionCodes.has(code)) return ['Connection rejected', `${share} online`];
  if (code === 'no-quorum' || code === 'cut-off') {
    const isRoaming = nodes.some(({ self, capabilities }) => self && capabilities?.roaming);
    if (isRoaming) return ['This node is away', `${share} reachable`];
    if (code === 'cut-off') return ['This node is cut off', `${share} reachable`];
    const note = online === 1 && only ? `Can't reach ${only}` : `${share} reachable`;
    if (takeover === undefined) return ['Reconnecting…', note];
    return [`${takeover.yields ? 'On its own' : 'Taking over'} in ${takeover.inSeconds}s`, note];
  }
  if (offline.length > 0)
    return [only ? `${only} is offline` : `${offline.length} nodes are offline`, `${share} online`];
  const title = `${groupedCount(online, 'node')} online`;
  if (code === 'degraded') return [title, 'Needs attention'];
  return [title, unconfirmed(status, nodes).length === 0 ? 'Merging…' : 'Needs confirmation'];
}

/** Returns the sidebar's second line for a healthy cluster. */
function healthyNote(
  { lossesTolerated, standbys }: HealthStatus,
  { online, away, takeoverMs }: Health,
  nodes: readonly HealthNode[],
): string {
  if (online === 1 && away !== undefined) return `${formatList(away)} ${isOrAre(away.length)} away`;
  const roaming = new Set(nodes.filter((one) => one.capabilities?.roaming).map(({ name }) => name));
  const canTakeOver =
    takeoverMs !== undefined && standbys.some(({ name, alive }) => alive && !roaming.has(name));
  const failures = Math.max(lossesTolerated, canTakeOver ? 1 : 0);
  return online === 1 || failures === 0
    ? 'Ready to run'
    : `Tolerates ${groupedCount(failures, 'failure')}`;
}

/** Whether the nodes are healthy, so that the Nodes page would not explain the warning. */
export function concernsOnlyTriggers({
  health,
  troubles = [],
  triggerProblems = [],
}: Pick<StatusJson, 'health' | 'troubles' | 'triggerProblems'>): boolean {
  return health.code === 'degraded' && troubles.length === 0 && triggerProblems.length > 0;
}

/** Returns the nodes that were taken over and that nobody has confirmed to be off. */
export function unconfirmed(
  { health, apart }: HealthStatus,
  nodes: readonly HealthNode[],
): NonNullable<StatusJson['apart']>['nodes'] {
  if (health.code !== 'taken-over' || health.rejecting !== undefined) return [];
  const isOnline = (name: string): boolean =>
    nodes.some((one) => one.name === name && one.state !== 'dead' && !one.away) &&
    !health.offline.some((one) => one.name === name);
  return (apart?.nodes ?? []).filter(({ name }) => !isOnline(name));
}

function dataFrom(at: string | number | undefined): string {
  return at === undefined ? '' : `Showing data from ${clock(at, true)}.`;
}
