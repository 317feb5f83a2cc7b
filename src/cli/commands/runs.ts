/**
 * `skein runs list|history|view|cancel|pause|resume|rerun|rm|wait|watch|download`, and the shortcuts `ps`
 * and `cancel`.
 */
import { runTitle } from '../../core/text/run-title.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { download } from '../download/command.ts';
import { downloadAfter, outputDirectory } from '../download/results.ts';
import { rerun } from './rerun.ts';
import { results } from './runs/results.ts';
import { summaries } from './runs/summary.ts';
import { exitCodes } from '../exit-codes.ts';
import { checkLogs, followOptionsOf, followRun } from '../client/following/follow.ts';
import { oneLine, painter, pausedText } from '../output/format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { summaryBlock } from '../output/render.ts';
import { failureBlocks } from '../output/failures.ts';
import { waitForRun } from './wait.ts';
import { view } from './runs/view.ts';
import { history } from '../../features/history/cli/history.ts';
import { findExpiredRun } from '../../features/history/cli/client.ts';
import { list } from './runs/list.ts';
import { keep, kept, release } from './runs/keep.ts';
import { approve, reject, signal } from './automation/answers.ts';
import { availableRun, printedIncomplete } from '../client/available.ts';
import { withNamedRun } from '../client/names/named-run.ts';
import type { Client } from '../../client/client.ts';
import { SkeinError, isSkeinError } from '../../errors.ts';
import { defineCommand, type CommandRow } from '../command.ts';
import {
  connectionOptions,
  logsOption,
  outOption,
  outputAs,
  readOptions,
  timeoutOption,
  timeoutOptions,
  writeOptions,
} from '../options.ts';
import { formats } from '../output/output.ts';
import { warnIfUndone } from '../client/writes/undone-write.ts';
import { failureAdvice } from '../hints/failure-advice.ts';
import { isFailedJob } from '../client/is-job.ts';
import { SeveralRuns, type RunWrite } from './runs/several.ts';

const cancel = defineCommand({
  usage: 'cancel <run...>',
  namedRun: 'unfinished',
  summary: 'Cancel runs',
  details: [
    'Running modules are stopped. Clean-up modules, whose condition is `always()` or `cancelled()`, still run. Cancel the run a second time to stop them too.',
    'If one of several runs cannot be cancelled, the others still are, and the exit code is that of the first error.',
  ],
  examples: [
    ['Cancel a run and record why', 'skein runs cancel 7f01 --reason "wrong branch"'],
    [
      'Cancel the delayed jobs of a task',
      'skein runs list --name mail --state delayed -o name | xargs -r skein runs cancel',
    ],
  ],
  options: { ...writeOptions, '--reason <text>': 'Record a reason for the cancellation' },
  async run({ io, client, write, flags, print }, names) {
    const { reason } = flags;
    const cancelOne = (target: RunWrite): Promise<RunSummaryJson> =>
      write('POST /api/v1/runs/{run}:cancel', { ...target, body: { reason } });
    const report = (summary: RunSummaryJson): void =>
      print(summary, summary.runId, () =>
        summary.finishedAt === null
          ? `${label(summary)} is cancelled and is cleaning up; cancel it again${flags.requestKey === undefined ? '' : ' with a new request key'} to stop the clean-up`
          : `${label(summary)} is ${summary.phase}`,
      );
    const session = { io, client, flags };
    if (names.length === 1)
      return report(
        await withNamedRun(session, names[0]!, 'unfinished', (run) => cancelOne({ run })),
      );
    const several = new SeveralRuns(session);
    const { results } = await several.apply(
      await several.find(names, 'unfinished'),
      async ({ runs, ...options }) => {
        const body = { runs, reason };
        const { warning, ...outcome } = await write('POST /api/v1/runs:cancel', {
          ...options,
          body,
        });
        // Each run is printed as if it had been cancelled alone.
        return {
          ...outcome,
          runs: outcome.runs.map((run) => ({ ...run, ...(warning && { warning }) })),
        };
      },
      cancelOne,
    );
    for (const summary of results) report(summary);
    return several.exitCode;
  },
});

