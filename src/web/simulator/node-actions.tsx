/** The menu of actions for a simulated node, each with a description. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Action } from '../../../sim/browser/story.ts';
import type { SessionView } from '../../../sim/browser/view.ts';
import { appearanceOf } from './node-appearance.ts';

interface MenuItem {
  readonly text: string;
  readonly means: string;
  readonly action: Action;
}

export function NodeActions({
  view,
  machine,
  act,
}: {
  view: SessionView;
  /** The index of the node. */
  machine: number;
  act: (action: Action) => void;
}) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => box.current!.querySelector('button')!.focus(), [machine]);
  const known = view.machines[machine]!;
  const tasks = known.executions.map(({ module }) => module);
  return (
    <div class="hands" role="group" aria-label={`Actions for ${known.name}`} ref={box}>
      <p>
        <strong>{known.name}</strong>: {appearanceOf(known).word}
        {tasks.length === 0 ? '' : `, running ${tasks.join(', ')}`}.
      </p>
      {menuItemsFor(view, machine).map(({ text, means, action }) => (
        <button key={text} type="button" class="button quiet" onClick={() => act(action)}>
          <strong>{text}</strong> <span class="soft">{means}</span>
        </button>
      ))}
    </div>
  );
}

function menuItemsFor({ machines, cuts }: SessionView, at: number): MenuItem[] {
  const nodes = [at];
  const { state } = machines[at]!;
  const isCut = cuts.some((path) => path.includes(at));
  const start = {
    text: 'Start',
    means: 'The node rejoins the cluster using the state on its disk.',
    action: { type: 'start', nodes },
  } as const;
  const mend = {
    text: 'Reconnect',
    means: 'All network links to the node are restored.',
    action: { type: 'heal', groups: [nodes] },
  } as const;
  if (state === 'down') return isCut ? [start, mend] : [start];
  const goOn = {
    text: 'Resume',
    means: 'The process continues, unaware of how long it was stopped.',
    action: { type: 'resume', nodes },
  } as const;
  return [
    ...(state === 'up' ? [] : [goOn]),
    ...(isCut ? [mend] : []),
    {
      text: 'Kill',
      means: 'The process and its modules exit immediately.',
      action: { type: 'kill', nodes },
    },
    {
      text: 'Cut power',
      means: 'Peers get no notice, and data not yet on disk is lost.',
      action: { type: 'power', nodes },
    },
    ...(state === 'up'
      ? ([
          {
            text: 'Freeze',
            means: 'The process is suspended without noticing.',
            action: { type: 'pause', nodes },
          },
        ] as const)
      : []),
    ...(isCut
      ? []
      : ([
          {
            text: 'Disconnect',
            means: 'The node keeps running but cannot send or receive.',
            action: { type: 'cut', groups: [nodes] },
          },
        ] as const)),
  ];
}
