/** `skein queue [stats|pause|resume|cancel|placement]`: inspects and controls the cluster-wide queue. */
import type { Command } from 'commander';
import { shortSpan } from '../../core/text/duration.ts';
import { commaList } from '../../core/text/list.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import type { ActiveRunsJson, QueueJson, TaskListJson } from '../../http/views/queue.ts';
import { usageError } from '../../errors.ts';
import { placementPolicies } from '../../core/cell/spec/policy.ts';
import { oneLine, painter, pausedText, timeOf } from '../output/format.ts';
import { hasColour, line } from '../io.ts';
import type { Paint } from '../output/render.ts';
import { table, type Column } from '../output/table.ts';
import { defineCommand } from '../command.ts';
import { readOptions, writeOptions } from '../options.ts';
import { isHumanReadable } from '../output/output.ts';
import { warnIfUndone } from '../client/writes/undone-write.ts';
import { askActiveRuns, askTasks, NO_TASKS } from '../client/waits/active-runs.ts';
import { drainedRows, formatRows, waitingRows, type Row } from '../output/work-rows.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { backlogRows, pausedTaskRows, taskTable } from '../output/task-table.ts';
import { groupedCount } from '../../core/text/count.ts';

const stats = defineCommand({
  usage: 'stats',
  isDefault: true,
  summary: 'Show queued work, free slots and held limits',
  details: [
    'Running, ready and waiting modules are counted by priority. A delayed module is ready, but waits for its next attempt. Succeeded and failed modules are counted in all retained runs. The output also lists the jobs of each task, the holders of each `mutex` and `limit`, why runs wait, and the drained nodes. `-o name` prints `running` or `paused`.',
  ],
  examples: [['Show the queue', 'skein queue stats']],
  options: readOptions,
  async run({ io, client, flags, print, command }) {
    if (command.args.length > 0) await refuseWords(command.parent!, command.args);
    const queue = await client.call('GET /api/v1/queue');
    const [active, tasks] = isHumanReadable(flags.output)
      ? await Promise.all([askActiveRuns(client), askTasks(client)])
      : [undefined, NO_TASKS];
    print(queue, stateOf(queue), () =>
      describe(queue, active, tasks, io.now(), painter(hasColour(io, io.stdout))),
    );
    if (queue.limitsCount > queue.limits.length && isHumanReadable(flags.output))
      line(io.stderr, `${queue.limitsCount} limits are held in total.`);
  },
});

const TASK_ARGUMENT = { task: 'The name of a task, as `skein queue` lists it' };

const pause = defineCommand({
  usage: 'pause [task]',
  summary: 'Pause scheduling in the whole cluster, or for one task',
  arguments: TASK_ARGUMENT,
  details: [
    'No new modules are started. Modules that are already running continue, and their results count.',
  ],
  reference: 'src/cli/commands/queue-pause.md',
  examples: [
    ['Pause the cluster for maintenance', 'skein queue pause --reason maintenance'],
    ['Hold the jobs of one task', 'skein queue pause sync --reason "their API is down"'],
  ],
  options: { '--reason <text>': 'Record a reason for the pause', ...writeOptions },
  async run({ io, write, flags, print }, task) {
    const body = { reason: flags.reason };
    const queue = await (task === undefined
      ? write('POST /api/v1/queue:pause', { body })
      : write('POST /api/v1/queue/tasks/{task}:pause', { task: checkedTask(task), body }));
    const undone = await warnIfUndone(
      { io, flags },
      `${subjectOf(task)} is not paused`,
      () => queue.paused === null,
    );
    const before =
      queue.changed || queue.paused === null
        ? ''
        : ` already, ${pausedText(queue.paused, io.now())}`;
    const running = task === undefined ? 'running modules' : 'executing jobs';
    const text = `${subjectOf(task)} is paused${before}: ${running} continue, but no new ones start`;
    print(queue, stateOf(queue), undone ?? text);
  },
});

const resume = defineCommand({
  usage: 'resume [task]',
  summary: 'Resume scheduling in the whole cluster, or for one task',
  arguments: TASK_ARGUMENT,
  examples: [
    ['Resume after a pause', 'skein queue resume'],
    ['Resume one task', 'skein queue resume sync'],
  ],
  options: writeOptions,
  async run({ io, write, flags, print }, task) {
    const queue = await (task === undefined
      ? write('POST /api/v1/queue:resume')
      : write('POST /api/v1/queue/tasks/{task}:resume', { task: checkedTask(task) }));
    const undone = await warnIfUndone(
      { io, flags },
      `${subjectOf(task)} is paused`,
      () => queue.paused !== null,
    );
    print(
      queue,
      stateOf(queue),
      undone ?? `${subjectOf(task)} was ${queue.changed ? 'resumed' : 'not paused'}`,
    );
  },
});

