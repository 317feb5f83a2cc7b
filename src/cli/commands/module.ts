/**
 * `skein module list|logs|explain`: lists a run's modules, prints their output, and explains why
 * one is not running.
 */
import { cpuCell, memoryCell } from '../../core/text/usage.ts';
import { formatDuration, clockDuration, wholeDuration } from '../../core/text/duration.ts';
import type { ModuleExplanationJson } from '../../http/views/queue.ts';
import type { RunProgressJson } from '../../http/views/events.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import type { Client } from '../../client/client.ts';
import { exitCodes } from '../exit-codes.ts';
import { nodeLabel, oneLine, timeOf, titleOf } from '../output/format.ts';
import { withItemTitles } from '../output/item-titles.ts';
import {
  explainedBlocks,
  explainedLines,
  placementLines,
  moduleProgressText,
} from '../output/render.ts';
import type { Column } from '../output/table.ts';
import { getAvailable, reportUnavailable } from '../client/available.ts';
import { defineCommand, type Session } from '../command.ts';
import { readOptions } from '../options.ts';
import { moduleLogOptions } from './logs/flags.ts';
import { printLogs } from './logs.ts';
import type { Limit } from '../../core/cell/spec/types.ts';

const list = defineCommand({
  usage: 'list <run>',
  alias: 'ls',
  summary: 'List the modules of a run',
  examples: [
    ['List the modules of the most recent run', 'skein module list latest'],
    ['Include artifacts, limits and dependencies', 'skein module list 7f01 -o wide'],
  ],
  options: readOptions,
  async run({ io, client, flags, printList }, run) {
    const whole = await getAvailable(client, 'GET /api/v1/runs/{run}/modules', { run });
    const progress =
      flags.output === 'name'
        ? noProgress
        : await progressOfRun(client, run, whole.modules.some(isExecuted));
    const rows = withProgress(whole.modules, progress);
    printList({
      whole: { ...whole, modules: rows },
      rows,
      columns: moduleColumns(progress, rows, io.now()),
      name: (module) => module.name,
      empty: 'No modules.',
    });
    return reportUnavailable(io, whole.modules) ? exitCodes.runFailed : exitCodes.ok;
  },
});

const logs = defineCommand({
  usage: 'logs <run> <module>',
  summary: 'Print the output of a module',
  details: ['This is the same as `skein logs` with a module name.'],
  examples: [["Follow a module's output", 'skein module logs 7f01 build -f']],
  options: moduleLogOptions,
  run: ({ io, flags }, run, module) => printLogs(io, run, module, flags),
});

const explain = defineCommand({
  usage: 'explain <run> [module]',
  summary: 'Explain why a module is not running, or was not cached',
  details: [
    'The first line gives the reason, and one line for each node follows. For a module with `cache: true`, it also lists what changed since its latest cached result. Without a module name, all ready modules of the run are explained.',
  ],
  reference: 'src/cli/commands/module-explain.md',
  examples: [
    ['Explain one module', 'skein module explain 7f01 deploy'],
    ['Explain all ready modules of the most recent run', 'skein module explain latest'],
  ],
  options: readOptions,
  run: (session, run, name) =>
    name === undefined ? explainRun(session, run) : explainModule(session, run, name),
});

export const moduleCommand = defineCommand({
  usage: 'module',
  summary: 'Inspect the modules of a run',
  subcommands: [list, logs, explain],
});

/** The progress that a running module reports, and its estimated remaining time. */
type ModuleProgress = Omit<RunProgressJson['modules'][number], 'module'>;

/**
 * The estimated remaining time of a run, and the progress of its running modules by name. Modules
 * with unknown progress are omitted.
 */
export interface ShownProgress {
  readonly etaMs: number | null;
  readonly modules: ReadonlyMap<string, ModuleProgress>;
}

const noProgress: ShownProgress = { etaMs: null, modules: new Map() };

/**
 * Returns the columns of the module table. MEMORY, PROGRESS and DESCRIPTION appear only if a module
 * has a value for them.
 */
