/** The Nodes page: each node's running modules and conditions, and the impact if it fails. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { NodeLossJson } from '../../io/http/views/cluster.ts';
import { AddNode } from './add-node.tsx';
import { get } from '../api/api.ts';
import { nodes, runs, status } from '../api/cluster.ts';
import { isOnline, NodeHeading, type ClusterNode } from './node-heading.tsx';
import { NodeUsage } from './node-usage.tsx';
import { NodeModules } from './node-modules.tsx';
import { Link } from '../ui/components.tsx';
import { query, setQuery } from '../route.ts';
import { duration } from '../ui/format.ts';
import { write } from '../api/writes.tsx';

/**
 * Each node is polled every `LOOK_MS`. In a large cluster the interval is `LOOK_MS_EACH` times the
 * node count, which caps the total at ten requests per second.
 */
const LOOK_MS = 2000;
const LOOK_MS_EACH = 100;

export function NodesPage() {
  const isAdding = query('add') !== '';
  const known = nodes.value;
  const named = query('machine');
  useEffect(
    () => document.getElementById(`machine-${named}`)?.scrollIntoView({ block: 'center' }),
    [named],
  );
  return (
    <main>
      <div class="row">
        <h1>Nodes</h1>
        <button
          type="button"
          aria-expanded={isAdding}
          onClick={() => setQuery({ add: isAdding ? '' : 'yes' })}
        >
          Add a node
        </button>
        <ChooseRun />
      </div>
      <Safety />
      <UnreachableNodes />
      {isAdding ? <AddNode /> : null}
      <ul class="machines large">
        {known.map((node) => (
          <li
            key={node.nodeId}
            id={`machine-${node.name}`}
            class={`${isOnline(node) ? '' : 'gone'} ${node.name === named ? 'chosen' : ''}`}
          >
            <NodeHeading node={node} />
            {isOnline(node) ? (
              <Details node={node} everyMs={Math.max(LOOK_MS, LOOK_MS_EACH * known.length)} />
            ) : (
              <RemoveNode node={node} />
            )}
          </li>
        ))}
      </ul>
    </main>
  );
}

/** Shows how many nodes can fail, and how to improve fault tolerance. */
function Safety() {
  const { advice = '', safer = '' } = status.value ?? {};
  return (
    <p class="soft">
      {[advice, safer]
        .filter((text) => text !== '')
        .map((text) => `${text[0]!.toUpperCase()}${text.slice(1)}.`)
        .join(' ')}
    </p>
  );
}

/**
 * Warns about unreachable nodes that may be executing the same runs as this side of the partition.
 * Only an operator can confirm that they are off.
 */
function UnreachableNodes() {
  const fault = useSignal('');
  const { apart } = status.value ?? {};
  if (apart === undefined) return null;
  const say = async (path: string): Promise<void> => {
    try {
      await write(path);
      fault.value = '';
    } catch (error) {
      fault.value = error instanceof Error ? error.message : String(error);
    }
  };
  const names = apart.nodes.map(({ name }) => name).join(', ');
  return (
    <section class="warning" aria-label="Unreachable nodes">
      <p>
        {apart.yields
          ? `Unreachable: ${names}. Runs are on hold here because they may be continuing on the other side of the partition.`
          : `Unreachable: ${names}. An unreachable node may still be running an exclusive module.`}
      </p>
      <div class="row">
        {apart.yields ? (
          <button type="button" onClick={() => void say('cluster:recover')}>
            Confirm permanent loss and continue all runs
          </button>
        ) : (
          apart.nodes.map(({ nodeId, name }) => (
            <button
              key={nodeId}
              type="button"
              onClick={() => void say(`nodes/${encodeURIComponent(nodeId)}:vouch`)}
            >
              Confirm that {name} is off
            </button>
          ))
        )}
      </div>
      {fault.value === '' ? null : (
        <p role="alert" class="reason">
          {fault.value}
        </p>
      )}
    </section>
  );
}

/** A button that forgets an offline node. */
function RemoveNode({ node: { nodeId, name } }: { node: ClusterNode }) {
  const fault = useSignal('');
  const remove = async (): Promise<void> => {
    try {
      await write(`nodes/${nodeId}:remove`);
      fault.value = '';
    } catch (error) {
      fault.value = error instanceof Error ? error.message : String(error);
    }
  };
  return (
    <div class="details">
      <div class="row">
        <button type="button" aria-label={`Remove ${name}`} onClick={() => void remove()}>
          Remove
        </button>
      </div>
      {fault.value === '' ? null : (
        <p role="alert" class="reason">
          {fault.value}
        </p>
      )}
    </div>
  );
}

/** A selector for the run whose modules are highlighted on the nodes. */
function ChooseRun() {
  const chosen = query('run');
  const live = (runs.value ?? []).filter(({ finishedAt }) => finishedAt === null);
  if (live.length === 0 && chosen === '') return null;
  return (
    <label>
      Highlight run{' '}
      <select
        value={chosen}
        onChange={(event) => setQuery({ run: event.currentTarget.value }, true)}
      >
        <option value="">None</option>
        {live.some(({ shortId }) => shortId === chosen) || chosen === '' ? null : (
          <option value={chosen}>{chosen} (finished)</option>
        )}
        {live.map(({ shortId, name }) => (
          <option key={shortId} value={shortId}>
            {name} {shortId}
          </option>
        ))}
      </select>
    </label>
  );
}

function Details({ node, everyMs }: { node: ClusterNode; everyMs: number }) {
  const { nodeId, name, state, troubles = [] } = node;
  const fault = useSignal('');
  const drain = async (): Promise<void> => {
    try {
      await write(`nodes/${nodeId}:${state === 'draining' ? 'undrain' : 'drain'}`);
      fault.value = '';
    } catch (error) {
      fault.value = error instanceof Error ? error.message : String(error);
    }
  };
  return (
    <div class="details">
      <NodeUsage node={node} everyMs={everyMs} />
      {troubles.map(({ code, text, forMs }) => (
        <p key={code} class="warning">
          ! {text} <span class="soft">for {duration(forMs)}</span>
        </p>
      ))}
      <NodeModules node={node} everyMs={everyMs} chosen={query('run')} />
      <div class="row">
        <button type="button" onClick={() => void drain()}>
          {state === 'draining' ? 'Undrain' : 'Drain'}
        </button>
      </div>
      {fault.value === '' ? null : (
        <p role="alert" class="reason">
          {fault.value}
        </p>
      )}
      <Loss nodeId={nodeId} name={name} />
    </div>
  );
}

/**
 * Shows the impact of losing a node. The data is fetched only when the user expands the section,
 * because computing it scans every module.
 */
function Loss({ nodeId, name }: { nodeId: string; name: string }) {
  const loss = useSignal<NodeLossJson | string | undefined>(undefined);
  const look = async (isOpen: boolean): Promise<void> => {
    loss.value = undefined;
    if (!isOpen) return;
    loss.value = await get('loss', nodeId).catch((error: unknown) =>
      error instanceof Error ? error.message : String(error),
    );
  };
  const found = loss.value;
  return (
    <details onToggle={(event) => void look(event.currentTarget.open)}>
      <summary>What if {name} fails?</summary>
      {found === undefined ? <p class="soft">Loading…</p> : null}
      {typeof found === 'string' ? <p class="reason">{found}</p> : null}
      {typeof found === 'object' ? (
        <ul class="loss">
          {found.summary.map((line) => (
            <li key={line}>{line}</li>
          ))}
        </ul>
      ) : null}
      <Link to={`/simulator?kill=${nodeId}`}>Simulate this failure</Link>
    </details>
  );
}
