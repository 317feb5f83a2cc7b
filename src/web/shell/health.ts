/** Describes the health of the cluster for the sidebar and the banners. This file has no side effects. */
import { groupedCount, isOrAre } from '../../core/text/count.ts';
import type { NodeJson, StatusJson } from '../../http/views/cluster.ts';
import { clock } from '../ui/format.ts';

export type HealthStatus = Pick<
  StatusJson,
  'health' | 'asOf' | 'apart' | 'lossesTolerated' | 'standbys' | 'replication'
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
  /** Whether the data on every page is out of date. */
  readonly isStale?: true;
}

const NAMES_SHOWN_MAX = 3;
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
    heading: `Can’t reach ${node ?? 'this node'}`,
    text: node === undefined ? advice : `${advice} ${dataFrom(since)}`,
    isStale: true,
  };
}

export function describeHealth(status: HealthStatus, nodes: readonly HealthNode[]): HealthView {
  const { health } = status;
  if (health === undefined) return connecting;
  const offline = health.offline.map(({ name }) => name);
  const apart = status.apart?.nodes.map(({ name }) => name) ?? [];
  const share = `${health.online} of ${groupedCount(health.online + offline.length, 'node')}`;
  const running = `Runs continue on ${listed(onlineNames(health, nodes))}.`;
  const online = `${groupedCount(health.online, 'node')} online`;
  const down = {
    state: 'offline',
    title:
      offline.length === 1 ? `${offline[0]} is offline` : `${offline.length} nodes are offline`,
    note: `${share} online`,
    heading: health.summary,
  } as const;
  const warning = { state: 'warning', title: online, heading: health.summary } as const;
  const isRoaming = nodes.some(({ self, capabilities }) => self && capabilities?.roaming);
  const away = {
    ...warning,
    title: 'This node is away',
    note: `${share} reachable`,
    text: `Schedules and earlier runs stay with the other nodes, and everything merges when this node is back. ${dataFrom(status.asOf)}`.trimEnd(),
  };
  if (health.rejecting !== undefined && partitionCodes.has(health.code))
    return {
      ...down,
      title: 'Connection rejected',
      text: health.details.join(' '),
      ...(health.code === 'no-quorum' && { isStale: true }),
    };
  switch (health.code) {
    case 'healthy':
      return { state: 'online', title: online, heading: '', ...tolerance(status, health, nodes) };
    case 'starting':
      return {
        ...warning,
        title: 'Starting…',
        note: 'Looking for other nodes',
        text: 'Runs can start as soon as it has joined or created one.',
      };
    case 'log-damaged':
      return {
        ...down,
        title: 'This node is damaged',
        note: 'It cannot read its log',
        text: 'To see what can be recovered, run `skein log check` on it.',
      };
    case 'no-quorum':
      if (isRoaming) return { ...away, isStale: true };
      return outOfContact(health, `${share} reachable`, dataFrom(status.asOf));
    case 'cut-off':
      if (isRoaming) return away;
      return {
        ...down,
        title: 'This node is cut off',
        note: `${share} reachable`,
        text: `${apart.length === 1 ? 'It' : 'They'} may still be working. New runs start here; earlier runs wait. Everything merges when the network is back. No schedule fires here until then. ${dataFrom(status.asOf)}`.trimEnd(),
      };
    case 'taken-over': {
      const hold = `Exclusive modules that may still be running on ${listed(apart, 'or')} are on hold.`;
      if (offline.length > 0)
        return {
          ...down,
          text: `${health.online === 1 ? 'Runs continue here.' : running} ${hold}`,
        };
      return unconfirmed(status, nodes).length === 0
        ? { ...warning, note: 'Merging…', text: 'The runs of both sides are being merged.' }
        : { ...warning, note: 'Needs confirmation', text: hold };
    }
    case 'node-offline':
      return { ...down, text: `${running} ${remedy(health)}` };
    case 'degraded':
      return { ...warning, note: 'Needs attention', text: '' };
  }
}