const pause = defineCommand({
  usage: 'pause <run>',
  namedRun: 'unfinished',
  summary: 'Pause a run',
  details: [
    'No new modules of the run are started. Modules that are already running continue, and their results count.',
  ],
  examples: [['Pause a run and record why', 'skein runs pause 7f01 --reason "disk full"']],
  options: { '--reason <text>': 'Record a reason for the pause', ...writeOptions },
  async run({ io, write, flags, print }, run) {
    const body = { reason: flags.reason };
    const found = await write('POST /api/v1/runs/{run}:pause', { run, body });
    const undone = await warnIfUndone(
      { io, flags },
      `${label(found)} is not paused`,
      () => found.paused === null && found.finishedAt === null,
    );
    const before =
      found.changed || found.paused === null
        ? ''
        : ` already, ${pausedText(found.paused, io.now())}`;
    const text = `${label(found)} is paused${before}: running modules continue, but no new ones start`;
    print(found, found.runId, undone ?? text);
  },
});

const resume = defineCommand({
  usage: 'resume <run>',
  namedRun: 'unfinished',
  summary: 'Resume a paused run',
  examples: [['Resume a run', 'skein runs resume 7f01']],
  options: writeOptions,
  async run({ io, write, flags, print }, run) {
    const found = await write('POST /api/v1/runs/{run}:resume', { run });
    const undone = await warnIfUndone(
      { io, flags },
      `${label(found)} is paused`,
      () => found.paused !== null,
    );
    print(
      found,
      found.runId,
      undone ?? `${label(found)} was ${found.changed ? 'resumed' : 'not paused'}`,
    );
  },
});

const remove = defineCommand({
  usage: 'rm <run...>',
  summary: 'Delete finished runs and their module results',
  details: [
    'Their summaries are deleted from the history too. Their files can stay on disk for days. To free their results sooner, run `skein blob gc --all-nodes --wait`.',
  ],
  reference: 'src/cli/commands/runs-remove.md',
  examples: [['Delete two runs', 'skein runs rm 7f01 8a2c']],
  options: { '--expired': 'Accept expired runs too, and delete their summaries', ...writeOptions },
  async run({ io, client, write, flags, print }, names) {
    const key = flags.requestKey;
    // Resolve all names first, because `latest` or an ID prefix may match a different run after a
    // removal.
    const found = new Map<string, Removable>();
    for (const name of names) {
      const summary = await withNamedRun({ io, client, flags }, name, 'only', (run) =>
        findRemovable(client, run, {
          hasKey: key !== undefined,
          acceptsExpired: flags.expired === true,
        }),
      );
      found.set(summary.runId, summary);
    }
    for (const [at, before] of [...found.values()].entries()) {
      const answer = await write('DELETE /api/v1/runs/{run}', {
        run: before.runId,
        query: flags.expired === true ? { expired: 'true' } : {},
        // A key identifies one write, so each further run needs its own.
        requestKey: key === undefined || at === 0 ? key : `${key}.${at}`,
        advice: 'Repeating the command with the run ID is safe.',
      });
      // The response to a retried request contains only the run ID.
      const summary = { ...before, ...answer };
      print(summary, summary.runId, `${label(summary)} was removed`);
    }
    if (flags.output === 'table')
      line(
        io.stderr,
        'No disk space is freed yet. To free the results, run `skein blob gc --all-nodes --wait`, which can take about ten minutes.',
      );
  },
});

const watch = defineCommand({
  usage: 'watch <run>',
  summary: 'Follow a run until it finishes',
  details: ['The display, Ctrl-C, `--out` and the exit code work as in `skein run`.'],
  examples: [
    ['Follow the most recent run and stream its output', 'skein runs watch latest --logs'],
  ],
  options: { ...readOptions, ...logsOption, ...outOption, ...timeoutOptions },
  async run({ io, client, flags }, name) {
    checkLogs(flags);
    const folder = await outputDirectory(io, flags);
    // `latest` may be another run by the time of the download.
    const run = folder === undefined ? name : (await availableRun(client, name)).runId;
    const ending = await followRun(client, io, run, followOptionsOf(flags));
    return downloadAfter(io, client, ending, { run, folder, leftovers: flags.leftovers });
  },
});

