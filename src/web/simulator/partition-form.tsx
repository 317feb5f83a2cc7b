/** A form for partitioning the network, as an alternative to drawing a line. */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { Action } from '../../../sim/browser/story.ts';
import type { SessionView } from '../../../sim/browser/view.ts';

export function PartitionForm({
  view: { machines },
  act,
}: {
  view: SessionView;
  act: (action: Action) => void;
}) {
  const box = useRef<HTMLDetailsElement>(null);
  const side = useSignal<readonly number[]>([]);
  const others = [...machines.keys()].filter((at) => !side.value.includes(at));
  const part = (): void => {
    box.current!.open = false;
    act({ type: 'cut', groups: [side.value, others] });
    side.value = [];
  };
  return (
    <details class="parting" ref={box}>
      <summary class="button">Partition the network</summary>
      <fieldset>
        <legend>Draw a line between the nodes, or select the nodes on one side:</legend>
        {machines.map(({ name }, at) => (
          <label key={name}>
            <input
              type="checkbox"
              checked={side.value.includes(at)}
              onChange={({ currentTarget: { checked } }) =>
                (side.value = checked
                  ? [...side.value, at]
                  : side.value.filter((other) => other !== at))
              }
            />{' '}
            {name}
          </label>
        ))}
        <button
          type="button"
          class="button small"
          disabled={side.value.length === 0 || others.length === 0}
          onClick={part}
        >
          Create partition
        </button>
      </fieldset>
    </details>
  );
}
