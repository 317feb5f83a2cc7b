/** Lists the runs of the simulated cluster with their progress, and has buttons to submit more. */
import type { Action } from '../../../sim/browser/story.ts';
import type { RunView, SessionView } from '../../../sim/browser/view.ts';
import { shortDuration } from '../../core/text/duration.ts';
import { Bar, Badge } from '../ui/components.tsx';
import { noCounts, type State } from '../run/run-model.ts';
import { exampleWorkloads } from './example-workloads.ts';

const RUNS_SHOWN = 4;

const states: Readonly<Record<string, State | undefined>> = {
  w: 'waiting',
  r: 'ready',
  c: 'running',
  s: 'done',
  f: 'failed',
  '-': 'skipped',
};

export function SimulatedRuns({
  view: { runs, nowMs },
  own,
  act,
}: {
  view: SessionView;
  /** The names of custom workloads, in addition to the built-in examples. */
  own: readonly string[];
  act: (action: Action) => void;
}) {
  return (
    <section class="card" aria-labelledby="work">
      <header class="card-head">
        <h2 id="work">Runs</h2>
      </header>
      <div class="card-body row wrap">
        {[...own.map((work) => ({ work, text: work })), ...exampleWorkloads].map(
          ({ work, text }) => (
            <button
              key={work}
              type="button"
              class="button small"
              onClick={() => act({ type: 'submit', work })}
            >
              {text}
            </button>
          ),
        )}
      </div>
      <ul class="list efforts" aria-label="Runs">
        {runs
          .slice(-RUNS_SHOWN)
          .toReversed()
          .map((run) => (
            <li key={run.name}>
              <strong>{run.name.replace(/#[^#]*$/, '')}</strong> <Badge state={stateOf(run)} />{' '}
              <span class="muted small push">
                {run.endedMs === -1
                  ? `for ${shortDuration(Math.floor((nowMs - run.submittedMs) / 1000) * 1000)}`
                  : `in ${shortDuration(run.endedMs - run.submittedMs)}`}
              </span>
              <Bar counts={countsOf(run)} />
            </li>
          ))}
      </ul>
    </section>
  );
}

function stateOf({ phase }: RunView): Parameters<typeof Badge>[0]['state'] {
  if (phase === 'queued') return 'waiting';
  return phase === 'succeeded' ? 'done' : phase;
}

function countsOf({ modules }: RunView): Record<State, number> {
  const counts = noCounts();
  for (const letter of modules) {
    const state = states[letter];
    if (state !== undefined) counts[state] += 1;
  }
  return counts;
}
