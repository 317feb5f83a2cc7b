/** Formats the failures of a run: each one once, with what is needed to investigate it. */
import { isCounted } from '../../core/lib/module-counts.ts';
import {
  failureMessage,
  groupFailures,
  type FailureFacts,
} from '../../core/text/failure-groups.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { sanitize } from '../../terminal/sanitize.ts';
import { afterLastReturn, oneLine, titleOf } from './format.ts';
import { groupNames, type Paint } from './render.ts';
import { failedRowLines } from './row-lines.ts';

/** The maximum number of different failures that are shown. */
const FAILURES_SHOWN_MAX = 10;
const TAIL_LINES_MAX = 20;

/** Returns the lines that end the block of a failed module. */
export type FailureAdvice = (module: ModuleJson) => readonly string[];

export interface FailureOptions {
  readonly advice?: FailureAdvice | undefined;
  /** Whether to fold the output with the `::group::` commands of GitHub Actions. */
  readonly groups?: boolean;
  /** Whether to show the last lines of the output. */
  readonly tails?: boolean;
  /** Whether the run ends with the command, so that no later command can show it. */
  readonly isLocal?: boolean;
}

/** Returns a block for each failure. Modules that failed alike share a block. */
export function failureBlocks(run: RunJson, paint: Paint, options: FailureOptions = {}): string[] {
  const failures = groupFailures(failedModules(run), factsOf);
  const blocks = failures
    .slice(0, FAILURES_SHOWN_MAX)
    .map((alike) => failureBlock(run, alike, paint, options));
  const more = failures.slice(FAILURES_SHOWN_MAX).flat().length;
  const view = options.isLocal === true ? '' : `: skein runs view ${run.shortId}`;
  if (more > 0) blocks.push(`… and ${more} more failed${view}`);
  const rows = failedRowLines(run);
  return rows.length === 0 ? blocks : [...blocks, rows.join('\n')];
}

/** Whether `failureBlocks` shows every failure, so that other output need not repeat them. */
export function areAllFailuresShown(run: RunJson): boolean {
  return groupFailures(failedModules(run), factsOf).length <= FAILURES_SHOWN_MAX;
}

/** Names a module in a command. An item has its title, unless that would be altered or ambiguous. */
export function moduleArguments({ shortId, moduleList }: RunJson, module: ModuleJson): string {
  const title = titleOf(module);
  const isUnique = moduleList.filter((other) => titleOf(other) === title).length === 1;
  return `${shortId} ${shellQuote(isUnique && oneLine(title) === title ? title : oneLine(module.name))}`;
}

/** Omits a `foreach` module that failed only because its items did. */
function failedModules({ moduleList }: RunJson): ModuleJson[] {
  const failed = moduleList.filter(({ phase }) => phase === 'failed');
  const explained = new Set(failed.map(({ item }) => item?.of));
  return failed.filter((module) => isCounted(module) || !explained.has(module.name));
}

function factsOf(module: ModuleJson): FailureFacts {
  const { name, item, continueOnError = false } = module;
  return { ...module, module: item?.of ?? name, item: item?.name ?? '', mayFail: continueOnError };
}

function lastLines({ tail }: ModuleJson): string[] {
  return tail
    .split('\n')
    .map((text) => sanitize(afterLastReturn(text)).trimEnd())
    .filter((text) => text !== '')
    .slice(-TAIL_LINES_MAX);
}

function failureBlock(
  run: RunJson,
  alike: readonly ModuleJson[],
  paint: Paint,
  { groups = false, tails = true, isLocal = false, advice }: FailureOptions,
): string {
  // Prefer an item whose working directory can be inspected.
  const module = alike.find(({ error }) => error?.keptDirectory !== undefined) ?? alike[0]!;
  const others = alike.filter((other) => other !== module).map(titleOf);
  const { node, tail, log, error, earlierExecutions } = module;
  const lines = [headline(module, paint)];
  const output = tails ? lastLines(module) : [];
  if (groups && output.length > 0)
    lines.push(`::group::output of ${oneLine(titleOf(module))}`, ...output, '::endgroup::');
  else lines.push(...output.map((text) => `   | ${text}`));
  if (others.length > 0)
    lines.push(
      `   ${others.length} more failed the same way: ${groupNames({ modules: others, count: others.length })}`,
    );
  if (error?.keptDirectory !== undefined)
    lines.push(
      `   Working directory on ${oneLine(node)}: ${sanitize(error.keptDirectory).replaceAll('\n', ' ')}`,
    );
  const hasLog = tail !== '' || log !== null || earlierExecutions > 0 || error?.step !== undefined;
  if (hasLog && isLocal && tails) lines.push('   Full log: run again with --logs');
  if (hasLog && !isLocal) lines.push(`   Full log: skein logs ${moduleArguments(run, module)}`);
  for (const text of advice?.(module) ?? []) lines.push(`   ${oneLine(text)}`);
  return lines.join('\n');
}

/** Formats `FAILED build on node1 in step "link" (attempt 2): MODULE_EXIT exit code 3`. */
function headline(module: ModuleJson, paint: Paint): string {
  const { node, error, attempt, note, continueOnError } = module;
  const why = error === null ? note : `${error.code} ${failureMessage(factsOf(module))}`;
  // The problems of a pipeline file quote its lines, and mark a column below each.
  const [first = '', ...excerpt] = error?.code === 'PIPELINE_INVALID' ? why.split('\n') : [why];
  return [
    `${paint('red', 'FAILED')} ${oneLine(titleOf(module))}`,
    node === '' ? '' : ` on ${oneLine(node)}`,
    error?.step === undefined ? '' : ` in step "${oneLine(error.step)}"`,
    attempt > 1 ? ` (attempt ${attempt})` : '',
    why === '' ? '' : `: ${oneLine(first)}`,
    continueOnError === true ? ' (continue-on-error)' : '',
    ...excerpt.map((text) => `\n   ${sanitize(text)}`.trimEnd()),
  ].join('');
}
