/** The banners of the Nodes page, with the actions that only an operator can take. */
import type { NodeJson, StatusJson } from '../../io/http/views/cluster.ts';
import { nodes, now, status } from '../api/cluster.ts';
import { write } from '../api/writes.tsx';
import { HealthBanner } from '../shell/health-banner.tsx';
import { Button } from '../ui/button.tsx';
import { roughly } from '../ui/format.ts';
import { Banner } from '../ui/layout.tsx';
import { lastSeen, RemoveNode, writeNode } from './node-state.tsx';
import { isOnline, nameList } from './node-status.ts';

export function NodeBanners() {
  const { apart, quorum, health } = status.value ?? {};
  const [only] = health?.offline.length === 1 ? health.offline : [];
  const offline = nodes.value.find((node) => node.nodeId === only?.nodeId && !isOnline(node));
  return (
    <>
      {offline && quorum && !apart ? <OfflineBanner node={offline} /> : <HealthBanner />}
      {apart && <UnreachableBanner apart={apart} />}
    </>
  );
}

function OfflineBanner({ node }: { node: NodeJson }) {
  const online = nodes.value.filter(isOnline).map(({ name }) => name);
  return (
    <Banner
      state="offline"
      title={`${node.name} has been offline for ${roughly(now.value - lastSeen(node))}`}
      actions={<RemoveNode node={node} />}
    >
      Runs continue on {nameList(online)}.{' '}
      {node.stopped
        ? 'It was shut down, and rejoins when Skein starts there.'
        : 'Check its power and network, and that Skein is running.'}{' '}
      Remove it only if it will never return.
    </Banner>
  );
}

/** Unreachable nodes may be running the same runs. Only an operator can confirm that they are off. */
function UnreachableBanner({ apart }: { apart: NonNullable<StatusJson['apart']> }) {
  const names = nameList(apart.nodes.map(({ name }) => name));
  if (apart.yields)
    return (
      <Banner
        state="warning"
        title="Earlier runs are on hold"
        actions={
          <Button
            class="small danger"
            role="admin"
            confirm={{
              title: `Continue without ${names}?`,
              text: 'Do this only if the unreachable nodes will never return. If they are still working, modules will run twice.',
              action: 'Continue all runs',
            }}
            done="All runs continue here."
            onClick={() => write('cluster:recover')}
          >
            Confirm permanent loss…
          </Button>
        }
      >
        They may be continuing on {names}.
      </Banner>
    );
  return (
    <Banner
      state="warning"
      title={`Exclusive modules wait for ${names}`}
      actions={apart.nodes.map((node) => (
        <Button
          key={node.nodeId}
          class="small danger"
          role="admin"
          confirm={{
            title: `Is ${node.name} off?`,
            text: 'Exclusive modules will stop waiting for it. If it is still working, they may run twice at the same time.',
            action: 'It is off',
          }}
          done={`Exclusive modules no longer wait for ${node.name}.`}
          onClick={() => writeNode(node, 'vouch')}
        >
          Confirm that {node.name} is off…
        </Button>
      ))}
    >
      An unreachable node may still be running one.
    </Banner>
  );
}
