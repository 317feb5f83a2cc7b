/** The Overview page: problems that need attention, runs and nodes. */
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { now, runs } from '../api/cluster.ts';
import { lazy } from '../ui/lazy.tsx';
import { Badge, Bar, countsOf, TimeLeft, Link, Reason, stateOfRun } from '../ui/components.tsx';
import { Welcome } from './welcome.tsx';
import { amount, lengthOf } from '../ui/format.ts';

/** Number of finished runs shown. More would push the nodes off the screen. */
const ENDED_SHOWN = 5;
/**
 * The estimated time left is shown for at most this many runs, because each estimate costs a
 * request to the leader.
 */
const TIMED_MAX = 3;

const Parts = lazy(() => import('./overview-details.tsx'));

export function Overview() {
  const known = runs.value;
  if (known === undefined) return null;
  const live = known.filter(({ finishedAt }) => finishedAt === null);
  const ended = known.filter(({ finishedAt }) => finishedAt !== null);
  return (
    <main>
      <Parts>{({ Needs }) => <Needs />}</Parts>
      <section aria-labelledby="runs">
        <h1 id="runs">{live.length > 0 ? `${amount(live.length, 'run')} in progress` : 'Runs'}</h1>
        {known.length === 0 ? <Welcome /> : null}
        {live.length > 0 ? <List runs={live} /> : <List runs={ended.slice(0, ENDED_SHOWN)} />}
      </section>
      <section aria-labelledby="machines">
        <h2 id="machines">Nodes</h2>
        <Parts>{({ MachineLanes }) => <MachineLanes />}</Parts>
      </section>
      {live.length === 0 || ended.length === 0 ? null : (
        <section aria-labelledby="ended">
          <h2 id="ended">Recently finished</h2>
          <List runs={ended.slice(0, ENDED_SHOWN)} />
        </section>
      )}
      {ended.length > ENDED_SHOWN ? (
        <p>
          <Link to="/runs">All runs</Link>
        </p>
      ) : null}
    </main>
  );
}

function List({ runs: list }: { runs: readonly RunSummaryJson[] }) {
  const timed = list.filter(({ phase }) => phase === 'running').slice(0, TIMED_MAX);
  return (
    <ul class="runs">
      {list.map((run) => (
        <Run key={run.runId} run={run} isTimed={timed.includes(run)} />
      ))}
    </ul>
  );
}

function Run({ run, isTimed }: { run: RunSummaryJson; isTimed: boolean }) {
  const { shortId, name } = run;
  return (
    <li>
      <Link to={`/runs/${shortId}`} class="run">
        <strong>{name}</strong> <code>{shortId}</code>
      </Link>
      <Badge state={run.paused === null ? stateOfRun(run) : 'paused'} />
      <Bar counts={countsOf(run)} />
      <span class="soft">
        {amount(run.modules.total, 'module')} · {lengthOf(run, now.value)}
        {isTimed ? <TimeLeft run={run.runId} /> : null}
      </span>
      <Reason run={run} />
    </li>
  );
}
