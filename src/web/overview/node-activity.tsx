/** The overview's chart of how busy each node was in the last ten minutes. */
import { useMemo } from 'preact/hooks';
import { groupedCount } from '../../core/text/count.ts';
import type { ActivityJson, NodeJson } from '../../http/views/cluster.ts';
import { nodeNow } from '../api/api.ts';
import { nodes, now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { go } from '../route.ts';
import { Link } from '../ui/components.tsx';
import { clock, when } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Card } from '../ui/layout.tsx';
import { BINS, binsOf } from './activity-bins.ts';

const POLL_MS = 3000;
const NODES_SHOWN = 12;
const HEIGHT = 44;

export function NodeActivity() {
  const activity = useQuery('activity', {}, { everyMs: POLL_MS }).value;
  const all = nodes.value;
  const [since, until] = [Date.parse(activity?.since ?? ''), Date.parse(activity?.now ?? '')];
  return (
    <Card
      title="Node activity"
      note="Modules running, last 10 minutes"
      class="fill"
      actions={
        <Link to="/machines" class="link">
          All nodes
        </Link>
      }
    >
      <div class="node-lanes">
        {all.slice(0, NODES_SHOWN).map((node) => (
          <Lane key={node.nodeId} node={node} activity={activity} />
        ))}
        <span class="muted small">
          {all.length > NODES_SHOWN && groupedCount(all.length - NODES_SHOWN, 'more node')}
        </span>
        <svg class="chart" height="16" aria-hidden="true">
          <text x="0" y="10">
            {clock(since)}
          </text>
          <text x="50%" y="10" text-anchor="middle">
            {clock((since + until) / 2)}
          </text>
          <text x="100%" y="10" text-anchor="end">
            Now
          </text>
        </svg>
      </div>
    </Card>
  );
}

function Lane({ node, activity }: { node: NodeJson; activity: ActivityJson | undefined }) {
  const {
    name,
    state,
    asleep,
    away,
    slotsUsed,
    capabilities: { slots },
  } = node;
  const absence = asleep ? 'asleep' : away && 'away';
  const isLost = state === 'dead' && !absence;
  const bins = useMemo(() => (activity ? binsOf(activity, name) : []), [activity, name]);
  const peak = Math.max(0, ...bins.map(({ running }) => running));
  const usage = `${slotsUsed} of ${groupedCount(slots, 'slot')}`;
  return (
    <>
      <div class="row">
        <StatusIcon
          state={absence ?? (isLost ? 'offline' : state === 'suspect' ? 'warning' : 'online')}
        />
        <p class="grow">
          <Link to={`/machines?machine=${encodeURIComponent(name)}`} class="run-link">
            <b class="clip">{name}</b>
          </Link>
          <span class={`sub clip ${isLost ? 'toned bad' : ''}`}>
            {
              {
                asleep: 'Asleep',
                away: 'Away',
                alive: usage,
                draining: `Draining, ${usage}`,
                suspect: 'Not responding',
                dead: node.stopped ? 'Shut down' : 'Offline',
              }[absence ?? state]
            }
          </span>
        </p>
      </div>
      <svg
        class="chart"
        height={HEIGHT}
        role="img"
        aria-label={`${name} in the last ten minutes: ${peak === 0 ? 'idle' : `up to ${groupedCount(Math.ceil(peak), 'module')} running`}`}
      >
        {bins.map(({ running, execution }, at) => {
          const height = 2 + (running / Math.max(1, slots, peak)) * (HEIGHT - 2);
          return (
            <rect
              key={at}
              class={
                running === 0
                  ? 'none'
                  : `busy ${at === BINS - 1 ? 'latest' : ''} ${execution ? 'opens' : ''}`
              }
              x={`${(100 * at) / BINS}%`}
              y={HEIGHT - height}
              width={`${75 / BINS}%`}
              height={height}
              rx="1.5"
              onClick={() =>
                execution && go(`/runs/${execution.run}`, { module: execution.module })
              }
            >
              {execution && (
                <title>{`${execution.name}: ${execution.title ?? execution.module}`}</title>
              )}
            </rect>
          );
        })}
        {isLost && activity && <Outage nodeId={node.nodeId} activity={activity} />}
      </svg>
    </>
  );
}

function Outage({ nodeId, activity }: { nodeId: string; activity: ActivityJson }) {
  // The event stream does not update `lastSeenMs`, so it is requested once for each outage.
  const listed = useQuery('nodes', {}).value?.nodes.find((node) => node.nodeId === nodeId);
  const seenAt = useMemo(() => listed && nodeNow() - listed.lastSeenMs, [listed]);
  if (seenAt === undefined) return null;
  const [since, until] = [Date.parse(activity.since!), Date.parse(activity.now!)];
  const x = Math.min(99, Math.max(0, (100 * (seenAt - since)) / (until - since)));
  return (
    <>
      <rect class="outage" x={`${x}%`} width={`${100 - x}%`} height={HEIGHT} rx="3" />
      {x < 60 && (
        <text class="label halo bad" x={`${(x + 100) / 2}%`} y="26" text-anchor="middle">
          Since {when(seenAt, now.value)}
        </text>
      )}
    </>
  );
}