export function moduleColumns(
  { modules }: ShownProgress,
  list: readonly ModuleJson[],
  now: number,
): Column<ModuleJson>[] {
  const progress: Column<ModuleJson> = {
    head: 'PROGRESS',
    cell: ({ name }) => shownProgress(modules.get(name)),
    narrow: { order: 3, moves: true },
  };
  const description: Column<ModuleJson> = {
    head: 'DESCRIPTION',
    cell: (module) => oneLine(module.description ?? ''),
    narrow: { order: 1, moves: true },
  };
  const memory: Column<ModuleJson> = { head: 'MEMORY', cell: memoryCell, narrow: { order: 5 } };
  const cpu: Column<ModuleJson> = { head: 'CPU', cell: cpuCell, narrow: { order: 4 } };
  const before = [
    ...(list.some(hasNotableCpu) ? [cpu] : []),
    ...(list.some((module) => memoryCell(module) !== '') ? [memory] : []),
    ...(modules.size === 0 ? [] : [progress]),
  ];
  const after = list.some((module) => module.description !== undefined) ? [description] : [];
  const titles = new Map(list.map((module) => [module.name, titleOf(module)]));
  return columns(now, titles).flatMap((each) =>
    each.head === 'NOTE' ? [...before, each, ...after] : [each],
  );
}

/** Adds a `progress` field to each module, for machine-readable output. */
export function withProgress(
  list: readonly ModuleJson[],
  { modules }: ShownProgress,
): (ModuleJson & { readonly progress: ModuleProgress | null })[] {
  return list.map((module) => ({ ...module, progress: modules.get(module.name) ?? null }));
}

function shownProgress(progress: ModuleProgress | undefined): string {
  const eta = progress?.etaMs ?? null;
  return `${moduleProgressText(progress)}${eta === null ? '' : ` (${wholeDuration(eta)} left)`}`.trim();
}

/** Fetches the progress of a run. Errors are ignored, because progress is only informational. */
export async function progressOfRun(
  client: Client,
  runId: string,
  running: boolean,
): Promise<ShownProgress> {
  const told = running
    ? await client.call('GET /api/v1/runs/{run}/progress', { run: runId }).catch(() => undefined)
    : undefined;
  if (told === undefined) return noProgress;
  const known = told.modules.filter(
    ({ fraction, message, etaMs }) => fraction !== null || message !== '' || etaMs !== null,
  );
  return {
    etaMs: told.etaMs,
    modules: new Map(known.map(({ module, ...progress }) => [module, progress])),
  };
}

/** Formats how long the module ran, or has been running so far. */
function durationOf(module: ModuleJson, now: number): string {
  if (isExecuted(module) && module.startedAt !== null)
    return clockDuration(now - timeOf(module.startedAt));
  return module.durationMs === 0 ? '' : clockDuration(module.durationMs);
}

const columns = (now: number, titles: ReadonlyMap<string, string>): Column<ModuleJson>[] => [
  { head: 'MODULE', cell: (module) => oneLine(titleOf(module)) },
  { head: 'PHASE', cell: (module) => module.phase },
  {
    head: 'NODE',
    cell: (module) =>
      oneLine(module.copy === null ? module.node : `${module.node}+${module.copy.node}`),
    narrow: { order: 7, moves: true },
  },
  {
    head: 'ATTEMPT',
    cell: (module) => (module.attempt === 0 ? '' : String(module.attempt)),
    narrow: { order: 6 },
  },
  { head: 'DURATION', cell: (module) => durationOf(module, now) },
  {
    head: 'NOTE',
    cell: (module) =>
      oneLine(
        module.error === null
          ? withRequeues(
              module,
              withItemTitles(module.note, (name) => titles.get(name)),
            )
          : `${module.error.code}: ${module.error.message}`,
      ),
    narrow: { order: 2, moves: true },
  },
  { head: 'PEER', cell: (module) => nodeLabel('', module.nodeId).trim(), wide: true },
  { head: 'LOSSES', cell: (module) => String(module.losses), wide: true },
  { head: 'FENCE', cell: (module) => (module.fence === 0 ? '' : String(module.fence)), wide: true },
  { head: 'PRIORITY', cell: (module) => String(module.priority), wide: true },
  {
    head: 'LIMITS',
    cell: (module) => oneLine(module.limits.map(limitText).join(',')),
    wide: true,
  },
  { head: 'FILES', cell: (module) => filesCell(module), wide: true },
  { head: 'HOLDERS', cell: holders, wide: true },
  { head: 'NEEDS', cell: (module) => oneLine(module.needs.join(',')), wide: true },
];

