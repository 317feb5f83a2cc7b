/** How another machine joins, until it is there. */
import { useSignal } from '@preact/signals';
import { useAnswer } from '../api/use-query.ts';
import { nodes } from '../api/cluster.ts';

export function AddMachine() {
  const join = useAnswer('join', []);
  const before = useSignal<ReadonlySet<string>>(
    new Set(nodes.peek().map(({ nodeId }) => nodeId)),
  ).value;
  const added = nodes.value.filter(({ nodeId }) => before.size > 0 && !before.has(nodeId));
  const [command = 'skein'] = join?.commands ?? [];
  return (
    <section class="part" aria-label="Add a machine">
      <ol class="numbered">
        <li>
          Type <code>skein key show</code> on a machine that is here. It prints the cluster key:
          whoever has it is a member, so no page shows it.
        </li>
        <li>
          Install Skein on the new machine, and type there, with that key:
          <pre>SKEIN_KEY=… {command}</pre>
        </li>
      </ol>
      <p role="status">
        {added.length === 0
          ? 'Waiting for it …'
          : `✓ ${added.map(({ name }) => name).join(' and ')} joined`}
      </p>
      {added.length === 0 ? (
        <p class="soft">
          If it does not come: it has another key, it is in a network from which this machine cannot
          be reached, or a firewall closes the port.
        </p>
      ) : null}
    </section>
  );
}
