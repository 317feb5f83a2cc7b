/** Instructions for adding a node, with a confirmation once it has joined. */
import { useMemo } from 'preact/hooks';
import { nodes } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { can } from '../api/viewer.ts';
import { Button } from '../ui/button.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { StatusIcon } from '../ui/icon.tsx';
import { nameList } from './node-status.ts';

export function AddNode({ onClose }: { onClose: () => void }) {
  const before = useMemo(() => new Set(nodes.peek().map(({ nodeId }) => nodeId)), []);
  const added = nodes.value.filter(({ nodeId }) => !before.has(nodeId)).map(({ name }) => name);
  return (
    <Dialog title="Add a node" class="add-node" onClose={onClose}>
      <p>
        <b>1. Create an invitation</b>
        <span class="sub">
          Run this on the host of an existing node. It prints a line with the cluster key. Anyone
          with the key can join, so the web UI never shows it.
        </span>
      </p>
      <pre class="command">skein invite</pre>
      <p>
        <b>2. Start the new node</b>
        <span class="sub">
          Install Skein on the new host, and run the printed line there. If no node is running on it
          yet, start one:
        </span>
      </p>
      <pre class="command">skein</pre>
      {can('admin') ? <JoinCommand /> : null}
      <div class="row roomy">
        <StatusIcon state={added.length === 0 ? 'running' : 'succeeded'} label="" />
        <p role="status" class="grow">
          {added.length === 0 ? (
            <>
              Waiting for the node to join…
              <span class="sub">
                If it does not, run <code>skein doctor</code> on its host.
              </span>
            </>
          ) : (
            <b>{nameList(added)} joined</b>
          )}
        </p>
        <Button onClick={onClose}>Close</Button>
      </div>
    </Dialog>
  );
}

function JoinCommand() {
  const [command] = useQuery('join', {}).value?.commands ?? [];
  return command === undefined ? null : (
    <>
      <p class="sub">If you already have the key, this replaces both steps:</p>
      <pre class="command">SKEIN_KEY=… {command}</pre>
    </>
  );
}