/** Adds the requeues to a note. The note of a module that is ready again has them already. */
function withRequeues({ losses, requeues = 0, phase }: ModuleJson, note: string): string {
  if (losses + requeues === 0 || (phase === 'ready' && note !== '')) return note;
  const text = requeuesText(losses, requeues);
  return note === '' ? text : `${note}; ${text}`;
}

/** @param others The requeues for other reasons than a lost node, such as a drain. */
function requeuesText(losses: number, others: number): string {
  const all = losses + others === 1 ? 'requeued' : `requeued ${losses + others} times`;
  if (losses === 0) return all;
  if (others === 0) return `${all}: node lost`;
  return `${all}: node lost ${losses === 1 ? 'once' : `${losses} times`}`;
}

/**
 * Lists the module's artifacts. Those of a failed module are marked, because they are not results.
 */
function filesCell({ files, phase }: ModuleJson): string {
  const names = oneLine(Object.keys(files).join(','));
  return names === '' || phase === 'succeeded' ? names : `${names} (from a failed attempt)`;
}

/** Lists the nodes that store the module's artifacts, with offline nodes in parentheses. */
function holders({ files, holders: nodes }: ModuleJson): string {
  if (Object.keys(files).length === 0) return '';
  const there = nodes.some(({ alive }) => alive);
  return oneLine(
    `${there ? '' : 'lost '}${nodes.map(({ node, alive }) => (alive ? node : `(${node})`)).join(',')}`.trim(),
  );
}

function isExecuted({ phase }: Pick<ModuleJson, 'phase'>): boolean {
  return phase === 'running' || phase === 'claimed';
}

async function explainRun(
  { client, print }: Session<typeof readOptions>,
  run: string,
): Promise<void> {
  const found = await client.call('GET /api/v1/runs/{run}/explain', { run });
  print(found, found.runId, () =>
    [`run ${found.shortId}: ${oneLine(found.summary)}`, ...explainedBlocks(found)].join('\n\n'),
  );
}

/** Returns the verdict of the result cache, then one line for each change and changed file. */
function cacheLines(cache: ModuleExplanationJson['cache']): string[] {
  if (cache === undefined) return [];
  const changes = cache.changes.flatMap(({ text, files = [], moreFiles = 0 }) => [
    `    ${oneLine(text)}`,
    ...files.map(
      ({ path, change, modes }) =>
        `      ${change}: ${oneLine(path)}${modes ? ` (only its mode, from ${modes.before} to ${modes.after})` : ''}`,
    ),
    ...(moreFiles === 0 ? [] : [`      and ${moreFiles} more`]),
  ]);
  return [`  cache: ${oneLine(cache.text)}`, ...changes];
}

async function explainModule(
  { client, flags, print }: Session<typeof readOptions>,
  run: string,
  name: string,
): Promise<void> {
  const found = await client.call('GET /api/v1/runs/{run}/modules/{module}/explain', {
    run,
    module: name,
  });
  const progress =
    flags.output === 'name'
      ? undefined
      : (await progressOfRun(client, found.runId, isExecuted(found))).modules.get(found.module);
  print({ ...found, progress: progress ?? null }, found.module, () => {
    const far = progress === undefined ? [] : [`  progress: ${shownProgress(progress)}`];
    return [
      `${oneLine(found.title ?? found.module)} (${found.phase}): ${oneLine(found.summary)}`,
      ...far,
      ...cacheLines(found.cache),
      ...explainedLines(found.nodes),
      ...placementLines(found.placement),
    ].join('\n');
  });
}

/** A module that used less CPU time than this does not add a column to the table. */
const NOTABLE_CPU_MS = 1_000;

function hasNotableCpu({ cpuMs = 0, cpuAsked = 0 }: ModuleJson): boolean {
  return cpuMs >= NOTABLE_CPU_MS || cpuAsked > 1;
}

function limitText({ key, max, perMs }: Limit): string {
  if (perMs !== undefined) return `${key}:${max}/${formatDuration(perMs).replaceAll(' ', '')}`;
  return max === 1 ? key : `${key}:${max}`;
}
