/** The Nodes page: a table of all nodes, and the details of the one selected by `?machine=`. */
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { NodeJson } from '../../http/views/cluster.ts';
import { get } from '../api/api.ts';
import { isUnresponsive, nodes, runs, status } from '../api/cluster.ts';
import { useLoaded } from '../api/use-query.ts';
import { query, setQuery } from '../route.ts';
import { healthSentence } from '../shell/health-banner.tsx';
import { Button } from '../ui/button.tsx';
import { Banner, Page, PageHeader } from '../ui/layout.tsx';
import { AddNode } from './add-node.tsx';
import { consequencesOf, type Consequence } from './failure-cost.ts';
import { HttpWorkers } from './http-workers.tsx';
import { NodeBanner } from './node-banner.tsx';
import { FailureCard, NodeCard } from './node-details.tsx';
import { isOnline } from './node-status.ts';
import { NodeTable } from './node-table.tsx';
import { runTitle } from '../../core/text/run-title.ts';

const PREDICTION_MS = 3000;
/** A prediction scans every module, so a larger cluster gets one only for the selected node. */
const PREDICTED_NODES_MAX = 8;

export function NodesPage() {
  const known = nodes.value;
  const named = query('machine');
  const selected = known.find(({ name, nodeId, self }) =>
    named === '' ? self : name === named || nodeId === named,
  );
  const isLoaded = known.length > 0;
  const online = `${known.filter(isOnline).length} of ${known.length} online`;
  const asleep = known.filter((node) => node.asleep).length;
  return (
    <Page class="nodes-page">
      <PageHeader
        title="Nodes"
        note={
          isLoaded &&
          !isUnresponsive.value &&
          [online, asleep > 0 && `${asleep} asleep`, healthSentence()].filter(Boolean).join(' · ')
        }
      >
        <RunSelector />
        <Button class="primary" icon="plus" role="admin" onClick={() => setQuery({ add: 'yes' })}>
          Add node
        </Button>
      </PageHeader>
      <NodeBanner />
      {isLoaded && named !== '' && selected === undefined && (
        <Banner state="warning" title="This node is not in the cluster">
          There is no node <code>{named}</code>. It may have been removed.
        </Banner>
      )}
      {isLoaded ? <Nodes selected={selected} /> : <p class="muted">Loading…</p>}
      <HttpWorkers />
      {isLoaded && query('add') !== '' ? <AddNode onClose={() => setQuery({ add: '' })} /> : null}
    </Page>
  );
}

function Nodes({ selected }: { selected: NodeJson | undefined }) {
  const online = nodes.value.filter(isOnline);
  const predicted = online.filter(
    (node) => online.length <= PREDICTED_NODES_MAX || node === selected,
  );
  const ids = [selected, ...predicted].map((node) => node?.nodeId);
  const workChanges = useSignal(0);
  const { value, error } = useLoaded(() => predict(predicted), {
    everyMs: PREDICTION_MS,
    restFactor: 10,
    version: [status.value?.leaderId, workChanges.value, ...ids].join(' '),
  });
  const costs = error === '' ? value : undefined;
  const details = useRef<HTMLDivElement>(null);
  const named = query('machine');
  useEffect(() => {
    if (named !== '') details.current?.firstElementChild?.scrollIntoView({ block: 'nearest' });
  }, [named]);
  return (
    <>
      <NodeTable selected={selected} costs={costs} />
      {selected && (
        <div class={isOnline(selected) ? 'columns even' : ''} ref={details}>
          <NodeCard
            key={selected.nodeId}
            node={selected}
            onWorkChange={() => workChanges.value++}
          />
          {isOnline(selected) ? (
            <FailureCard node={selected} cost={costs?.get(selected.nodeId)} error={error} />
          ) : null}
        </div>
      )}
    </>
  );
}

/** Returns the consequences of each node's failure, by node ID. */
async function predict(predicted: readonly NodeJson[]): Promise<Map<string, Consequence[]>> {
  const losses = await Promise.all(
    predicted.map(({ nodeId }) => get('nodes/{node}/loss', { node: nodeId })),
  );
  const members = nodes.value.filter((node) => isOnline(node) && node.role !== 'worker');
  const { standbys = [], health } = status.value ?? {};
  const takeoverMs = standbys.some(({ alive }) => alive) ? health?.takeoverMs : undefined;
  return new Map(
    losses.map((loss) => {
      const others = members.filter(({ nodeId }) => nodeId !== loss.nodeId);
      return [
        loss.nodeId,
        consequencesOf(
          loss,
          others.map(({ name }) => name),
          members.length === 2 ? takeoverMs : undefined,
          nodes.value
            .filter(({ nodeId, state }) => nodeId !== loss.nodeId && state === 'alive')
            .map(({ name }) => name),
        ),
      ];
    }),
  );
}

/** Selects the run whose modules are highlighted on the nodes. */
function RunSelector() {
  const chosen = query('run');
  const live = (runs.value ?? []).filter(({ finishedAt }) => finishedAt === null);
  if (live.length === 0 && chosen === '') return null;
  return (
    <select
      class="button"
      aria-label="Highlight run"
      value={chosen}
      onChange={(event) => setQuery({ run: event.currentTarget.value }, true)}
    >
      <option value="">{chosen === '' ? 'Highlight run' : 'No highlight'}</option>
      {live.some(({ shortId }) => shortId === chosen) || chosen === '' ? null : (
        <option value={chosen}>{chosen} (finished)</option>
      )}
      {live.map(({ shortId, name, command }) => (
        <option key={shortId} value={shortId}>
          {runTitle({ name, command })} {shortId}
        </option>
      ))}
    </select>
  );
}