function outOfContact(
  { offline, online, takeover }: Health,
  reachable: string,
  data: string,
): HealthView {
  const names = offline.map(({ name }) => name);
  const lost =
    names.length === 0 ? 'Reconnecting to the cluster' : `Can’t reach ${listed(names, 'or')}`;
  const base = {
    state: 'warning',
    note: online + names.length === 2 ? lost : reachable,
    isStale: true,
  } as const;
  if (takeover === undefined)
    return {
      ...base,
      title: 'Reconnecting…',
      heading: lost,
      text: `No new modules start until enough nodes are in contact. ${data}`,
    };
  const { inSeconds, yields } = takeover;
  const wait = groupedCount(inSeconds, 'second');
  return yields
    ? {
        ...base,
        title: `On its own in ${inSeconds}s`,
        heading: `${lost}. This node continues alone in ${wait}.`,
        text: `It will accept new runs. Earlier runs wait for the other nodes. ${data}`,
      }
    : {
        ...base,
        title: `Taking over in ${inSeconds}s`,
        heading: `${lost}. This node takes over in ${wait}.`,
        text: `No new modules start until then. ${data}`,
      };
}

function tolerance(
  { lossesTolerated, standbys, replication }: HealthStatus,
  { online, away, takeoverMs }: Health,
  nodes: readonly HealthNode[],
): Pick<HealthView, 'note' | 'text'> {
  const note = 'Ready to run';
  if (online === 1 && away !== undefined)
    return {
      note: `${listed(away)} ${isOrAre(away.length)} away`,
      text: 'If this node fails, runs wait until it returns.',
    };
  if (online === 1) return { note, text: 'Add a second node to keep running if this one fails.' };
  const single = replication?.singleCopyFiles ?? 0;
  const risk =
    single === 0
      ? ''
      : ` ${groupedCount(single, 'stored file has', 'stored files have')} no second copy yet.`;
  if (lossesTolerated > 0)
    return {
      note: `Tolerates ${groupedCount(lossesTolerated, 'failure')}`,
      text: `Runs continue if any ${lossesTolerated === 1 ? 'one node fails' : 'two nodes fail'}.${risk}`,
    };
  const roaming = new Set(nodes.filter((one) => one.capabilities?.roaming).map(({ name }) => name));
  if (takeoverMs === undefined || !standbys.some(({ name, alive }) => alive && !roaming.has(name)))
    return { note, text: `If the leader fails, runs wait until it returns.${risk}` };
  const who =
    online === 2 ? 'If either node fails, the other' : 'If the leader fails, another node';
  return {
    note: 'Tolerates 1 failure',
    text: `${who} takes over in about ${groupedCount(Math.round(takeoverMs / 1000), 'second')}.${risk}`,
  };
}

/** Says what to do about the offline nodes. */
export function remedy({ offline, leftOut = [] }: Health): string {
  if (leftOut.length > 0)
    return `The cluster key was rotated without ${listed(leftOut)}, which must join again with \`skein join\`.`;
  const isOne = offline.length === 1;
  if (offline.every(({ stopped }) => stopped))
    return `${isOne ? 'It was' : 'They were'} shut down, and will rejoin when started.`;
  return `Check ${isOne ? 'its' : 'their'} power and network. ${isOne ? 'It' : 'They'} will rejoin automatically.`;
}

export function onlineNames({ offline }: Health, nodes: readonly HealthNode[]): string[] {
  return nodes
    .filter(
      ({ name, state, away }) =>
        state !== 'dead' && !away && !offline.some((one) => one.name === name),
    )
    .map(({ name }) => name);
}

/** Returns the nodes that were taken over and that nobody has confirmed to be off. */
export function unconfirmed(
  { health, apart }: HealthStatus,
  nodes: readonly HealthNode[],
): NonNullable<StatusJson['apart']>['nodes'] {
  if (health?.code !== 'taken-over' || health.rejecting !== undefined) return [];
  const online = onlineNames(health, nodes);
  return (apart?.nodes ?? []).filter(({ name }) => !online.includes(name));
}

function dataFrom(at: string | number | undefined): string {
  return at === undefined ? '' : `Showing data from ${clock(at, true)}.`;
}

/** Formats a list such as `a, b and c`, or `a, b, c and 4 more`. */
export function listed(names: readonly string[], conjunction = 'and'): string {
  const more = names.length - NAMES_SHOWN_MAX;
  const shown = more > 1 ? [...names.slice(0, NAMES_SHOWN_MAX), `${more} more`] : names;
  return shown.length < 2
    ? shown.join('')
    : `${shown.slice(0, -1).join(', ')} ${conjunction} ${shown.at(-1)}`;
}
