/**
 * `skein runs list|view|cancel|pause|resume|rerun|rm|wait|watch|download`, and the shortcuts `ps`
 * and `cancel`.
 */
import { Option, type Command } from 'commander';
import { SkeinError } from '../../errors.ts';
import type { RunExplanationJson, RunPausedJson } from '../../io/http/views/queue.ts';
import { PAGE_LIMIT_MAX } from '../../io/http/limits.ts';
import type { ModuleJson, RunJson, RunSummaryJson } from '../../io/http/views/runs.ts';
import type { RunListJson } from '../../io/http/views/run-lists.ts';
import type { RunPipelineJson } from '../../io/http/views/specs.ts';
import { addDownload } from '../download/download.ts';
import { addRerun } from './rerun.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { checkLogs, followRun } from '../client/follow.ts';
import { age, clock, oneLine, painter, pausedText, timeOf } from '../output/format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { moduleColumns, progressOfRun, withProgress } from './module.ts';
import { outputOption, printData, printList, printOne, type Format } from '../output/output.ts';
import {
  durationOf,
  explainedBlocks,
  failureBlocks,
  memoryBlock,
  policyLine,
  summaryBlock,
} from '../output/render.ts';
import { newRequestKey } from '../client/request-key.ts';
import { table, type Column } from '../output/table.ts';
import {
  action,
  clientFor,
  duration,
  moment,
  wholeNumber,
  withNode,
  type AddVerb,
  type VerbContext,
} from '../verb.ts';
import { sendWrite, withAdvice, withWrite, type WriteFlags } from '../client/write.ts';
import { waitForRun } from './wait.ts';

/** The default of `--limit`. */
const RUNS_LISTED = 20;
const phases = ['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled'];

interface ListFlags extends EndpointFlags {
  readonly output: Format;
  readonly limit: number;
  readonly phase?: string;
  readonly status?: string;
  readonly name?: string;
  readonly since?: (now: number) => number;
}

interface ShowFlags extends WriteFlags {
  readonly output: Format;
  readonly reason?: string;
  readonly timeout?: number;
  readonly placeTimeout?: number;
  readonly wait?: boolean;
  readonly strong?: boolean;
  readonly pipeline?: boolean;
  readonly logs?: boolean;
}

export const addRuns: AddVerb = (program, context) => {
  const runs = program.command('runs').description('look at runs');
  addList(runs.command('list').alias('ls').description('runs, newest first'), context);
  withNode(
    runs.command('view <run>').description('one run with its modules').addOption(outputOption()),
  )
    .option('--strong', 'as of now, from the leader')
    .option('--pipeline', 'the pipeline file that it was made of, as it was written')
    .action(
      action(context, (run: string, flags: ShowFlags) =>
        flags.pipeline === true
          ? viewPipeline(context.io, run, flags)
          : view(context.io, run, flags),
      ),
    );
  addCancel(runs.command('cancel <run>').description('cancel a run'), context);
  addPause(
    runs
      .command('pause <run>')
      .description('execute nothing new of a run; what is under way goes on')
      .option('--reason <text>', 'kept with the pause'),
    context,
    'pause',
  );
  addPause(runs.command('resume <run>').description('go on with a paused run'), context, 'resume');
  addRerun(runs, context);
  withNode(
    runs
      .command('rm <run...>')
      .description('forget finished runs, with what is known of their modules')
      .addOption(outputOption()),
  ).action(
    action(context, (names: string[], flags: ShowFlags) => remove(context.io, names, flags)),
  );
  withNode(
    runs.command('watch <run>').description('follow a run to its end').addOption(outputOption()),
  )
    .option('--logs', 'show what its modules print, too')
    .addOption(
      new Option('--timeout <duration>', 'stop following after this long (exit 124)').argParser(
        duration,
      ),
    )
    .addOption(
      new Option(
        '--place-timeout <duration>',
        'exit 5 when no node takes a module for this long',
      ).argParser(duration),
    )
    .action(action(context, (run: string, flags: ShowFlags) => watch(context.io, run, flags)));
  withNode(
    runs
      .command('wait <run>')
      .description('wait until a run has ended; the exit code tells how')
      .addOption(outputOption('name')),
  )
    .addOption(
      new Option('--timeout <duration>', 'wait this long at most (exit 124)').argParser(duration),
    )
    .option('--no-wait', 'only look: exit 8 if it has not ended')
    .action(action(context, (run: string, flags: ShowFlags) => wait(context.io, run, flags)));
  addDownload(runs, context);
};

export const addShortCuts: AddVerb = (program, context) => {
  addList(program.command('ps').description('short for runs list'), context);
  addCancel(program.command('cancel <run>').description('short for runs cancel'), context);
};