/** A million jobs take hundreds of log entries, and so longer than other writes may. */
const CANCEL_MS_MAX = 15 * 60_000;

const cancel = defineCommand({
  usage: 'cancel <task>',
  summary: 'Cancel all waiting jobs of a task',
  arguments: TASK_ARGUMENT,
  details: [
    'This cancels the ready and delayed jobs, including those that wait for a retry. Executing jobs continue, and new ones are still accepted.',
    'A cancelled job keeps its key, and its `result()` fails with `RUN_CANCELLED`. In a backlog of more than a few hundred, most of them lose their input, so they are not listed and cannot be rerun.',
  ],
  examples: [['Stop a newsletter', 'skein queue cancel newsletter --reason "wrong link"']],
  options: { '--reason <text>': 'Record a reason for the cancel', ...writeOptions },
  async run({ write, flags, print }, task) {
    if (task === '')
      throw usageError('the name of the task is empty', 'Run `skein queue` to list the tasks.');
    const body = { reason: flags.reason };
    const answer = await write('POST /api/v1/queue/tasks/{task}:cancel', {
      task,
      body,
      writeMs: CANCEL_MS_MAX,
    });
    const jobs = groupedCount(answer.cancelled, 'waiting job');
    print(answer, String(answer.cancelled), `cancelled ${jobs} of ${subjectOf(task)}`);
  },
});

const placement = defineCommand({
  usage: 'placement [policy]',
  summary: 'Show or set how the cluster chooses a node for each module',
  details: [
    '`least-loaded`, the default, chooses the node with the largest share of free slots. `round-robin` uses the nodes in turn. `packed` fills one node before the next, so that idle nodes can sleep. Requirements, `affinity` and large inputs take precedence, and running modules stay where they are.',
  ],
  arguments: { policy: '`least-loaded`, `round-robin` or `packed`' },
  reference: 'src/cli/commands/queue-placement.md',
  examples: [
    ['Show the policy', 'skein queue placement'],
    ['Use as few nodes as possible', 'skein queue placement packed'],
  ],
  options: writeOptions,
  async run({ client, write, print }, given) {
    const policy = placementPolicies.find((one) => one === given);
    if (given !== undefined && policy === undefined)
      throw usageError(
        `there is no placement policy ${JSON.stringify(given)}`,
        `Use one of ${placementPolicies.join(', ')}.`,
      );
    const answer =
      policy === undefined
        ? await client.call('GET /api/v1/queue/placement')
        : await write('PUT /api/v1/queue/placement', { body: { policy } });
    print(answer, answer.policy, `the placement policy is ${answer.policy}`);
  },
});

export const queueCommand = defineCommand({
  usage: 'queue',
  summary: 'Inspect, pause and resume the cluster-wide queue',
  details: ['Without a subcommand, this runs `skein queue stats`.'],
  subcommands: [stats, pause, resume, cancel, placement],
});

function subjectOf(task: string | undefined): string {
  return task === undefined ? 'the queue' : `the task ${oneLine(task)}`;
}

/** An empty name usually comes from a shell variable that is not set. */
function checkedTask(task: string): string {
  if (task !== '') return task;
  throw usageError('the name of the task is empty', 'For the whole queue, leave it out.');
}

function stateOf({ paused }: Pick<QueueJson, 'paused'>): string {
  return paused === null ? 'running' : 'paused';
}

/**
 * Reports an unknown subcommand of `queue`, which commander passes as an argument to the default
 * subcommand `stats`.
 */
async function refuseWords(queue: Command, words: readonly string[]): Promise<never> {
  if (queue.args[0] === 'stats')
    queue.error(`error: too many arguments for 'stats': ${words.join(' ')}`, {
      code: 'commander.excessArguments',
    });
  const { suggest } = await import('../../pipeline/text/suggest.ts');
  const [word = ''] = words;
  const meant = suggest(
    word,
    queue.commands.map((command) => command.name()),
  );
  queue.error(
    `error: unknown command '${word}'${meant === undefined ? '' : `\n(Did you mean ${meant}?)`}`,
    { code: 'commander.unknownCommand' },
  );
}

