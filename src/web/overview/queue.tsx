/**
 * The Queue page: the waiting modules of the whole cluster, and the holders of mutexes and limits.
 */
import { useSignal } from '@preact/signals';
import type { TargetedSubmitEvent } from 'preact';
import type { QueueExplanationJson, QueueJson } from '../../io/http/views/queue.ts';
import { useQuery } from '../api/use-query.ts';
import { now } from '../api/cluster.ts';
import { Link, InlineCodeText } from '../ui/components.tsx';
import { ago, amount, duration, grouped } from '../ui/format.ts';
import { write } from '../api/writes.tsx';

const LOOK_MS = 2000;
const RUNS_SHOWN = 5;

export function Queue() {
  // After a pause or resume, `turn` flips between 0 and 1. It is added to the polling interval, and
  // a changed interval makes `useQuery` refetch immediately.
  const turn = useSignal(0);
  const queue = useQuery('queue', [], LOOK_MS + turn.value);
  const waits = useQuery('waits', [], LOOK_MS + turn.value);
  const changed = (): void => {
    turn.value = 1 - turn.value;
  };
  if (queue === undefined) return <main aria-busy="true" />;
  return (
    <main>
      <h1>Queue</h1>
      <Pause queue={queue} changed={changed} />
      <Sums queue={queue} />
      {waits === undefined ? null : <Waits waits={waits} ready={queue.modules.ready} />}
      <Limits queue={queue} />
      <PausedRuns queue={queue} changed={changed} />
    </main>
  );
}

function Pause({ queue: { paused }, changed }: { queue: QueueJson; changed: () => void }) {
  const fault = useSignal('');
  const act = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const field = event.currentTarget.elements.namedItem('reason') as HTMLInputElement | null;
    const reason = field?.value.trim() ?? '';
    try {
      await (paused === null
        ? write('queue:pause', reason === '' ? {} : { reason })
        : write('queue:resume'));
      fault.value = '';
      changed();
    } catch (error) {
      fault.value = error instanceof Error ? error.message : String(error);
    }
  };
  return (
    <form class={`pause ${paused === null ? '' : 'paused'}`} onSubmit={act}>
      {paused === null ? (
        <>
          <input
            name="reason"
            aria-label="Reason for pausing"
            placeholder="Reason (visible to others)"
            maxLength={1024}
          />
          <button type="submit">Pause the queue</button>
          <span class="soft">Running modules continue, but no new ones start.</span>
        </>
      ) : (
        <>
          <strong>⏸ Paused {ago(paused.at, now.value)}</strong>
          <span>{paused.reason}</span>
          <button type="submit">Resume</button>
        </>
      )}
      {fault.value === '' ? null : (
        <p role="alert" class="reason">
          {fault.value}
        </p>
      )}
    </form>
  );
}

function Sums({ queue }: { queue: QueueJson }) {
  const { runs, modules, slots, oldest, priorities } = queue;
  return (
    <section aria-label="Summary">
      <p>
        {amount(runs, 'run')} in progress: {amount(modules.claimed, 'module')} running,{' '}
        {grouped(modules.ready)} ready, {grouped(modules.waiting)} waiting for dependencies.{' '}
        {slots.free} of {amount(slots.total, 'slot')} free.
      </p>
      {oldest === null ? null : (
        <p>
          <Link to={`/runs/${oldest.shortId}?module=${encodeURIComponent(oldest.module)}`}>
            {oldest.title ?? oldest.module} <code>{oldest.shortId}</code>
          </Link>{' '}
          has been queued the longest:{' '}
          {duration(Math.max(0, now.value - Date.parse(oldest.since ?? '')))}
        </p>
      )}
      {priorities.length < 2 ? null : (
        <p class="soft">
          {priorities
            .map(
              ({ priority, ready, waiting, claimed }) =>
                `Priority ${priority}: ${grouped(claimed)} running, ${grouped(ready + waiting)} pending`,
            )
            .join(' · ')}
        </p>
      )}
    </section>
  );
}

function Waits({ waits, ready }: { waits: QueueExplanationJson; ready: number }) {
  const { groups, runs, explainedRuns } = waits;
  return (
    <section aria-labelledby="waits">
      <h2 id="waits">Waiting modules</h2>
      {groups.length === 0 && ready === 0 ? (
        <p class="soft">No ready modules are waiting.</p>
      ) : null}
      <ul class="waits">
        {groups.map(({ summary, count, runs: named, runsCount }, index) => (
          // Use the index as the Preact key. The summary text is not stable, because it contains a
          // growing duration.
          <li key={index}>
            <strong>{amount(count, 'module')}:</strong> <InlineCodeText text={summary} />
            <ul class="of">
              {named
                .slice(0, RUNS_SHOWN)
                .map(({ runId, shortId, name, count: own, modules, titles = modules }) => (
                  <li key={runId}>
                    <Link to={`/runs/${shortId}?state=ready`}>
                      {name} <code>{shortId}</code>
                    </Link>{' '}
                    <span class="soft">{own === 1 ? titles[0] : amount(own, 'module')}</span>
                  </li>
                ))}
              {runsCount > RUNS_SHOWN ? (
                <li class="soft">and {amount(runsCount - RUNS_SHOWN, 'more run')}</li>
              ) : null}
            </ul>
          </li>
        ))}
      </ul>
      {runs > explainedRuns ? (
        <p class="soft">
          Showing the {explainedRuns} oldest runs. Not shown:{' '}
          {amount(runs - explainedRuns, 'more run')} with ready modules.
        </p>
      ) : null}
    </section>
  );
}

function Limits({ queue: { limits, limitsCount } }: { queue: QueueJson }) {
  if (limits.length === 0) return null;
  return (
    <section aria-labelledby="limits">
      <h2 id="limits">Mutexes and limits</h2>
      <ul class="waits">
        {limits.map(({ key, max, held, holders }) => (
          <li key={key}>
            <strong>{key}</strong>{' '}
            <span class="soft">
              {max === 1 ? 'mutex' : `${held} of ${max === 0 ? '?' : max} held`}
            </span>
            <ul class="of">
              {holders.map(({ runId, module, node, text }) => (
                <li key={`${runId} ${module} ${node}`}>
                  {runId === '' ? (
                    text
                  ) : (
                    <Link to={`/runs/${runId.split('-')[0]}?module=${encodeURIComponent(module)}`}>
                      {text}
                    </Link>
                  )}
                </li>
              ))}
              {held > holders.length ? (
                <li class="soft">and {held - holders.length} more</li>
              ) : null}
            </ul>
          </li>
        ))}
      </ul>
      {limitsCount > limits.length ? (
        <p class="soft">and {amount(limitsCount - limits.length, 'more key')}</p>
      ) : null}
    </section>
  );
}

function PausedRuns({ queue, changed }: { queue: QueueJson; changed: () => void }) {
  const { pausedRuns, pausedRunsCount } = queue;
  if (pausedRuns.length === 0) return null;
  return (
    <section aria-labelledby="paused">
      <h2 id="paused">{amount(pausedRunsCount, 'paused run')}</h2>
      <ul class="waits">
        {pausedRuns.map(({ runId, shortId, name, paused }) => (
          <li key={runId} class="row">
            <Link to={`/runs/${shortId}`}>
              {name} <code>{shortId}</code>
            </Link>
            <span class="soft">
              {ago(paused?.at ?? null, now.value)} {paused?.reason}
            </span>
            <button
              type="button"
              onClick={() => void write(`runs/${runId}:resume`).then(changed, () => undefined)}
            >
              Resume
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