function addList(command: Command, context: VerbContext): void {
  withNode(command.addOption(outputOption()))
    .addOption(
      new Option('--limit <n>', 'at most this many')
        .argParser(wholeNumber(1, PAGE_LIMIT_MAX))
        .default(RUNS_LISTED),
    )
    .option('--name <name>', 'only those of this pipeline; * stands for any characters')
    .addOption(
      new Option(
        '--since <time>',
        'only those submitted since then: 7d, 2h, or a date such as 2026-03-01',
      ).argParser(moment),
    )
    .addOption(new Option('--phase <phase>', 'only those').choices(phases))
    .addOption(
      new Option('--status <status>', 'only those').choices([
        'pending',
        'running',
        'completed',
        'failed',
      ]),
    )
    .action(action(context, (flags: ListFlags) => list(context.io, flags)));
}

function addCancel(command: Command, context: VerbContext): void {
  withWrite(command.addOption(outputOption()))
    .option('--reason <text>', 'kept with the run')
    .action(action(context, (run: string, flags: ShowFlags) => cancel(context.io, run, flags)));
}

function addPause(command: Command, context: VerbContext, verb: 'pause' | 'resume'): void {
  withWrite(command.addOption(outputOption())).action(
    action(context, (run: string, flags: ShowFlags) => pause(context.io, run, verb, flags)),
  );
}

function runColumns(runs: readonly RunSummaryJson[], now: number): Column<RunSummaryJson>[] {
  const waits = runs.some(isWaiting);
  return [
    { head: 'RUN', cell: (run) => run.shortId },
    { head: 'NAME', cell: (run) => oneLine(run.name) },
    { head: 'PHASE', cell: (run) => run.phase },
    {
      head: 'MODULES',
      cell: ({ modules }) =>
        `${modules.succeeded + modules.failed + modules.cancelled + modules.skipped}/${modules.total}`,
    },
    {
      head: 'DURATION',
      cell: (run) => (run.startedAt === null ? '' : clock(durationOf(run, now))),
    },
    { head: 'AGE', cell: (run) => age(now - timeOf(run.submittedAt)) },
    { head: 'PRIORITY', cell: (run) => String(run.priority), wide: true },
    { head: 'SUBMITTED', cell: (run) => run.submittedAt ?? '', wide: true },
    { head: 'ID', cell: (run) => run.runId, wide: true },
    {
      head: 'REASON',
      cell: (run) => oneLine(run.paused?.reason ?? run.reason),
      wide: !waits,
    },
  ];
}

/** Whether the run is waiting for another run in its concurrency group. */
function isWaiting({ concurrency }: RunSummaryJson): boolean {
  return (concurrency?.waitsFor ?? '') !== '';
}

async function list(io: CliIo, flags: ListFlags): Promise<ExitCode> {
  const query = new URLSearchParams({ limit: String(flags.limit) });
  if (flags.phase !== undefined) query.set('phase', flags.phase);
  if (flags.status !== undefined) query.set('status', flags.status);
  if (flags.name !== undefined) query.set('name', flags.name);
  if (flags.since !== undefined) query.set('since', new Date(flags.since(io.now())).toISOString());
  const whole = await clientFor(io, flags).get<RunListJson>(`/api/v1/runs?${query.toString()}`);
  printList(io, flags.output, {
    whole,
    rows: whole.runs,
    columns: runColumns(whole.runs, io.now()),
    name: (run) => run.runId,
    empty: 'No runs.',
  });
  if (whole.nextCursor !== null && (flags.output === 'table' || flags.output === 'wide'))
    line(io.stderr, `${whole.count} runs in all; --limit shows more.`);
  return exitCodes.ok;
}

async function viewPipeline(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  const found = await clientFor(io, flags).get<RunPipelineJson>(
    `/api/v1/runs/${encodeURIComponent(run)}/pipeline`,
  );
  const { text, name } = found;
  if (text === null)
    throw new SkeinError('RUN_SPEC_GONE', `Run ${run} (${name}) was not made of a pipeline file`, {
      hint: `See what it was made of: skein runs view ${run} -o json`,
    });
  if (flags.output === 'json' || flags.output === 'yaml' || flags.output === 'jsonl')
    printData(io, flags.output, found);
  else io.stdout.writeData(text.endsWith('\n') ? text : `${text}\n`);
  return exitCodes.ok;
}

