/**
 * `skein runs list|view|cancel|pause|resume|rerun|rm|wait|watch|download`, and the shortcuts `ps`
 * and `cancel`.
 */
import { Option, type Command } from 'commander';
import type { RunPausedJson } from '../../http/views/queue.ts';
import type { RunJson, RunSummaryJson } from '../../http/views/runs.ts';
import { addDownload } from '../download/command.ts';
import { downloadAfter, outputDirectory } from '../download/results.ts';
import { addRerun } from './rerun.ts';
import { addResults } from './runs/results.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { checkLogs, followRun } from '../client/follow.ts';
import { oneLine, painter, pausedText } from '../output/format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { outputOption, printOne, type Format } from '../output/output.ts';
import { summaryBlock } from '../output/render.ts';
import { newRequestKey } from '../client/request-key.ts';
import {
  action,
  clientFor,
  duration,
  withNode,
  type AddCommand,
  type CommandContext,
} from '../command.ts';
import { sendWrite, withAdvice, withWrite, type WriteFlags } from '../client/write.ts';
import { failureBlocks } from '../output/failures.ts';
import { waitForRun } from './wait.ts';
import { type ViewFlags, viewPipeline, view } from './runs/view.ts';
import { addList } from './runs/list.ts';
import { addAnswers } from './automation/answers.ts';
import { getAvailable, printedIncomplete } from '../client/available.ts';
import type { Client } from '../client/client.ts';
import { isSkeinError } from '../../errors.ts';

interface ShowFlags extends WriteFlags {
  readonly output: Format;
  readonly reason?: string;
  readonly timeout?: number;
  readonly placeTimeout?: number;
  readonly wait?: boolean;
  readonly logs?: boolean;
  readonly out?: string;
}

export const addRuns: AddCommand = (program, context) => {
  const runs = program.command('runs').document({
    summary: 'List, inspect and control runs',
  });
  addList(
    runs
      .command('list')
      .alias('ls')
      .document({
        summary: 'List runs, newest first',
        examples: [
          ['List the most recent runs', 'skein runs list'],
          ['List the failed runs of the last week', 'skein runs list --phase failed --since 7d'],
        ],
      }),
    context,
  );
  withNode(
    runs
      .command('view <run>')
      .document({
        summary: 'Show a run and its modules',
        examples: [
          ['Show the most recent run', 'skein runs view latest'],
          ['Print the pipeline file of a run', 'skein runs view 7f01 --pipeline'],
        ],
      })
      .addOption(outputOption()),
  )
    .option('--strong', 'Read from the leader, so that the data is up to date')
    .option('--pipeline', 'Print the pipeline file that the run was submitted from')
    .action(
      action(context, (run: string, flags: ViewFlags) =>
        flags.pipeline === true
          ? viewPipeline(context.io, run, flags)
          : view(context.io, run, flags),
      ),
    );
  addCancel(
    runs.command('cancel <run>').document({
      summary: 'Cancel a run',
      details: [
        'Running modules are stopped. Clean-up modules, whose condition is `always()` or `cancelled()`, still run. Cancel the run a second time to stop them too.',
      ],
      examples: [
        ['Cancel a run and record why', 'skein runs cancel 7f01 --reason "wrong branch"'],
        [
          'Cancel all running runs',
          'skein runs list --phase running -o name | xargs -n1 skein runs cancel',
        ],
      ],
    }),
    context,
  );
  addPause(
    runs
      .command('pause <run>')
      .document({
        summary: 'Pause a run',
        details: [
          'No new modules of the run are started. Modules that are already running continue, and their results count.',
        ],
        examples: [['Pause a run and record why', 'skein runs pause 7f01 --reason "disk full"']],
      })
      .option('--reason <text>', 'Record a reason for the pause'),
    context,
    'pause',
  );
  addPause(
    runs.command('resume <run>').document({
      summary: 'Resume a paused run',
      examples: [['Resume a run', 'skein runs resume 7f01']],
    }),
    context,
    'resume',
  );
  addAnswers(runs, context);
  addResults(runs, context);
  addRerun(runs, context);
  withNode(
    runs
      .command('rm <run...>')
      .document({
        summary: 'Delete finished runs and their module results',
        examples: [['Delete two runs', 'skein runs rm 7f01 8a2c']],
      })
      .addOption(outputOption()),
  ).action(
    action(context, (names: string[], flags: ShowFlags) => remove(context.io, names, flags)),
  );
  withNode(
    runs
      .command('watch <run>')
      .document({
        summary: 'Follow a run until it finishes',
        details: ['The display, Ctrl-C, `--out` and the exit code work as in `skein run`.'],
        examples: [
          ['Follow the most recent run and stream its output', 'skein runs watch latest --logs'],
        ],
      })
      .addOption(outputOption()),
  )
    .option('--logs', 'Stream the output of the modules')
    .option('--out <dir>', 'Download the final artifacts to this directory')
    .addOption(
      new Option(
        '--timeout <duration>',
        'Exit with code 124 after this long; the run continues',
      ).argParser(duration),
    )
    .addOption(
      new Option(
        '--place-timeout <duration>',
        'Exit with code 5 if no module can be scheduled for this long; the run stays queued',
      ).argParser(duration),
    )
    .action(action(context, (run: string, flags: ShowFlags) => watch(context.io, run, flags)));
  withNode(
    runs
      .command('wait <run>')
      .document({
        summary: 'Wait for a run to finish',
        details: [
          'The exit code is 0 if the run succeeded, and 1 if it failed or was cancelled. The failures of a failed run are reported on stderr.',
        ],
        examples: [
          ['Wait for up to an hour', 'skein runs wait 7f01 --timeout 1h'],
          ['Check whether a run has finished', 'skein runs wait 7f01 --no-wait'],
        ],
      })
      .addOption(outputOption('name')),
  )
    .addOption(
      new Option(
        '--timeout <duration>',
        'Exit with code 124 after this long; the run continues',
      ).argParser(duration),
    )
    .option('--no-wait', 'Return immediately, with exit code 8 if the run has not finished')
    .action(action(context, (run: string, flags: ShowFlags) => wait(context.io, run, flags)));
  addDownload(runs, context);
};

