/** `skein runs rerun RUN…`: submits finished runs again. */
import type { GitFacts, Json } from '../../core/cell/spec/types.ts';
import { isLatest } from '../../core/cell/state/accessors.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import type { Client } from '../../client/client.ts';
import { checkLogs, followOptionsOf, followRun } from '../client/following/follow.ts';
import { downloadAfter, outputDirectory } from '../download/results.ts';
import { line, type CliIo } from '../io.ts';
import {
  followOptions,
  outOption,
  outputOption,
  repeatable,
  submitOptions,
  timeoutOptions,
} from '../options.ts';
import { givenParams, type ParamFlags } from '../params.ts';
import { KEEP_FAILED_HELP, NO_CACHE_HELP, printDetached } from './run.ts';
import { defineCommand, type Session } from '../command.ts';
import { oneLine } from '../output/format.ts';
import { isHumanReadable, printOne } from '../output/output.ts';
import type { AcceptedJson, RunJson } from '../../http/views/runs.ts';
import { isJob } from '../client/is-job.ts';
import { newestFailures } from '../../core/lib/newest-failures.ts';
import { formatCount } from '../../core/text/count.ts';
import { isSkeinError, usageError } from '../../errors.ts';
import { withNamedRun } from '../client/names/named-run.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { SeveralRuns, type RunWrite } from './runs/several.ts';

const options = {
  '--failed': 'Run only the modules that did not succeed, unless the run is already repaired',
  '--skip-repaired':
    'Skip a run if it or a rerun has succeeded, or if a rerun is unfinished, even without --failed',
  '--module <name>': repeatable(
    'Run this module and its dependents again, as well as the modules that did not succeed (repeatable)',
  ),
  '-p, --param <name=value>': repeatable(
    'Override a parameter; given values are kept, and defaults are evaluated again (repeatable)',
  ),
  '--params-file <file>': 'Read parameter overrides from a YAML or JSON file',
  '--no-cache': NO_CACHE_HELP,
  ...followOptions,
  ...outOption,
  '--keep-failed': KEEP_FAILED_HELP,
  ...outputOption,
  ...timeoutOptions,
  ...submitOptions,
} as const;

type RerunSession = Session<typeof options>;

export const rerun = defineCommand({
  usage: 'rerun <run...>',
  summary: 'Submit a finished run again and follow it',
  details: [
    'The rerun is a new run with its own ID. By default all modules run again, unless they have a cached result. `--failed` and `--module` reuse the results of the modules that succeeded. A module that is named in `--module` always executes, and replaces its cached result.',
    '`--failed` continues from the newest rerun of the run, with the same idempotency keys. If a repair is unfinished or has succeeded, it starts nothing and follows that one. It is refused if it could repeat an approved success, or an effectful module that has succeeded in another rerun or resume.',
    'A rerun uses the pipeline and the files that were submitted with the original run, but a job gets the deployed code of its task. To use the current ones, run `skein run FILE --resume RUN`.',
    'Files on a share are listed again. If they have changed, `--failed` and `--module` are refused.',
    'With `-p` or `--params-file`, all modules run with the new values. This requires a run that was submitted from a pipeline file.',
    'Several runs need `--detach`. If one cannot be rerun, the others still are.',
    'The exit code is 6 if the run has not finished, or if `--failed` is refused or no module failed.',
  ],
  reference: 'src/cli/commands/rerun.md',
  examples: [
    ['Retry only the modules that did not succeed', 'skein runs rerun 7f01 --failed'],
    [
      'Run one `foreach` item and its dependents again',
      'skein runs rerun 7f01 --module "encode (intro.mov)"',
    ],
    ['Run again with a different parameter', 'skein runs rerun 7f01 -p crf=18'],
    [
      'Repair the failed jobs of a task, once each',
      'skein runs list --name mail --state failed --limit 100000 -o name | xargs -r skein runs rerun --failed --detach',
    ],
  ],
  options,
  async run(session, names) {
    const { flags } = session;
    checkLogs(flags);
    const hasParams = flags.param !== undefined || flags.paramsFile !== undefined;
    if (hasParams && (flags.skipRepaired === true || names.length > 1))
      throw usageError(
        `-p and --params-file cannot be combined with ${names.length > 1 ? 'several runs' : '--skip-repaired'}`,
      );
    if (names.length === 1)
      return withNamedRun(session, names[0]!, 'only', (run) => rerunOne(session, run));
    if (flags.detach !== true)
      throw usageError('several reruns cannot be followed at once', 'Add --detach.');
    return rerunSeveral(session, names);
  },
});