const priorityColumns: Column<QueueJson['priorities'][number]>[] = [
  { head: 'PRIORITY', cell: (row) => String(row.priority) },
  { head: 'RUNNING', cell: (row) => String(row.claimed) },
  { head: 'READY', cell: (row) => String(row.ready) },
  { head: 'WAITING', cell: (row) => String(row.waiting) },
];

const waitingColumns: Column<NonNullable<QueueJson['waitingRuns']>[number]>[] = [
  { head: 'RUN', cell: ({ shortId }) => shortId },
  { head: 'NAME', cell: (run) => oneLine(runTitle(run)) },
  { head: 'WAITS', cell: ({ waits }) => oneLine(waits).replace(/^waits /, '') },
];

const userColumns: Column<NonNullable<QueueJson['users']>[number]>[] = [
  { head: 'USER', cell: ({ kind, name }) => oneLine(`${kind} ${name}`).trimEnd() },
  { head: 'SLOTS', cell: ({ slots, slotsMax }) => `${slots}${slotsMax ? `/${slotsMax}` : ''}` },
  { head: 'RUNS', cell: ({ runs }) => String(runs) },
  { head: 'READY', cell: ({ ready }) => String(ready) },
];

const limitColumns: Column<QueueJson['limits'][number]>[] = [
  { head: 'LIMIT', cell: (row) => oneLine(row.key) },
  { head: 'HELD', cell: (row) => (row.max === 0 ? String(row.held) : `${row.held}/${row.max}`) },
  {
    head: 'BY',
    cell: ({ holders, held }) => {
      const names = holders.map(({ text }) => oneLine(text));
      return commaList(names, HOLDERS_SHOWN_MAX, held);
    },
  },
];
const HOLDERS_SHOWN_MAX = 3;
const HEAD_WIDTH = 9;

function describe(
  queue: QueueJson,
  active: ActiveRunsJson | undefined,
  { tasks, warnings }: TaskListJson,
  now: number,
  paint: Paint,
): string {
  const { modules, slots, oldest } = queue;
  const { delayed, completed, failed } = modules;
  const rows: Row[] = [
    [
      'Queue',
      queue.paused === null
        ? paint('green', 'running')
        : paint('yellow', `paused ${pausedText(queue.paused, now)}`),
    ],
    [
      'Runs',
      `${queue.runs} active${queue.delayedJobs ? `, ${queue.delayedJobs} of them delayed jobs` : ''}${queue.pausedRunsCount === 0 ? '' : `, ${queue.pausedRunsCount} of them paused: ${queue.pausedRuns.map(({ shortId }) => shortId).join(', ')}`}`,
    ],
    [
      'Modules',
      `${modules.claimed} running, ${modules.ready} ready${delayed === 0 ? '' : ` (${delayed} delayed)`}, ${modules.waiting} waiting for dependencies`,
    ],
    ['Ended', `${completed} succeeded, ${failed} failed`],
    ['Slots', `${slots.free} of ${slots.total} free`],
  ];
  if (oldest !== null)
    rows.push([
      'Oldest',
      `${oneLine(oldest.title ?? oldest.module)} of run ${oldest.shortId} has been ready for ${shortSpan(now - timeOf(oldest.since))}: skein module explain ${oldest.shortId} ${shellQuote(oneLine(oldest.module))}`,
    ]);
  if (active !== undefined) rows.push(...waitingRows(active, paint), ...drainedRows(active, paint));
  rows.push(...pausedTaskRows(tasks, now, paint), ...backlogRows(warnings, paint));
  const blocks = [formatRows(rows, HEAD_WIDTH)];
  if (tasks.length > 0) blocks.push(taskTable(tasks));
  const named = new Set(active?.waiting.map(({ runs }) => runs[0]!.runId));
  const others = (queue.waitingRuns ?? []).filter(({ runId }) => !named.has(runId));
  if (others.length > 0) blocks.push(table(others, waitingColumns, false));
  if (queue.priorities.length > 0) blocks.push(table(queue.priorities, priorityColumns, false));
  if (queue.users !== undefined) blocks.push(table(queue.users, userColumns, false));
  if (queue.limits.length > 0) blocks.push(table(queue.limits, limitColumns, false));
  return blocks.join('\n\n');
}
