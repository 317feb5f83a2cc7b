/** The List tab of a run, which shows one row per module. */
import { useMemo } from 'preact/hooks';
import { nodeNow } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { VirtualList } from '../ui/virtual-list.tsx';
import { ordered } from './orders.ts';
import { Badge } from '../ui/components.tsx';
import { query, setQuery } from '../route.ts';
import { stateOf, type RunModel } from './run-model.ts';
import { duration } from '../ui/format.ts';

const columns = ['module', 'state', 'node', 'duration'];

export function ModuleList({
  model,
  positions: fitting,
  chosen,
}: {
  model: RunModel;
  positions: readonly number[];
  chosen: string;
}) {
  const order = query('order');
  const positions = useMemo(() => ordered(model, fitting, order, nodeNow()), [fitting, order]);
  const choose = (position: number): void => setQuery({ module: model.names[position]! }, true);
  return (
    <VirtualList label="Modules" columns={columns} count={positions.length}>
      {(index) => (
        <Row
          key={positions[index]}
          model={model}
          position={positions[index]!}
          index={index}
          isChosen={model.names[positions[index]!] === chosen}
          choose={choose}
        />
      )}
    </VirtualList>
  );
}

function Row({
  model,
  position,
  index,
  isChosen,
  choose,
}: {
  model: RunModel;
  position: number;
  index: number;
  isChosen: boolean;
  choose: (position: number) => void;
}) {
  const state = stateOf(model.phases[position]!);
  const attempt = model.attempts[position]!;
  return (
    <tr class={isChosen ? 'chosen' : ''} aria-rowindex={index + 2} onClick={() => choose(position)}>
      <td>
        <button type="button" aria-pressed={isChosen}>
          {model.titles[position]}
        </button>
      </td>
      <td>
        <Badge state={state} />
        {attempt > 1 ? <span class="soft"> attempt {attempt}</span> : null}
      </td>
      <td>{model.nodeOf(position)}</td>
      <td class="number">{timeOf(model, position)}</td>
    </tr>
  );
}

/** Returns how long the module ran or has been running, as text. */
export function timeOf(model: RunModel, position: number): string {
  const state = stateOf(model.phases[position]!);
  if (state === 'running')
    return duration(Math.max(now.value, nodeNow()) - model.startedAt[position]!);
  return state === 'done' || state === 'failed' ? duration(model.durations[position]!) : '';
}
