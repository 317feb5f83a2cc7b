/**
 * Formats a followed run: module transitions, the live block of running modules, and the final
 * summary.
 */
import { requiresAdvice, type ModuleUsage } from '../../core/text/usage.ts';
import { countsText, isCounted } from '../../core/lib/module-counts.ts';
import { formatCount, isOrAre } from '../../core/text/count.ts';
import { clockDuration, secondsText, wholeDuration } from '../../core/text/duration.ts';
import { commaList, firstLines } from '../../core/text/list.ts';
import { shellQuote, shellQuoteFile } from '../../core/text/shell-quote.ts';
import { sizeText } from '../../core/text/size.ts';
import type { ModuleExplanationJson, RunExplanationJson } from '../../http/views/queue.ts';
import type { RunEventJson, RunProgressJson } from '../../http/views/events.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { oneLine, pausedText, timeOf, type Colour } from './format.ts';
import { EXPLAINED_NODES_MAX } from '../limits.ts';
import { table, type Column } from './table.ts';
import type { RunTracker, TrackedModule, Transition } from '../client/following/tracker.ts';
import { beginsAs, valuesIn, warningIn } from '../../core/cell/spec/sentences.ts';
import { canResumeJob } from '../client/is-job.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { REDEPLOY_TASKS, updateTriggerCommand } from '../../core/text/trigger-command.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { bulkActionOf, type RunState } from '../../core/text/run-states.ts';

export type Paint = (colour: Colour, text: string) => string;

/** The maximum number of running modules in the live block. The others are only counted. */
const BLOCK_ROWS_MAX = 12;
/** The maximum number of names shown for modules that are waiting for the same reason. */
const GROUP_NAMES_SHOWN_MAX = 3;
const ADVICE_SHOWN_MAX = 5;
const BAR_WIDTH = 10;

/**
 * Formats the first line of a followed run, such as `run 7f01 film: 2 modules and the items of
 * encode`. It does not count items, because their lists may not have been expanded yet.
 * @param loops The names of the `foreach` and matrix modules.
 */
export function openingLine(view: RunJson, loops: readonly string[]): string {
  const count = view.moduleList.filter(({ item }) => item === null).length - loops.length;
  const modules = formatCount(count, 'module');
  const items = `the items of ${groupNames({ modules: [...loops], count: loops.length })}`;
  const contents = loops.length === 0 ? modules : count === 0 ? items : `${modules} and ${items}`;
  return `run ${view.shortId} ${oneLine(runTitle(view))}: ${contents}`;
}

/**
 * Formats a transition, such as `00:00:02 FetchData succeeded in 00:00:02 on node1`. Returns
 * undefined if a module merely became ready.
 */
export function transitionLine(
  tracker: RunTracker,
  { at, before, module }: Transition,
  paint: Paint,
): string | undefined {
  const words = transitionWords(module, before, paint);
  return words === undefined
    ? undefined
    : `${paint('dim', clockDuration(at === 0 ? 0 : at - tracker.submittedAt))} ${oneLine(module.title)} ${words}`;
}

/** Formats a hedge event, such as `00:00:40 encode: a second copy was started on node2`. */
export function hedgeLine(
  tracker: RunTracker,
  { at, module, title = module, node, note }: RunEventJson,
  paint: Paint,
): string {
  return `${paint('dim', clockDuration(at === null ? 0 : timeOf(at) - tracker.submittedAt))} ${oneLine(title)}: ${oneLine(note)}${node === '' ? '' : ` on ${oneLine(node)}`}`;
}

/** Omits a lone warning and a list of leftovers, which are reported at the end of the run. */
function progressNote(note: string): string {
  const warning = warningIn(note);
  // A forecast is of no use at the end.
  if (warning === undefined || beginsAs(warning, 'resultsMayNotFit')) return note;
  if (beginsAs(note, 'warning')) return '';
  return beginsAs(warning, 'filesRemain') ? valuesIn(note, 'withWarning')!['note']! : note;
}

