/** The live status of a node, and the buttons that change it. */
import type { NodeJson } from '../../http/views/cluster.ts';
import { isUnresponsive, now } from '../api/cluster.ts';
import { write } from '../api/writes.tsx';
import { lastSeen } from '../shell/health-store.ts';
import { Button } from '../ui/button.tsx';
import { isOnline, statusOf } from './node-status.ts';

export function currentStatus(node: NodeJson): ReturnType<typeof statusOf> {
  // A page that cannot reach its own node knows nothing about the others.
  if (isUnresponsive.value) return { state: 'pending', text: 'Status unknown' };
  return statusOf(node, lastSeen(node), now.peek());
}

function writeNode(
  { nodeId }: NodeJson,
  verb: 'drain' | 'undrain' | 'remove' | 'wake',
): Promise<unknown> {
  return write(`nodes/{node}:${verb}`, { node: nodeId });
}

export function NodeButtons({ node }: { node: NodeJson }) {
  const { name, state } = node;
  if (isOnline(node)) {
    const isDraining = state === 'draining';
    return (
      <Button
        class="small"
        role="admin"
        title={isDraining ? 'Accept modules again' : 'Finish running modules and accept no more'}
        done={
          isDraining
            ? `${name} accepts modules again.`
            : `${name} accepts no new modules until you undrain or restart it.`
        }
        onClick={() => writeNode(node, isDraining ? 'undrain' : 'drain')}
      >
        {isDraining ? 'Undrain' : 'Drain'}
      </Button>
    );
  }
  return (
    <>
      <Button
        class="small"
        role="admin"
        title="Send a Wake-on-LAN packet"
        done={`Sent a wake-up packet to ${name}.`}
        onClick={() => writeNode(node, 'wake')}
      >
        Wake
      </Button>
      <RemoveNode node={node} />
    </>
  );
}

export function RemoveNode({ node }: { node: NodeJson }) {
  return (
    <Button
      class="small danger"
      role="admin"
      confirm={{
        title: `Remove ${node.name}?`,
        text: 'The cluster stops listing this node and reporting it as offline. If it returns, it is listed again.',
        action: 'Remove',
      }}
      done={`Removed ${node.name}.`}
      onClick={() => writeNode(node, 'remove')}
    >
      Remove node…
    </Button>
  );
}
