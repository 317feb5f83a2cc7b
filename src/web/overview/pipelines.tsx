/** The recent history of each pipeline, as one bar per run. */
import { effect, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { RunGroupJson, RunListJson } from '../../io/http/views/run-lists.ts';
import { apiFetch } from '../api/api.ts';
import { now, runs } from '../api/cluster.ts';
import { follow, query, setQuery } from '../route.ts';
import { stateOfRun } from '../ui/components.tsx';
import { ago, amount, duration, stateSigns } from '../ui/format.ts';

/**
 * Number of pipelines shown initially: two rows of three, or three on a phone so that the run list
 * stays visible.
 */
const FEW = innerWidth < 600 ? 3 : 6;
const MANY = 200;
/** Minimum bar height as a fraction of the tallest bar, so that short runs stay visible. */
const LOWEST = 0.12;
const AGAIN_MS = 1000;

type Past = RunGroupJson['runs'][number];

export function Pipelines({ chosen }: { chosen: string }) {
  const found = useSignal<RunListJson | undefined>(undefined);
  const isWhole = query('pipelines') === 'all';
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      const limit = isWhole ? MANY : FEW;
      found.value = await apiFetch(`runs?group=name&limit=${limit}`).then(
        (response) => response.json() as Promise<RunListJson>,
        // Keep the old data on failure. The page header already reports an unresponsive node.
        () => found.peek(),
      );
    };
    void look();
    const end = effect(() => {
      void runs.value;
      timer ??= setTimeout(() => {
        timer = undefined;
        void look();
      }, AGAIN_MS);
    });
    return () => {
      end();
      clearTimeout(timer);
    };
  }, [isWhole]);
  const { groups = [], groupsCount = 0 } = found.value ?? {};
  if (groups.length === 0) return null;
  return (
    <section aria-label="Pipelines">
      <ul class="pipelines">
        {groups.map((group) => (
          <Pipeline key={group.name} group={group} isChosen={group.name === chosen} />
        ))}
      </ul>
      {groupsCount > FEW ? (
        <button
          type="button"
          class="link"
          aria-expanded={isWhole}
          onClick={() => setQuery({ pipelines: isWhole ? '' : 'all' })}
        >
          {isWhole
            ? `Show only the ${FEW} most recent`
            : `Show all ${amount(Math.min(MANY, groupsCount), 'pipeline')}`}
        </button>
      ) : null}
    </section>
  );
}

function Pipeline({ group, isChosen }: { group: RunGroupJson; isChosen: boolean }) {
  const { name, count, succeeded, failed, succeededMs } = group;
  const words = [
    amount(count, 'run'),
    ...(failed > 0 ? [`${Math.round((100 * failed) / count) || 'under 1'} % failed`] : []),
    ...(succeeded > 0 ? [`${duration(succeededMs / succeeded)} on average`] : []),
  ];
  return (
    <li class={isChosen ? 'chosen' : ''}>
      <button
        type="button"
        class="link"
        aria-pressed={isChosen}
        onClick={() => setQuery({ name: isChosen ? '' : name }, true)}
      >
        {name}
      </button>
      <span class="soft">{words.join(' · ')}</span>
      <Bars name={name} runs={group.runs.toReversed()} />
    </li>
  );
}

/**
 * One bar per run, oldest first. Tab focuses the newest bar, and the arrow keys reach the others.
 */
function Bars({ name, runs: past }: { name: string; runs: readonly Past[] }) {
  const longest = Math.max(1, ...past.map(tookMs));
  const onKeyDown = (event: KeyboardEvent): void => {
    const link = event.target as HTMLElement;
    const next = {
      ArrowLeft: link.parentElement?.previousElementSibling,
      ArrowRight: link.parentElement?.nextElementSibling,
    }[event.key];
    (next?.firstElementChild as HTMLElement | null | undefined)?.focus();
  };
  return (
    <ol class="past" aria-label={`Recent runs of ${name}`} onKeyDown={onKeyDown}>
      {past.map((run, index) => {
        const state = stateOfRun(run);
        const [sign, word] = stateSigns[state];
        const took = tookMs(run);
        const text = `${word}, ${duration(took)}, ${ago(run.submittedAt, now.value)}`;
        return (
          <li key={run.runId}>
            <a
              href={`/runs/${run.shortId}`}
              class={state}
              title={text}
              aria-label={`${run.shortId}: ${text}`}
              tabIndex={index === past.length - 1 ? 0 : -1}
              onClick={follow}
            >
              <span style={{ height: `${100 * Math.max(LOWEST, took / longest)}%` }} />
              <b aria-hidden="true">{sign}</b>
            </a>
          </li>
        );
      })}
    </ol>
  );
}

/**
 * Returns a run's duration measured from its submission, because that is how long the user waits.
 */
function tookMs({ submittedAt, finishedAt }: Past): number {
  const end = finishedAt === null ? now.value : Date.parse(finishedAt);
  return Math.max(0, end - Date.parse(submittedAt ?? ''));
}