function transitionWords(
  module: TrackedModule,
  before: ModuleJson['phase'],
  paint: Paint,
): string | undefined {
  const on = module.node === '' ? '' : ` on ${oneLine(module.node)}`;
  const attempt = module.attempt > 1 ? ` (attempt ${module.attempt})` : '';
  const note = progressNote(module.note);
  const why = note === '' ? '' : `: ${oneLine(note)}`;
  if (module.isWaitOpen === true) return paint('yellow', oneLine(module.note));
  switch (module.phase) {
    case 'claimed':
    case 'running':
      // A `foreach` module is never claimed, so its attempt is 0. Its note gives the number of
      // items.
      return `${paint('cyan', 'started')}${on}${attempt}${module.attempt === 0 ? why : ''}`;
    case 'succeeded':
      return `${paint('green', 'succeeded')} in ${clockDuration(module.durationMs)}${on}${attempt}${why}`;
    case 'cached':
      // The note also starts with "cached", so drop the repetition.
      return `${paint('green', 'cached')}${why.replace(/^: cached(?=:)/, '')}`;
    case 'failed':
      // The error is reported once, at the end of the run.
      return `${paint('red', 'failed')}${on}${attempt}`;
    case 'cancelled':
      return `${paint('yellow', 'cancelled')}${why}`;
    case 'skipped':
      return `${paint('yellow', 'skipped')}${why}`;
    default:
      return before === 'waiting' || before === 'ready'
        ? undefined
        : `${paint('yellow', 'requeued')}${why.replace(/^: requeued(?= )/, '')}`;
  }
}

/**
 * Formats the header of the live block, such as `run 7f01 transcode 12/40 ▓▓▓░░░░░░░ 30% ETA 4m10s
 * 6 nodes`.
 */
function headerLine(
  view: Pick<RunJson, 'shortId' | 'name' | 'command'>,
  tracker: RunTracker,
  now: number,
  paint: Paint,
): string {
  const { total, done } = tracker.counts;
  const { share } = tracker;
  const filled = Math.floor(share * BAR_WIDTH);
  const bar = paint('green', '▓'.repeat(filled)) + '░'.repeat(BAR_WIDTH - filled);
  const elapsed = now - tracker.submittedAt;
  // Without an estimate from earlier runs, extrapolate from the rate so far.
  const etaMs = tracker.etaMs ?? (share > 0 ? (elapsed / share) * (1 - share) : undefined);
  const eta = etaMs !== undefined && done < total ? ` ETA ${wholeDuration(etaMs)}` : '';
  const nodes = formatCount(tracker.nodeCount, 'node');
  return `${paint('bold', `run ${view.shortId} ${oneLine(runTitle(view))}`)} ${done}/${total} ${bar} ${Math.floor(share * 100)}%${eta} ${nodes}`;
}

/** Formats a module's progress, such as ` 42% packing`. Returns '' if the module reports none. */
export function moduleProgressText(
  progress: Pick<RunProgressJson['modules'][number], 'fraction' | 'message'> | undefined,
): string {
  const { fraction = null, message = '' } = progress ?? {};
  return [
    fraction === null ? '' : ` ${Math.floor(fraction * 100)}%`,
    message === '' ? '' : ` ${oneLine(message)}`,
  ].join('');
}

/** Formats the live block: a header and one line for each running module. */
export function liveBlock(
  view: Pick<RunJson, 'shortId' | 'name' | 'command'>,
  tracker: RunTracker,
  now: number,
  paint: Paint,
  waiting: string,
): string {
  const { running } = tracker;
  const rows = running
    .slice(0, BLOCK_ROWS_MAX)
    .map(
      (module) =>
        `  ${paint('cyan', '●')} ${oneLine(module.title)}  ${paint('dim', `${oneLine(module.node)} ${clockDuration(now - module.startedAt)}${moduleProgressText(tracker.progressOf(module.name))}`)}`,
    );
  if (running.length > BLOCK_ROWS_MAX) rows.push(`  … and ${running.length - BLOCK_ROWS_MAX} more`);
  for (const { title } of tracker.waits.slice(0, BLOCK_ROWS_MAX))
    rows.push(`  ${paint('yellow', '○')} ${oneLine(title)}  ${paint('dim', 'waiting')}`);
  if (waiting !== '') rows.push(`  ${paint('yellow', `waiting: ${waiting}`)}`);
  return [headerLine(view, tracker, now, paint), ...rows].join('\n');
}

/** Formats the heartbeat line that is printed every 30 s when there is no live block. */
export function progressLine(tracker: RunTracker, now: number): string {
  const { total, done, ready, waiting } = tracker.counts;
  const { running } = tracker;
  const names = running
    .slice(0, 3)
    .map(
      (module) =>
        `${oneLine(module.title)} on ${oneLine(module.node)}${moduleProgressText(tracker.progressOf(module.name))}`,
    );
  const shown = `${names.join(', ')}${running.length > names.length ? ' …' : ''}`;
  return `${clockDuration(now - tracker.submittedAt)} ${done}/${total} done, ${running.length} running${shown === '' ? '' : ` (${shown})`}, ${ready} ready, ${waiting} waiting`;
}