export const addShortCuts: AddCommand = (program, context) => {
  addList(
    program.command('ps').document({
      summary: 'List runs (shortcut for `runs list`)',
      examples: [['List the runs in progress', 'skein ps --phase running']],
    }),
    context,
  );
  addCancel(
    program.command('cancel <run>').document({
      summary: 'Cancel a run (shortcut for `runs cancel`)',
      examples: [['Cancel the most recent run', 'skein cancel latest']],
    }),
    context,
  );
};

function addCancel(command: Command, context: CommandContext): void {
  withWrite(command.addOption(outputOption()))
    .option('--reason <text>', 'Record a reason for the cancellation')
    .action(action(context, (run: string, flags: ShowFlags) => cancel(context.io, run, flags)));
}

function addPause(command: Command, context: CommandContext, verb: 'pause' | 'resume'): void {
  withWrite(command.addOption(outputOption())).action(
    action(context, (run: string, flags: ShowFlags) => pause(context.io, run, verb, flags)),
  );
}

async function watch(io: CliIo, name: string, flags: ShowFlags): Promise<ExitCode> {
  checkLogs(flags);
  const folder = await outputDirectory(io, flags);
  const client = clientFor(io, flags);
  // `latest` may be another run by the time of the download.
  const run =
    folder === undefined
      ? name
      : (await getAvailable<RunJson>(client, `/api/v1/runs/${encodeURIComponent(name)}`)).runId;
  const ending = await followRun(client, io, run, {
    format: flags.output,
    timeoutMs: flags.timeout,
    placeTimeoutMs: flags.placeTimeout,
    logs: flags.logs,
  });
  return downloadAfter(io, client, ending, { run, folder });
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
    if (verb === 'resume') return `${which} ${found.changed ? 'was resumed' : 'was not paused'}`;
    const before =
      found.changed || found.paused === null
        ? ''
        : ` already, ${pausedText(found.paused, io.now())}`;
    return `${which} is paused${before}: running modules continue, but no new ones start`;
  });
  return exitCodes.ok;
}

type Removable = Pick<RunSummaryJson, 'runId' | 'shortId' | 'name'>;

async function findRemovable(client: Client, name: string): Promise<Removable> {
  const path = `/api/v1/runs/${encodeURIComponent(name)}`;
  try {
    const {
      moduleList: _modules,
      policy: _policy,
      params: _params,
      spelledParams: _spelled,
      logsComplete: _complete,
      ...summary
    } = await getAvailable<RunJson>(client, path);
    return summary;
  } catch (error) {
    // A full node cannot fetch the run's values, and removing runs is how space is freed.
    if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
    const { runId, shortId } = await client.get<Omit<Removable, 'name'>>(`${path}/explain`);
    return { runId, shortId, name: '' };
  }
}

async function remove(io: CliIo, names: readonly string[], flags: ShowFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  // Resolve all names first, because `latest` or an ID prefix may match a different run after a
  // removal.
  const found = new Map<string, Removable>();
  for (const name of names) {
    const summary = await findRemovable(client, name);
    found.set(summary.runId, summary);
  }
  for (const [runId, before] of found) {
    const path = `/api/v1/runs/${encodeURIComponent(runId)}`;
    const headers = { 'idempotency-key': newRequestKey(io.now()) };
    const answer = await client
      .delete<Partial<RunSummaryJson>>(path, { headers })
      .catch((error: unknown) => {
        throw withAdvice(error, 'Repeating the command with the run ID is safe.');
      });
    // The response to a retried request contains only the run ID.
    const summary = { ...before, ...answer };
    printOne(
      io,
      flags.output,
      summary,
      summary.runId,
      () => `run ${summary.shortId} ${oneLine(summary.name)} was removed`,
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
      ? `run ${summary.shortId} ${oneLine(summary.name)} is cancelled and is cleaning up; cancel it again${flags.requestKey === undefined ? '' : ' with a new request key'} to stop the clean-up`
      : `run ${summary.shortId} ${oneLine(summary.name)} is ${summary.phase}`,
  );
  return exitCodes.ok;
}

async function wait(io: CliIo, run: string, flags: ShowFlags): Promise<ExitCode> {
  const { ending, view: found } = await waitForRun(clientFor(io, flags), io, run, {
    wait: flags.wait !== false,
    timeoutMs: flags.timeout,
  });
  const report = (output: CliIo['stdout']): string => {
    const paint = painter(hasColour(io, output));
    return [...failureBlocks(found, paint), summaryBlock(found, io.now(), paint)].join('\n\n');
  };
  // Scripts read the one line on stdout, so the reasons for a failure go to stderr.
  if (flags.output === 'name' && found.phase === 'failed') line(io.stderr, report(io.stderr));
  printOne(io, flags.output, found, `${found.shortId} ${found.phase}`, () => report(io.stdout));
  return printedIncomplete(io, flags.output, found) ? exitCodes.runFailed : ending;
}