function rerunBody(flags: RerunSession['flags']) {
  return {
    failedOnly: flags.failed === true,
    ...(flags.keepFailed === true && { keepFailed: true }),
    ...(flags.cache === false && { noCache: true }),
    ...(flags.skipRepaired === true && { skipRepaired: true }),
    ...(flags.module !== undefined && { modules: flags.module }),
  };
}

/** Returns the new run or the earlier repair, or else the reason why no repair is needed. */
async function submitRerun(
  { write, flags }: RerunSession,
  target: RunWrite,
  params?: Readonly<Record<string, Json>>,
): Promise<AcceptedJson | string> {
  const body = { ...rerunBody(flags), params };
  try {
    return await write('POST /api/v1/runs/{run}:rerun', { ...target, body });
  } catch (error) {
    if (isSkeinError(error, 'RUN_REPAIRED')) return error.message;
    throw error;
  }
}

async function rerunOne(session: RerunSession, run: string): Promise<ExitCode> {
  const { io, client, flags } = session;
  const folder = await outputDirectory(io, flags);
  const accepted = await submitRerun(session, { run }, await newParams(io, client, run, flags));
  if (typeof accepted === 'string' || accepted.repaired !== undefined) {
    const isRefused = typeof accepted === 'string';
    line(io.stderr, `Skipped: ${oneLine(isRefused ? accepted : accepted.repaired!)}.`);
    // A script that waits for the printed run gets the earlier repair.
    if (flags.detach === true && !isRefused)
      printOne(io, flags.output, accepted, accepted.runId, () => accepted.runId);
    const repair = flags.detach || flags.skipRepaired ? undefined : await repairOf(client, run);
    return repair === undefined ? exitCodes.ok : follow(session, repair, folder);
  }
  if (isHumanReadable(flags.output))
    for (const note of await originNotes(
      client,
      accepted.runId,
      flags.failed === true ? run : undefined,
    ))
      line(io.stderr, note);
  if (flags.failed === true || flags.module !== undefined)
    await (await import('./resume/rerun-effects.ts')).warnOfEffects(io, client, accepted.runId);
  if (flags.detach === true) return printDetached(io, client, accepted, flags);
  return follow(session, accepted.runId, folder);
}

async function follow(
  { io, client, flags }: RerunSession,
  run: string,
  folder: Awaited<ReturnType<typeof outputDirectory>>,
): Promise<ExitCode> {
  const ending = await followRun(client, io, run, followOptionsOf(flags));
  return downloadAfter(io, client, ending, { run, folder, leftovers: flags.leftovers });
}

/** Returns the ID of the repair that has made a rerun unnecessary, unless it has succeeded and expired. */
async function repairOf(client: Client, run: string): Promise<string | undefined> {
  const query = { consistency: 'strong' } as const;
  const { repair } = await client.call('GET /api/v1/runs/{run}', { run, query });
  // A repair that has failed in the meantime leaves the run as it was.
  if (repair === undefined) return run;
  try {
    return (await client.call('GET /api/v1/runs/{run}', { run: repair.runId, query })).runId;
  } catch (error) {
    if (repair.hasSucceeded && isSkeinError(error, 'RUN_NOT_FOUND')) return undefined;
    throw error;
  }
}