/** Lists the modules whose `requires` is far from their use. The result is empty if there are none. */
export function usageBlock(
  modules: readonly (ModuleUsage & Pick<RunJson['moduleList'][number], 'name' | 'item'>)[],
): string[] {
  const items = Map.groupBy(modules, ({ item }) => item?.of);
  const lines = (items.get(undefined) ?? []).flatMap((module) =>
    requiresAdvice(items.get(module.name) ?? [module]).map(
      (advice) => `${oneLine(module.name)} ${advice}`,
    ),
  );
  if (lines.length === 0) return [];
  return [['Resources', ...firstLines(lines, ADVICE_SHOWN_MAX, { indent: '   ' })].join('\n')];
}

/** A finished run keeps the word for its phase. */
function stateText(state: RunState, phaseWord: string): string {
  return bulkActionOf[state] === 'cancel' ? capitalized(state) : `${phaseWord} (${state})`;
}

const words: { readonly [phase in RunJson['phase']]: string } = {
  succeeded: 'Succeeded',
  failed: 'Failed',
  cancelled: 'Cancelled',
  running: 'Running',
  queued: 'Queued',
  paused: 'Paused',
};

export function durationOf(
  run: Pick<RunJson, 'submittedAt' | 'startedAt' | 'finishedAt'>,
  now: number,
): number {
  const start = timeOf(run.startedAt ?? run.submittedAt);
  return (run.finishedAt === null ? now : timeOf(run.finishedAt)) - start;
}

interface SummaryOptions {
  /** The pipeline file as the user typed it, if it is known. */
  readonly file?: string | undefined;
  /** The command that adds the run's trigger again and runs it, if all its options are known. */
  readonly triggerUpdate?: string | undefined;
  readonly isLocal?: boolean;
  /** Whether the run is of a task, which need not be the default export of its file. */
  readonly isJob?: boolean;
  /** The value of `--out`. A resume without it would take the downloads for new source files. */
  readonly out?: string | undefined;
}

export function summaryBlock(
  run: RunJson,
  now: number,
  paint: Paint,
  { isLocal = false, ...origin }: SummaryOptions = {},
): string {
  const colour: Colour =
    run.phase === 'succeeded' ? 'green' : run.phase === 'failed' ? 'red' : 'yellow';
  const cached = run.moduleList.filter((module) => module.phase === 'cached' && isCounted(module));
  const lines = [
    'Pipeline Summary',
    `   Status: ${paint(colour, run.state === undefined ? words[run.phase] : stateText(run.state, words[run.phase]))}`,
    `   Duration: ${clockDuration(durationOf(run, now))}`,
    `   Modules: ${countsText(run.modules, cached.length)}`,
  ];
  // The reason of a run that a module failed would repeat the report of that module.
  const isExplained =
    run.phase === 'failed' &&
    run.moduleList.some(
      ({ phase, continueOnError }) => phase === 'failed' && continueOnError !== true,
    );
  if (run.reason !== '' && run.phase !== 'succeeded' && !isExplained)
    lines.push(`   Reason: ${oneLine(run.reason)}`);
  if (run.phase === 'failed' && !isLocal) lines.push(...retryLines(run, origin));
  return lines.join('\n');
}

/** A run of `skein exec` has no pipeline file, and only one with a list of items can be resumed. */
function execRetryLines({ shortId, moduleList, streams }: RunJson): string[] {
  if (streams === true) return ['   Retry: `skein exec --resume` in its directory'];
  const hasList = moduleList[0]?.name !== 'command';
  return [
    `   Retry: skein runs rerun ${shortId} --failed --out .`,
    `   Retry with changed files: repeat the command${hasList ? ' as `skein exec --resume …`' : ''} in its directory`,
  ];
}

function retryLines(run: RunJson, origin: SummaryOptions): string[] {
  const { triggerUpdate, isJob = false, file = isJob ? `FILE#${run.name}` : 'FILE' } = origin;
  const { shortId, git, trigger, rebuildRef, command } = run;
  if (command !== undefined) return execRetryLines(run);
  if (trigger !== undefined && rebuildRef !== undefined)
    return [`   Retry: skein trigger run ${trigger.name} --ref ${oneLine(shellQuote(rebuildRef))}`];
  const rerun = `skein runs rerun ${shortId} --failed`;
  // In a followed repository, changed files arrive with the next push.
  if (git?.event !== undefined) return [`   Retry: ${rerun}`];
  if (isJob && !canResumeJob(run)) return [`   Retry: ${rerun}`];
  const out = origin.out === undefined ? '' : ` --out ${oneLine(shellQuote(origin.out))}`;
  const resume = `skein run ${oneLine(shellQuoteFile(file))} --resume ${shortId}${out}`;
  if (trigger === undefined)
    return [`   Retry: ${rerun}`, `   Retry with changed files: ${resume}`];
  if (isJob && triggerUpdate === undefined && trigger.name === run.name)
    return [`   After an edit: ${REDEPLOY_TASKS}`, `   Retry: ${rerun}`];
  const update = oneLine(triggerUpdate ?? updateTriggerCommand(trigger.name, run.name, file));
  const test = `   Then test it: skein trigger run ${oneLine(shellQuote(trigger.name))}`;
  return [
    `   After an edit: ${update}`,
    ...(triggerUpdate === undefined ? [test] : []),
    `   Retry with the same files: ${rerun}`,
    `   Retry with changed files, without updating the trigger: ${resume}`,
  ];
}

