/** The table of all nodes that have joined, including those that are offline. */
import { buildText } from '../../core/lib/build-text.ts';
import { groupedCount } from '../../core/text/count.ts';
import { linkTexts } from '../../core/text/link.ts';
import { shortSize } from '../../core/text/size.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { nodes, status } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { query, setQuery } from '../route.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { Card } from '../ui/layout.tsx';
import type { Consequence } from './failure-cost.ts';
import { currentStatus } from './node-state.tsx';
import { gpuText, hostOf, isOnline, systemName } from './node-status.ts';
import { Meter, Slots } from './slots.tsx';

const POLL_MS_MIN = 2000;
/** The polling interval grows by this much per node, which caps requests at ten per second. */
const POLL_MS_PER_NODE = 100;

export function NodeTable({
  selected,
  costs,
}: {
  selected: NodeJson | undefined;
  costs: ReadonlyMap<string, readonly Consequence[]> | undefined;
}) {
  const hasGpus = nodes.value.some(({ capabilities }) => capabilities.gpuDevices?.length);
  const hasLinks = nodes.value.some((node) => linkTexts(node).length > 0);
  return (
    <Card>
      <div class="scroll">
        <table class="table tall node-table" aria-label="Nodes">
          <thead>
            <tr>
              <th>Node</th>
              <th class="optional">Address</th>
              <th class="optional">OS</th>
              <th class="wide-only">Version</th>
              <th>Slots</th>
              {hasGpus ? <th class="optional">GPUs</th> : null}
              <th class="optional">Disk</th>
              {hasLinks ? <th class="wide-only">Network</th> : null}
              <th class="desktop-only">If this node failed now</th>
            </tr>
          </thead>
          <tbody>
            {nodes.value.map((node) => (
              <Row
                key={node.nodeId}
                node={node}
                isSelected={node === selected}
                hasGpus={hasGpus}
                hasLinks={hasLinks}
                cost={costs?.get(node.nodeId)}
              />
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}

interface RowProps {
  readonly node: NodeJson;
  readonly isSelected: boolean;
  readonly hasGpus: boolean;
  readonly hasLinks: boolean;
  readonly cost: readonly Consequence[] | undefined;
}

function Row({ node, isSelected, hasGpus, hasLinks, cost }: RowProps) {
  const { nodeId, name, capabilities } = node;
  const { state, text } = currentStatus(node);
  const isLeader = isOnline(node) && nodeId === status.value?.leaderId;
  const select = (): void => {
    const isUnique = nodes.value.every((other) => other === node || other.name !== name);
    setQuery({ machine: isUnique ? name : nodeId });
  };
  return (
    <tr class={isSelected ? 'selected' : ''} onClick={select}>
      <td>
        <span class="row roomy">
          <StatusIcon state={state} label="" />
          <span class="grow">
            <button type="button" class="node-name clip" title={name} aria-pressed={isSelected}>
              {name}
            </button>
            <span class={state === 'online' ? 'sub' : `sub toned ${statuses[state][1]}`}>
              {[text, isLeader && 'Leader', node.self && 'This node'].filter(Boolean).join(' · ')}
            </span>
          </span>
        </span>
      </td>
      <td class="optional">
        <code>{hostOf(node.addresses)}</code>
        {node.transport === 'relay' ? <span class="sub">Through a relay</span> : null}
      </td>
      <td class="optional">
        {systemName(capabilities.os)}
        <span class="sub">{capabilities.arch}</span>
      </td>
      <td class="wide-only" title={buildText(node)}>
        {node.version}
        {node.level === undefined ? null : <span class="sub">level {node.level}</span>}
      </td>
      <td>
        <SlotsCell node={node} />
      </td>
      {hasGpus ? (
        <td class="optional">
          <GpuCell node={node} />
        </td>
      ) : null}
      <td class="optional">
        <DiskCell node={node} />
      </td>
      {hasLinks ? (
        <td class="wide-only">
          <NetworkCell node={node} />
        </td>
      ) : null}
      <td class="desktop-only">
        {isOnline(node) ? (
          <CostCell cost={cost} />
        ) : (
          <span class="muted">{node.asleep ? 'Nothing is running' : 'Already offline'}</span>
        )}
      </td>
    </tr>
  );
}

function SlotsCell({ node }: { node: NodeJson }) {
  const { slots } = node.capabilities;
  if (slots === 0) return <span class="muted">None</span>;
  if (!isOnline(node)) return <span class="muted">{slots} unavailable</span>;
  return (
    <>
      <Slots used={node.slotsUsed} total={slots} />
      {query('run') === '' ? null : <SelectedRunCount nodeId={node.nodeId} />}
    </>
  );
}

function SelectedRunCount({ nodeId }: { nodeId: string }) {
  const everyMs = Math.max(POLL_MS_MIN, POLL_MS_PER_NODE * nodes.value.length);
  const modules =
    useQuery('nodes/{node}/modules', { node: nodeId }, { everyMs }).value?.modules ?? [];
  const count = modules.filter(({ shortId }) => shortId === query('run')).length;
  return count === 0 ? null : (
    <span class="sub toned run">{groupedCount(count, 'module')} of the selected run</span>
  );
}

function GpuCell({ node }: { node: NodeJson }) {
  const { gpuDevices = [] } = node.capabilities;
  if (gpuDevices.length === 0) return <span class="muted">None</span>;
  return (
    <>
      {gpuText(gpuDevices)}
      <span class="sub">
        {isOnline(node) ? `${node.gpusUsed?.length ?? 0} in use` : 'Unavailable'}
      </span>
    </>
  );
}

function DiskCell({ node }: { node: NodeJson }) {
  const { diskFree, diskTotal = 0 } = node;
  if (diskFree === undefined || diskTotal === 0) return null;
  return (
    <>
      {shortSize(diskFree)} free
      <span class="sub">
        {isOnline(node) ? <Meter share={1 - diskFree / diskTotal} tone="plain" /> : 'Last known'}
      </span>
    </>
  );
}

function NetworkCell({ node }: { node: NodeJson }) {
  const [first, second] = linkTexts(node);
  if (first === undefined) return <span class="muted">Not measured</span>;
  return (
    <>
      {first}
      <span class="sub">{second}</span>
    </>
  );
}

function CostCell({ cost = [] }: Pick<RowProps, 'cost'>) {
  const [worst, next] = cost;
  if (worst === undefined || next === undefined) return null;
  return (
    <span class="row">
      <StatusIcon state={worst.state} label="" />
      <span>
        {worst.brief}
        <span class="sub">{next.brief}</span>
      </span>
    </span>
  );
}
