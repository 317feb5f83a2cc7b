/** The button that reruns or cancels all runs of a filtered list. */
import { useSignal } from '@preact/signals';
import { newestFailures } from '../../core/lib/newest-failures.ts';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { PAGE_LIMIT_MAX } from '../../http/limits.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { ApiError, errorText, get, nodeNow, nonEmpty, type Fields } from '../api/api.ts';
import { write } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { toast } from '../ui/toasts.tsx';

type Filter = Fields<'GET', 'runs'>;

interface Action {
  readonly verb: string;
  readonly pastTense: string;
  readonly text: string;
  readonly choose: (runs: readonly RunSummaryJson[]) => readonly RunSummaryJson[];
  readonly perform: (run: string) => Promise<unknown>;
  /** The error for a run that no longer needs the action. */
  readonly skipCode: string;
}

const rerun: Action = {
  verb: 'Rerun',
  pastTense: 'Reran',
  text: 'Only the modules that did not succeed run again. A run is skipped if its rerun has succeeded or is unfinished.',
  choose: (runs) => newestFailures(runs.filter(({ repair }) => repair === undefined)),
  perform: (run) =>
    write('runs/{run}:rerun', { run, body: { failedOnly: true, skipRepaired: true } }),
  skipCode: 'RUN_REPAIRED',
};

const cancel: Action = {
  verb: 'Cancel',
  pastTense: 'Cancelled',
  text: 'Running modules are stopped, and clean-up modules still run. A run that is already cleaning up after a cancel stops its clean-up.',
  choose: (runs) => runs,
  perform: (run) => write('runs/{run}:cancel', { run }),
  skipCode: 'RUN_FINAL',
};

const actions = new Map([
  ['failed', rerun],
  ['cancelled', rerun],
  ['queued', cancel],
  ['running', cancel],
  ['paused', cancel],
]);

interface Props {
  readonly filter: Filter;
  readonly periodMs: number;
  /** The number of runs that match the filter. */
  readonly count: number;
}

/** Shows nothing until the list is filtered by a phase. */
export function ListAction({ filter, periodMs, count }: Props) {
  const progress = useSignal('');
  const action = actions.get(filter.phase ?? '');
  if (action === undefined || count === 0) return null;
  const label = `${action.verb} ${groupedCount(count, 'run')}`;
  const start = async (): Promise<void> => {
    const since = periodMs > 0 ? new Date(nodeNow() - periodMs).toISOString() : undefined;
    try {
      const runs = await allRuns(nonEmpty({ ...filter, since }));
      await applyTo(runs, action, (text) => (progress.value = text));
    } finally {
      progress.value = '';
    }
  };
  return (
    <Button
      class={action === cancel ? 'danger' : ''}
      role="runner"
      confirm={{
        title: `${label}?`,
        text: `This applies to all runs that match the filters, on every page. ${action.text} Keep this tab open until it is done.`,
        action: label,
      }}
      onClick={start}
    >
      {progress.value || `${label}…`}
    </Button>
  );
}

async function allRuns(filter: Filter): Promise<RunSummaryJson[]> {
  const runs: RunSummaryJson[] = [];
  let cursor: string | undefined;
  do {
    const page = await get('runs', nonEmpty({ ...filter, cursor, limit: PAGE_LIMIT_MAX }));
    runs.push(...page.runs);
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined);
  return runs;
}

async function applyTo(
  listed: readonly RunSummaryJson[],
  action: Action,
  showProgress: (text: string) => void,
): Promise<void> {
  const runs = action.choose(listed);
  const refusals: string[] = [];
  let done = 0;
  for (const [at, { runId }] of runs.entries()) {
    showProgress(`${grouped(at)} of ${grouped(runs.length)} done`);
    try {
      await action.perform(runId);
      done += 1;
    } catch (error) {
      const isAboutRun = error instanceof ApiError && error.code?.startsWith('RUN_') === true;
      if (!isAboutRun) {
        const stop = `${action.pastTense} ${groupedCount(done, 'run')}, and then stopped`;
        return toast(`${stop}: ${errorText(error)}`, 'failed');
      }
      if (error.code !== action.skipCode) refusals.push(errorText(error));
    }
  }
  const skipped = listed.length - done - refusals.length;
  const summary = `${action.pastTense} ${groupedCount(done, 'run')}${skipped > 0 ? `, and skipped ${grouped(skipped)}` : ''}.`;
  if (refusals.length === 0) toast(summary);
  else toast(`${summary} ${grouped(refusals.length)} refused, such as: ${refusals[0]}`, 'failed');
}