/**
 * Formats the scheduling settings of a run that differ from the defaults, or returns '' if none do.
 */
export function policyLine(
  {
    policy,
    paused,
    concurrency,
    kept,
  }: Pick<RunJson, 'policy' | 'paused' | 'concurrency' | 'kept'>,
  now: number,
  paint: Paint,
): string {
  const parts = [
    policy.priority === 5 ? '' : `priority ${policy.priority}`,
    policy.parallelMax === 0 ? '' : `at most ${policy.parallelMax} at a time`,
    policy.barrier === 'none' ? '' : 'waves are barriers',
    concurrency === undefined ? '' : `group ${oneLine(concurrency.group)}`,
    paused === null ? '' : paint('yellow', `paused ${pausedText(paused, now)}`),
    kept === undefined ? '' : `kept until released${kept.reason && ` (${oneLine(kept.reason)})`}`,
    kept?.isDeleted ? paint('yellow', 'deleted during a partition; release it to delete it') : '',
  ];
  return parts.filter((part) => part !== '').join(', ');
}

/** Formats the names in a group of modules, such as `b, c and 4 more`. */
export function groupNames({
  modules,
  titles = modules,
  count,
}: Pick<RunExplanationJson['groups'][number], 'modules' | 'titles' | 'count'>): string {
  return commaList(titles.map(oneLine), GROUP_NAMES_SHOWN_MAX, count);
}

/** Returns one line per node that explains whether it can run the module. */
export function explainedLines(nodes: ModuleExplanationJson['nodes']): string[] {
  const lines = nodes.map(({ node, text }) => `${oneLine(node)}: ${oneLine(text)}`);
  return firstLines(lines, EXPLAINED_NODES_MAX, { indent: '  ', noun: 'nodes' });
}

/**
 * Formats the node chosen for a module, the reason for the choice, and the estimated cost on each
 * node. Returns no lines if the placement is unknown.
 */
export function placementLines(placement: ModuleExplanationJson['placement']): string[] {
  // If no node can run the module, `explainedLines` already gives the reason for each node.
  if (placement === null || placement.nodes.length === 0) return [];
  const { node, why, nodes } = placement;
  const shown = nodes.slice(0, EXPLAINED_NODES_MAX);
  const hasResults = shown.some(({ returnMs = 0 }) => returnMs > 0);
  const columns = estimateColumns.filter((column) => hasResults || column.head !== 'RETURN');
  const head = `placement: ${node === '' ? '' : `${oneLine(node)}, since `}${oneLine(why)}`;
  return [
    head,
    ...table(shown, columns, false)
      .split('\n')
      .map((text) => `  ${text}`),
  ];
}

const estimateColumns: Column<NonNullable<ModuleExplanationJson['placement']>['nodes'][number]>[] =
  [
    { head: 'NODE', cell: ({ node }) => oneLine(node) },
    { head: 'WAIT', cell: ({ waitMs }) => spanText(waitMs) },
    { head: 'TO FETCH', cell: ({ bytesToMove }) => sizeText(bytesToMove) },
    { head: 'BANDWIDTH', cell: ({ bytesPerSecond }) => `${sizeText(bytesPerSecond)}/s` },
    { head: 'FETCH', cell: ({ moveMs }) => spanText(moveMs) },
    { head: 'PREDICTED', cell: ({ predictedMs }) => spanText(predictedMs) },
    { head: 'RETURN', cell: ({ returnMs = 0 }) => spanText(returnMs) },
    { head: 'TOTAL', cell: ({ sumMs }) => spanText(sumMs) },
  ];

function spanText(ms: number | null): string {
  return ms === null ? 'unknown' : secondsText(ms);
}

/** Explains why the ready modules of a run are not running, in one block per group. */
export function explainedBlocks({ groups }: RunExplanationJson): string[] {
  return groups.map((group) =>
    [
      `why ${groupNames(group)} ${isOrAre(group.count)} not running: ${oneLine(group.summary)}`,
      ...explainedLines(group.nodes),
      ...placementLines(group.placement),
    ].join('\n'),
  );
}
