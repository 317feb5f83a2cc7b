/** Derives from run summaries what the overview and the list of runs show. */
import type { QueueExplanationJson, WaitingGroupJson } from '../../http/views/queue.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { RunListJson } from '../../http/views/run-lists.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { userParamSummary } from '../../core/text/generated-runs.ts';
import { withLocalTimes } from '../ui/format.ts';

export type RunTimes = Pick<RunSummaryJson, 'submittedAt' | 'startedAt' | 'finishedAt'>;

type TimedRun = RunTimes & Pick<RunSummaryJson, 'state'>;

/** Returns a run's duration from the start of its first module, which leaves out the queue. */
export function elapsedMs({ startedAt, finishedAt, state }: TimedRun, now: number): number {
  if (startedAt === null || state === 'delayed' || state === 'ready') return 0;
  const start = Date.parse(startedAt);
  if (finishedAt !== null) return Math.max(0, Date.parse(finishedAt) - start);
  return Math.max(0, Math.floor((now - start) / 1000) * 1000);
}

export function durationText(run: TimedRun, now: number): string {
  const isWaiting = run.state === 'delayed' || run.state === 'ready';
  return run.startedAt === null || isWaiting ? '–' : shortDuration(elapsedMs(run, now));
}

/** Returns how long a finished run waited for its first module to start. */
export function queuedMs({ submittedAt, startedAt, finishedAt }: RunTimes): number {
  return Date.parse(startedAt ?? finishedAt ?? '') - Date.parse(submittedAt ?? '');
}

/** Returns the ref and the commit, such as `main 0e53ee8`, or '' if there is none. */
export function commitText({ git }: Pick<RunSummaryJson, 'git'>): string {
  if (git === undefined) return '';
  const ref = git.pullRequest ? `#${git.pullRequest.number}` : git.tag || git.branch;
  return `${ref} ${git.commit.slice(0, 7)}`.trim();
}

/** Splits a run's `paramSummary` into names and values. */
export function paramsOf(
  run: Pick<RunSummaryJson, 'paramSummary' | 'generatedParams'>,
): Record<string, string> {
  const pairs = userParamSummary(run)?.split(/, (?=\w[\w-]*=)/) ?? [];
  return Object.fromEntries(
    pairs.map((pair) => [pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)]),
  );
}

/** Returns why a run did not succeed or what it waits for, or '' if there is nothing to say. */
export function causeOf(run: RunSummaryJson): string {
  const { approvals, failure, modules, paused, finishedAt } = run;
  const reason = finishedAt === null ? withLocalTimes(run.reason, Date.now()) : run.reason;
  const [approval] = approvals ?? [];
  if (approval !== undefined) return approval.message || `${approval.module} needs approval`;
  if (failure === undefined) return paused?.reason || reason;
  return failureText(failure, modules.failed);
}

/** @param count The number of failed modules, of which `failure` is the first. */
export function failureText(failure: NonNullable<RunSummaryJson['failure']>, count = 1): string {
  const others = count > 1 ? ` and ${count - 1} more` : '';
  // The error of an item begins with its values, which its name already shows.
  const [start = ''] = failure.message.split(': ');
  const isRepeated = failure.module.endsWith(`(${start})`);
  return `${failure.module}${others}: ${failure.message.slice(isRepeated ? start.length + 2 : 0)}`;
}

/**
 * Returns the text that follows "3 queued", such as " for a GPU". It is '' if the run's modules are
 * queued for different reasons, because no single one applies to all of them.
 */
export function queueReason(
  { runId }: Pick<RunSummaryJson, 'runId'>,
  waits: QueueExplanationJson | undefined,
): string {
  const texts = (waits?.groups ?? [])
    .filter(({ runs }) => runs.some((run) => run.runId === runId))
    .map(({ reasons: [first], summary }) =>
      first?.awaits ? ` for ${first.awaits}` : `: ${summary.replaceAll('`', '')}`,
    );
  return new Set(texts).size === 1 ? texts[0]! : '';
}

/** Returns why a run waits, or ''. An open wait has buttons here, so its command is not shown. */
export function waitNote(wait: WaitingGroupJson | undefined): string {
  if (wait === undefined || wait.code === 'wait') return '';
  return withLocalTimes(wait.text, Date.now()).replaceAll('`', '');
}

type Group = QueueExplanationJson['groups'][number];

/** Whether only an offline node could run the modules of a group. */
export function needsOfflineNode({ reasons }: Pick<Group, 'reasons'>): boolean {
  return reasons.some(({ code, awaits }) => code === 'unfit' && awaits !== undefined);
}

/** Merges lists of runs, newest first. The first list that has a run provides its summary. */
export function mergedRuns(
  ...lists: readonly (readonly RunSummaryJson[] | undefined)[]
): RunSummaryJson[] {
  const byId = new Map<string, RunSummaryJson>();
  for (const run of lists.flatMap((list) => list ?? []))
    if (!byId.has(run.runId)) byId.set(run.runId, run);
  return [...byId.values()].toSorted(
    (a, b) => Date.parse(b.submittedAt ?? '') - Date.parse(a.submittedAt ?? ''),
  );
}

/**
 * Returns the failures that need attention: for each pipeline the newest run that succeeded or
 * failed, if it failed and was neither rerun nor dismissed. A rejected approval is a decision, and
 * is ignored like a cancellation. So is a failure that `skein exec` has shown on a terminal.
 * @param runs The runs, newest first.
 */
export function openFailures(
  runs: readonly RunSummaryJson[],
  dismissed: readonly string[],
): RunSummaryJson[] {
  const handled = new Set([...dismissed, ...runs.map(({ rerunOf }) => rerunOf)]);
  const newest = new Map<string, RunSummaryJson>();
  for (const run of runs) {
    const isFailure = run.phase === 'failed' && run.failure?.code !== 'MODULE_REJECTED';
    // Different commands of `skein exec` have one name, but say nothing about each other.
    const title = runTitle(run, Infinity);
    if ((isFailure || run.phase === 'succeeded') && !newest.has(title)) newest.set(title, run);
  }
  return [...newest.values()].filter(
    ({ phase, runId, watched, repair }) =>
      phase === 'failed' && repair === undefined && !handled.has(runId) && watched !== true,
  );
}

/**
 * Returns the failures after which no run of their pipeline has succeeded. It omits those of
 * `skein exec`, because the groups do not tell its commands apart.
 * @param successes The successful runs of the same period, grouped by name.
 */
export function failuresSinceSuccess(
  failures: readonly RunSummaryJson[],
  { groups = [], groupsCount = 0 }: Pick<RunListJson, 'groups' | 'groupsCount'>,
): RunSummaryJson[] {
  const newest = new Map(groups.map(({ name, runs }) => [name, runs[0]?.submittedAt]));
  return failures.filter(({ name, command, submittedAt }) => {
    if (command !== undefined) return false;
    if (!newest.has(name)) return groups.length === groupsCount;
    return Date.parse(newest.get(name) ?? '') < Date.parse(submittedAt ?? '');
  });
}