async function view(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const found = await client.get<RunJson>(
    `/api/v1/runs/${encodeURIComponent(run)}${flags.strong === true ? '?consistency=strong' : ''}`,
  );
  const people = flags.output === 'table' || flags.output === 'wide';
  const explained =
    people && found.modules.ready > 0
      ? await client.get<RunExplanationJson>(
          `/api/v1/runs/${encodeURIComponent(found.runId)}/explain`,
        )
      : undefined;
  const progress = await progressOfRun(
    client,
    found.runId,
    flags.output !== 'name' && found.modules.claimed > 0,
  );
  const whole = {
    ...found,
    etaMs: progress.etaMs,
    moduleList: withProgress(found.moduleList, progress),
  };
  printOne(io, flags.output, whole, found.runId, () =>
    describeRun(
      io,
      found,
      explained,
      moduleColumns(progress, found.moduleList, io.now()),
      flags.output === 'wide',
    ),
  );
  return exitCodes.ok;
}

function describeRun(
  io: CliIo,
  run: RunJson,
  explained: RunExplanationJson | undefined,
  columns: Column<ModuleJson>[],
  wide: boolean,
): string {
  const paint = painter(hasColour(io, io.stdout));
  const now = io.now();
  const policy = policyLine(run, now, paint);
  const head = [
    `run ${run.shortId} ${oneLine(run.name)} (${run.runId})`,
    ...(policy === '' ? [] : [policy]),
  ].join('\n');
  const blocks = [
    head,
    table(run.moduleList, columns, wide),
    ...failureBlocks(run, paint),
    ...(explained === undefined ? [] : explainedBlocks(explained)),
    ...memoryBlock(run),
    summaryBlock(run, now, paint),
  ];
  return blocks.join('\n\n');
}

function watch(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  checkLogs(flags);
  return followRun(clientFor(io, flags), io, run, {
    format: flags.output,
    timeoutMs: flags.timeout,
    placeTimeoutMs: flags.placeTimeout,
    logs: flags.logs,
  });
}

async function pause(
  io: CliIo,
  run: string,
  verb: 'pause' | 'resume',
  flags: ShowFlags,
): Promise<ExitCode> {
  const body = flags.reason === undefined ? {} : { reason: flags.reason };
  const found = await sendWrite<RunPausedJson>(
    io,
    clientFor(io, flags),
    `/api/v1/runs/${encodeURIComponent(run)}:${verb}`,
    { body, requestKey: flags.requestKey },
  );
  printOne(io, flags.output, found, found.runId, () => {
    const which = `run ${found.shortId} ${oneLine(found.name)}`;
    if (verb === 'resume') return `${which} ${found.changed ? 'goes on' : 'was not paused'}`;
    const before =
      found.changed || found.paused === null
        ? ''
        : ` already, ${pausedText(found.paused, io.now())}`;
    return `${which} is paused${before}: nothing new of it is executed, what is under way goes on`;
  });
  return exitCodes.ok;
}

async function remove(io: CliIo, names: readonly string[], flags: ShowFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  // Resolve all names first, because `latest` or an ID prefix may match a different run after a
  // removal.
  const found = new Map<string, RunSummaryJson>();
  for (const name of names) {
    const run = await client.get<RunJson>(`/api/v1/runs/${encodeURIComponent(name)}`);
    const { moduleList: _modules, policy: _policy, params: _params, ...summary } = run;
    found.set(run.runId, summary);
  }
  for (const [runId, before] of found) {
    const path = `/api/v1/runs/${encodeURIComponent(runId)}`;
    const headers = { 'idempotency-key': newRequestKey(io.now()) };
    const answer = await client
      .delete<Partial<RunSummaryJson>>(path, { headers })
      .catch((error: unknown) => {
        throw withAdvice(error, 'Repeating the command with the id of the run is safe.');
      });
    // The response to a retried request contains only the run ID.
    const summary = { ...before, ...answer };
    printOne(
      io,
      flags.output,
      summary,
      summary.runId,
      () => `run ${summary.shortId} ${oneLine(summary.name)} is removed`,
    );
  }
  return exitCodes.ok;
}

async function cancel(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  const body = flags.reason === undefined ? {} : { reason: flags.reason };
  const summary = await sendWrite<RunSummaryJson>(
    io,
    clientFor(io, flags),
    `/api/v1/runs/${encodeURIComponent(run)}:cancel`,
    { body, requestKey: flags.requestKey },
  );
  printOne(io, flags.output, summary, summary.runId, () =>
    summary.finishedAt === null
      ? `run ${summary.shortId} ${oneLine(summary.name)} is cancelled, and cleans up: cancel it once more${flags.requestKey === undefined ? '' : ' with a new request key'} to end that, too`
      : `run ${summary.shortId} ${oneLine(summary.name)} is ${summary.phase}`,
  );
  return exitCodes.ok;
}

async function wait(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  const { ending, view: found } = await waitForRun(clientFor(io, flags), io, run, {
    wait: flags.wait !== false,
    timeoutMs: flags.timeout,
  });
  printOne(io, flags.output, found, `${found.shortId} ${found.phase}`, () =>
    summaryBlock(found, io.now(), painter(hasColour(io, io.stdout))),
  );
  return ending;
}