const wait = defineCommand({
  usage: 'wait <run>',
  summary: 'Wait for a run to finish',
  details: [
    'The exit code is 0 if the run succeeded, and 1 if it failed or was cancelled. The failures of a failed run are reported on stderr.',
  ],
  examples: [
    ['Wait for up to an hour', 'skein runs wait 7f01 --timeout 1h'],
    ['Check whether a run has finished', 'skein runs wait 7f01 --no-wait'],
  ],
  options: {
    ...outputAs('name', formats),
    ...connectionOptions,
    ...timeoutOption,
    '--no-wait': 'Return immediately, with exit code 8 if the run has not finished',
  },
  async run({ io, client, flags, print }, run) {
    const { ending, view: found } = await waitForRun(client, io, run, {
      wait: flags.wait !== false,
      timeoutMs: flags.timeout,
    });
    const advice = await failureAdvice(client, found);
    const isJob = await isFailedJob(client, found);
    const report = (output: CliIo['stdout']): string => {
      const paint = painter(hasColour(io, output));
      return [
        ...failureBlocks(found, paint, { advice }),
        summaryBlock(found, io.now(), paint, { isJob }),
      ].join('\n\n');
    };
    // Scripts read the one line on stdout, so the reasons for a failure go to stderr.
    if (flags.output === 'name' && found.phase === 'failed') line(io.stderr, report(io.stderr));
    print(found, `${found.shortId} ${found.phase}`, () => report(io.stdout));
    return printedIncomplete(io, flags.output, found) ? exitCodes.runFailed : ending;
  },
});

export const runsCommand = defineCommand({
  usage: 'runs',
  summary: 'List, inspect and control runs',
  subcommands: [
    list,
    history,
    view,
    cancel,
    pause,
    resume,
    approve,
    reject,
    signal,
    results,
    summaries,
    rerun,
    remove,
    keep,
    release,
    kept,
    watch,
    wait,
    download,
  ],
});

export const psCommand: CommandRow = {
  usage: 'ps',
  summary: 'List runs (shortcut for `runs list`)',
  examples: [['List the runs in progress', 'skein ps --phase running']],
  options: list.options,
  run: list.run,
};

export const cancelCommand: CommandRow = {
  usage: 'cancel <run...>',
  namedRun: 'unfinished',
  summary: 'Cancel runs (shortcut for `runs cancel`)',
  examples: [['Cancel the most recent run', 'skein cancel latest']],
  options: cancel.options,
  run: cancel.run,
};

function label(run: Pick<RunSummaryJson, 'shortId' | 'name' | 'command'>): string {
  return `run ${run.shortId} ${oneLine(runTitle(run))}`.trimEnd();
}

type Removable = Pick<RunSummaryJson, 'runId' | 'shortId' | 'name' | 'command'>;

async function findRemovable(
  client: Client,
  name: string,
  { hasKey, acceptsExpired }: { readonly hasKey: boolean; readonly acceptsExpired: boolean },
): Promise<Removable> {
  try {
    const {
      moduleList: _modules,
      policy: _policy,
      params: _params,
      spelledParams: _spelled,
      logsComplete: _complete,
      ...summary
    } = await availableRun(client, name);
    return summary;
  } catch (error) {
    const { run } = isSkeinError(error, 'RUN_NOT_FOUND') ? await findExpiredRun(client, name) : {};
    if (run !== undefined && acceptsExpired)
      return { runId: run.runId, shortId: run.shortId, name: run.name };
    if (run !== undefined)
      throw new SkeinError('RUN_NOT_FOUND', `run ${run.shortId} has expired`, {
        hint: `Delete its summary with \`skein runs rm --expired ${run.shortId}\`.`,
      });
    // An earlier request with the same key may have removed the run, which the node can tell.
    if (hasKey && isSkeinError(error, 'RUN_NOT_FOUND'))
      return { runId: name, shortId: name, name: '' };
    throw error;
  }
}
