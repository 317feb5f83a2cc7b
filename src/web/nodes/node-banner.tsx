/** The banner of the Nodes page, with the actions that only an operator can take. */
import { roughDuration } from '../../core/text/duration.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { nodes, now, status } from '../api/cluster.ts';
import { write } from '../api/writes.tsx';
import { ConfirmOff, HealthBanner, HealthText } from '../shell/health-banner.tsx';
import { health, lastSeen } from '../shell/health-store.ts';
import { unconfirmed } from '../shell/health.ts';
import { Button } from '../ui/button.tsx';
import { Banner } from '../ui/layout.tsx';
import { RemoveNode } from './node-state.tsx';
import { isOnline, nameList } from './node-status.ts';

export function NodeBanner() {
  const known = status.value;
  if (known === undefined || health.value.isStale) return null;
  const { code, offline, leftOut, rejecting } = known.health;
  if (code === 'cut-off' && rejecting === undefined) {
    const names = known.apart?.nodes.map(({ name }) => name) ?? [];
    return <HealthBanner actions={<ConfirmLoss names={nameList(names)} />} />;
  }
  const absent = unconfirmed(known, nodes.value);
  if (absent.length > 0)
    return (
      <HealthBanner
        actions={absent.map((one) => (
          <ConfirmOff key={one.nodeId} {...one} />
        ))}
      />
    );
  const only =
    code === 'node-offline' && offline.length === 1 && leftOut === undefined
      ? nodes.value.find((node) => node.nodeId === offline[0]!.nodeId && !isOnline(node))
      : undefined;
  return only ? <OfflineBanner key={only.nodeId} node={only} /> : <HealthBanner />;
}

function OfflineBanner({ node }: { node: NodeJson }) {
  return (
    <Banner
      state="offline"
      title={`${node.name} has been offline for ${roughDuration(now.value - lastSeen(node))}`}
      actions={<RemoveNode node={node} />}
    >
      <HealthText />
    </Banner>
  );
}

/** Unreachable nodes may be running the same runs. Only an operator can know that they are lost. */
function ConfirmLoss({ names }: { names: string }) {
  return (
    <Button
      class="small danger"
      role="admin"
      confirm={{
        title: `Continue without ${names}?`,
        text: 'Do this only if the unreachable nodes will never return. If they are still working, modules will run twice.',
        action: 'Continue all runs',
      }}
      done="All runs continue here."
      onClick={() => write('cluster:recover', {})}
    >
      Confirm permanent loss…
    </Button>
  );
}
