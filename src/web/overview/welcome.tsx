/** The first-run screen, which replaces the overview until there is a run or a schedule. */
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { groupedCount } from '../../core/text/count.ts';
import { nodes } from '../api/cluster.ts';
import { Submitter } from '../api/submit.ts';
import { example } from '../new-run/example.ts';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { copyText } from '../ui/copy.ts';
import { toast } from '../ui/toasts.tsx';
import { fanOut, matrix, sweep } from './examples.ts';

/** The position and scale of each goose in the picture. */
const flock = [
  [62, 22, 1.7],
  [104, 40, 2.2],
  [150, 58, 2.7],
  [140, 110, 2.7],
  [92, 126, 2.2],
  [48, 140, 1.7],
  [206, 86, 4],
];

/** A shared submitter ensures that repeated clicks start only one run. */
const submitter = new Submitter();

export function Welcome() {
  const online = nodes.value.filter(({ state }) => state === 'alive');
  const self = nodes.value.find((node) => node.self);
  const slots = online.reduce((sum, { capabilities }) => sum + capabilities.slots, 0);
  const gpus = online.flatMap(({ capabilities }) => capabilities.gpuDevices ?? []).length;
  // Tool names that contain a colon are internal to Skein.
  const tools = Object.entries(self?.capabilities.tools ?? {}).filter(
    ([name]) => !name.includes(':'),
  );
  return (
    <div class="welcome">
      <header class="hero">
        <svg class="flock" viewBox="0 0 320 150" aria-hidden="true">
          <circle cx="196" cy="75" r="62" />
          {flock.map(([x, y, scale]) => (
            <use key={x} href="#goose" transform={`translate(${x} ${y}) scale(${scale})`} />
          ))}
        </svg>
        <h1>Run your first pipeline</h1>
        <p>
          {online.length > 0 &&
            `Skein is ready on ${online.length === 1 ? online[0]!.name : groupedCount(online.length, 'node')}, with ${groupedCount(slots, 'slot')}${gpus > 0 ? ` and ${groupedCount(gpus, 'GPU')}` : ''}.`}
          <br />
          Open a pipeline file or start from an example.
        </p>
        <div class="row">
          <Button
            class="primary"
            icon="runs"
            role="runner"
            onClick={() => submitter.submit({ pipeline: example })}
          >
            Run an example
          </Button>
          <Button icon="upload" role="runner" to="/new">
            Open a pipeline file
          </Button>
        </div>
      </header>
      <div class="templates">
        <Example
          title="Split and collect"
          text="Run a command for every item of a list, and collect the results in one file."
          pipeline={fanOut}
        >
          {[0, 28, 56].map((y) => (
            <g key={y}>
              <path
                d={`M40 36C62 36 58 ${y + 8} 80 ${y + 8}M120 ${y + 8}C142 ${y + 8} 138 36 160 36`}
              />
              <rect class={y === 56 ? 'run' : 'ok'} x="80" y={y} width="40" height="16" rx="4" />
            </g>
          ))}
          <rect class="ok" y="28" width="40" height="16" rx="4" />
          <rect x="160" y="28" width="40" height="16" rx="4" />
        </Example>
        <Example
          title="Test a matrix"
          text="Run every combination of versions, and see the outcomes as a grid."
          pipeline={matrix}
        >
          <path d="M40 36h22" />
          <rect class="ok" y="28" width="40" height="16" rx="4" />
          <rect x="62" width="138" height="72" rx="4" />
          {Array.from({ length: 9 }, (_, at) => (
            <rect
              key={at}
              class={at > 6 ? 'run' : 'ok'}
              x={68 + (at % 3) * 43.5}
              y={6 + Math.floor(at / 3) * 22}
              width="39"
              height="16"
              rx="4"
            />
          ))}
        </Example>
        <Example
          title="Sweep parameters"
          text="Try many values in parallel and compare the results in a table."
          pipeline={sweep}
        >
          <path d="M10 0v70h184M30 14 66 38 102 54 138 44 174 20" />
          <circle cx="30" cy="14" r="3.5" />
          <circle cx="66" cy="38" r="3.5" />
          <rect class="ok" x="96" y="48" width="12" height="12" rx="4" />
          <circle cx="138" cy="44" r="3.5" />
          <circle cx="174" cy="20" r="3.5" />
        </Example>
      </div>
      <div class="columns even">
        <CommandCard title="Prefer the terminal?" command="skein run pipeline.yaml">
          Runs that you start there show up here as they happen.
        </CommandCard>
        <CommandCard
          title={nodes.value.length > 1 ? 'Add another node' : 'Add a second node'}
          command="skein invite"
        >
          This prints the line to run on the new host.{' '}
          <Link to="/machines?add=yes" class="link">
            Show the steps
          </Link>
        </CommandCard>
      </div>
      {tools.length > 0 && (
        <p class="row wrap found muted small">
          Found on this node{' '}
          {tools.map(([name, version]) => (
            <span key={name} class="tag">
              {name} {version}
            </span>
          ))}
        </p>
      )}
    </div>
  );
}

/** A card that runs an example. `children` are the shapes of its sketch. */
function Example({
  title,
  text,
  pipeline,
  children,
}: {
  title: string;
  text: string;
  pipeline: string;
  children: ComponentChildren;
}) {
  return (
    <section class="card" aria-label={title}>
      <div class="canvas">
        <svg class="sketch" width="201" height="73" aria-hidden="true">
          <g transform="translate(.5 .5)">{children}</g>
        </svg>
      </div>
      <div class="card-body">
        <h2>{title}</h2>
        <p>{text}</p>
        <Button
          class="small"
          icon="play"
          role="runner"
          onClick={() => submitter.submit({ pipeline })}
        >
          Run this example
        </Button>
      </div>
    </section>
  );
}

function CommandCard({
  title,
  command,
  children,
}: {
  title: string;
  command: string;
  children: ComponentChildren;
}) {
  const text = useRef<HTMLSpanElement>(null);
  const copy = (): void =>
    copyText(text.current!)
      ? toast('Copied the command')
      : toast('Press Ctrl+C to copy the command', 'warning');
  return (
    <section class="card">
      <div class="card-body stack tight">
        <div>
          <h2>{title}</h2>
          <p class="soft">{children}</p>
        </div>
        <p class="command">
          <span class="grow" ref={text}>
            {command}
          </span>
          <Button class="square small quiet" icon="copy" label={`Copy ${command}`} onClick={copy} />
        </p>
      </div>
    </section>
  );
}
