/** What an operator must know about the backlog, for `skein status` and the web UI. */
import { backlogLoad } from '../../../core/cell/rules/backlog/accept.ts';
import { PARKED_RUNS_MAX } from '../../../core/cell/backlog/window.ts';
import { liveRunCount, type CellState } from '../../../core/cell/state/state.ts';
import { formatCount, grouped } from '../../../core/text/count.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import {
  BACKLOG_BYTES_MAX,
  BACKLOG_JOBS_MAX,
  KEPT_KEYS_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { JobWarning, TaskCounts } from '../../api.ts';

/** The share of a limit from which Skein warns. */
const WARNING_LOAD = 0.8;
const MIB = 2 ** 20;

export interface WaitingJobs {
  readonly tasks: readonly TaskCounts[];
  /** The jobs of each task that wait for a retry. */
  readonly retrying: ReadonlyMap<string, number>;
  /** The stored jobs that are due. */
  readonly due: number;
}

export function jobWarnings(state: CellState, jobs: WaitingJobs, now: number): JobWarning[] {
  return [...limitWarning(state, jobs), ...retryWarning(state, jobs), ...keyWarning(state, now)];
}

function keyWarning({ backlog }: CellState, now: number): JobWarning[] {
  const count = backlog.keptKeys.countChosen(now);
  if (count < WARNING_LOAD * KEPT_KEYS_MAX) return [];
  const text = `${grouped(count)} of ${grouped(KEPT_KEYS_MAX)} keys are kept, and further ones displace those that expire first`;
  return [
    { code: 'keys-full', text, advice: 'Shorten `keep-keys` of the busiest task or webhook' },
  ];
}

function limitWarning(state: CellState, { tasks }: WaitingJobs): JobWarning[] {
  const load = backlogLoad(state.backlog);
  if (load < WARNING_LOAD || tasks.length === 0) return [];
  const outlook = load < 1 ? 'new jobs will soon be refused' : 'new jobs are refused';
  const { size, bytes } = state.backlog;
  const used =
    size / BACKLOG_JOBS_MAX === load
      ? `the backlog has ${grouped(size)} of ${grouped(BACKLOG_JOBS_MAX)} jobs`
      : `the inputs of waiting jobs take ${Math.floor(bytes / MIB)} of ${BACKLOG_BYTES_MAX / MIB} MiB`;
  const largest = tasks.reduce((a, b) => (a.ready + a.delayed >= b.ready + b.delayed ? a : b));
  const advice = `Add nodes, or cancel the jobs of the largest task: skein queue cancel ${shellQuote(largest.name)}`;
  return [{ code: 'backlog-full', text: `${used}, so ${outlook}`, advice }];
}

function retryWarning(state: CellState, { retrying, due }: WaitingJobs): JobWarning[] {
  if (due === 0 || liveRunCount(state) < PARKED_RUNS_MAX) return [];
  const [task, count = 0] = [...retrying].sort(([, a], [, b]) => b - a)[0] ?? [];
  const held = `${formatCount(due, 'due job')} must wait until some have ended`;
  if (task === undefined) {
    const text = `the cluster has ${grouped(liveRunCount(state))} unfinished runs, so ${held}`;
    return [{ code: 'runs-full', text, advice: 'See why they wait: skein queue' }];
  }
  const text = `${formatCount(count, 'job')} of ${task} wait for a retry, and the cluster is near its limit of unfinished runs, so ${held}`;
  const advice = `See why they fail: skein runs list --name ${shellQuote(task)} --state delayed`;
  return [{ code: 'runs-full', text, advice }];
}