async function rerunSeveral(session: RerunSession, names: readonly string[]): Promise<ExitCode> {
  const { io, write, flags } = session;
  // This refuses `--out`, which needs a run that is followed.
  await outputDirectory(io, flags);
  const isRepair = flags.skipRepaired === true || (flags.failed === true && !flags.module);
  // A failure can expire as soon as it is repaired, which may be after it was listed.
  const several = new SeveralRuns(session, { skipsRemoved: isRepair });
  const found = await several.find(names, 'only');
  const runs = isRepair ? newestFailures(found) : found;
  const { results, skipped: repaired } = await several.apply(
    runs,
    ({ runs: ids, ...settings }) =>
      write('POST /api/v1/runs:rerun', { ...settings, body: { runs: ids, ...rerunBody(flags) } }),
    async (target) => {
      const accepted = await submitRerun(session, target);
      return typeof accepted === 'string' || accepted.repaired !== undefined ? undefined : accepted;
    },
  );
  for (const accepted of results)
    printOne(io, flags.output, accepted, accepted.runId, () => accepted.runId);
  const skipped = found.length - runs.length + repaired;
  if (several.removed > 0)
    line(
      io.stderr,
      `Skipped ${formatCount(several.removed, 'run')} that the cluster no longer has.`,
    );
  if (isHumanReadable(flags.output)) {
    const others = skipped === 0 ? '' : `, and skipped ${formatCount(skipped, 'run')}`;
    line(io.stderr, `Submitted ${formatCount(results.length, 'rerun')}${others}.`);
  }
  return several.exitCode;
}

/**
 * Says what a rerun is based on. It has been accepted, so a failure to read it must not fail the
 * command.
 * @param named The run that the user named with `--failed`, which a newer one may have replaced.
 */
async function originNotes(client: Client, run: string, named?: string): Promise<string[]> {
  const view = await client
    .call('GET /api/v1/runs/{run}', { run, query: { consistency: 'strong' } })
    .catch(() => undefined);
  const origin = view && (await isJob(client, view)) ? [] : [originNote(run, view)];
  const base = view?.rerunOf ?? '';
  if (named === undefined || base === '' || isLatest(named) || base.startsWith(named.toLowerCase()))
    return origin;
  return [`Continuing from run ${base.split('-')[0]}, the newest rerun of ${named}.`, ...origin];
}

function originNote(runId: string, view: RunJson | undefined): string {
  if (view?.command !== undefined)
    return 'This rerun uses the files that were uploaded. To use the current ones, repeat the `skein exec` command.';
  return view?.git?.event === undefined
    ? `This rerun uses the original pipeline and uploaded files. To use the current ones after it has finished: skein run FILE --resume ${runId.split('-')[0]}`
    : `This rerun uses the same commit. To run the latest one: ${latestBuildCommand(view.git, view.trigger?.name)}`;
}

/** Returns the command that builds the head of the same ref, for the same kind of event. */
export function latestBuildCommand(
  { event, branch, tag, pullRequest }: Pick<GitFacts, 'event' | 'branch' | 'tag' | 'pullRequest'>,
  trigger = 'TRIGGER',
): string {
  const name = branch === '' ? `refs/tags/${tag}` : `refs/heads/${branch}`;
  const prefix = event === 'push' || event === 'tag' ? 'push:' : '';
  const ref = pullRequest === undefined ? prefix + name : `pull/${pullRequest.number}`;
  return oneLine(`skein trigger run ${shellQuote(trigger)} --ref ${shellQuote(ref)}`);
}

/**
 * Returns the overridden parameters, if any. File parameters name local paths, so their files are
 * uploaded first.
 */
async function newParams(
  io: CliIo,
  client: Client,
  run: string,
  flags: ParamFlags,
): Promise<Readonly<Record<string, Json>> | undefined> {
  if (flags.param === undefined && flags.paramsFile === undefined) return undefined;
  // The run is looked up first, because standard input can be read only once.
  const { text } = await client.call('GET /api/v1/runs/{run}/pipeline', { run });
  const given = await givenParams(flags, io);
  if (text === null) return given;
  const { uploadParamFiles: sentFiles } = await import('./rerun-files.ts');
  return sentFiles(io, client, text, given);
}
