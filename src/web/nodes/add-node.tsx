/** Instructions for adding a node, with a confirmation once it has joined. */
import { useSignal } from '@preact/signals';
import { useQuery } from '../api/use-query.ts';
import { nodes } from '../api/cluster.ts';

export function AddNode() {
  const join = useQuery('join', []);
  const before = useSignal<ReadonlySet<string>>(
    new Set(nodes.peek().map(({ nodeId }) => nodeId)),
  ).value;
  const added = nodes.value.filter(({ nodeId }) => before.size > 0 && !before.has(nodeId));
  const [command = 'skein'] = join?.commands ?? [];
  return (
    <section class="part" aria-label="Add a node">
      <ol class="numbered">
        <li>
          Run <code>skein invite</code> on the host of an existing node. It prints a line with the
          cluster key. Anyone with the key can join the cluster, so the web UI never shows it.
        </li>
        <li>
          Install Skein on the new host, run that line there, and start a node with{' '}
          <code>skein</code>. If you already have the key, you can run this instead:
          <pre>SKEIN_KEY=… {command}</pre>
        </li>
      </ol>
      <p role="status">
        {added.length === 0
          ? 'Waiting for the node to join…'
          : `✓ ${added.map(({ name }) => name).join(' and ')} joined`}
      </p>
      {added.length === 0 ? (
        <p class="soft">
          If the node does not join, run <code>skein doctor</code> on its host.
        </p>
      ) : null}
    </section>
  );
}
