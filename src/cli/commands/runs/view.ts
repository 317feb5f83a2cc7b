/** `skein runs view`. */
import { paramText } from '../../../core/cell/spec/param-text.ts';
import { declaredParams } from '../../../core/cell/spec/files/source.ts';
import { hasGeneratedParams } from '../../../core/text/generated-runs.ts';
import { runTitle } from '../../../core/text/run-title.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { RunExplanationJson } from '../../../http/views/queue.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { localTime, shortLine, oneLine, painter } from '../../output/format.ts';
import { unplaceableLines } from '../../output/unplaceable-lines.ts';
import { gitLine } from '../../output/git-line.ts';
import { hasColour, line, type CliIo } from '../../io.ts';
import { moduleColumns, progressOfRun, withProgress } from '../module.ts';
import { printData, isHumanReadable } from '../../output/output.ts';
import { explainedBlocks, policyLine, summaryBlock, usageBlock } from '../../output/render.ts';
import { table, tableWidth, type Column } from '../../output/table.ts';
import { areAllFailuresShown, failureBlocks, type FailureAdvice } from '../../output/failures.ts';
import { availableRun, reportUnavailable } from '../../client/available.ts';
import { artifactBlocks } from './artifact-list.ts';
import { defineCommand, type Session } from '../../command.ts';
import { readOptions } from '../../options.ts';
import { findExpiredRun, gapLines } from '../../../features/history/cli/client.ts';
import { describeExpired } from '../../../features/history/cli/history.ts';
import { askWaits } from '../../client/waits/active-runs.ts';
import { waitLines } from '../../output/work-rows.ts';
import { failureAdvice } from '../../hints/failure-advice.ts';
import { isFailedJob } from '../../client/is-job.ts';

/** The width of a parameter's value without `-o wide`. */
const PARAM_VALUE_WIDTH = 200;
/** `sha256:` and the 12 digits that container engines show. */
const SHORT_IMAGE_ID_LENGTH = 19;

const options = {
  ...readOptions,
  '--strong': 'Read from the leader, so that the data is up to date',
  '--pipeline': 'Print the pipeline file that the run was submitted from',
} as const;

export const view = defineCommand({
  usage: 'view <run>',
  summary: 'Show a run with its modules and artifacts',
  details: ['For an expired run, it shows the summary from the history, and exits with 2.'],
  examples: [
    ['Show the most recent run', 'skein runs view latest'],
    ["Show yesterday's run of a pipeline or trigger", 'skein runs view nightly@yesterday'],
    ['Print the pipeline file of a run', 'skein runs view 7f01 --pipeline'],
  ],
  options,
  run: (session, run) =>
    session.flags.pipeline === true
      ? viewPipeline(session, run)
      : viewRun(session, run).catch((error: unknown) => viewExpired(session, run, error)),
});

/** Describes when a run started, who started it, and with which parameters. */
function startLines(run: RunJson, wide: boolean): string[] {
  const when =
    run.startedAt === null
      ? `submitted ${localTime(run.submittedAt)}`
      : `started ${localTime(run.startedAt)}`;
  const { trigger } = run;
  const given = { ...declaredParams(run.params), ...run.spelledParams };
  const params = hasGeneratedParams(run) ? [] : Object.keys(given).sort();
  const width = wide ? Infinity : PARAM_VALUE_WIDTH;
  return [
    run.startedBy === undefined ? when : `${when} by ${oneLine(run.startedBy)}`,
    ...(trigger
      ? [
          `trigger: ${oneLine(trigger.name)} (${run.git?.event ?? trigger.kind}, ${localTime(trigger.time)})`,
        ]
      : []),
    ...(params.length === 0 ? [] : ['parameters:']),
    ...params.map((name) => `  ${oneLine(name)}: ${shortLine(paramText(given, name), width)}`),
  ];
}

/** Lists the versions of the requested packages. `-o wide` adds builds and all other packages. */
function packageLines({ packages = [] }: RunJson, wide: boolean): string[] {
  const lines = packages.flatMap(({ request, platform, versions, warning }) => {
    const warnings = warning === undefined ? [] : [`    warning: ${oneLine(warning)}`];
    const title = `  ${oneLine(`${request} (${platform})`)}:`;
    if (wide)
      return [
        title,
        ...warnings,
        ...versions.map(
          ({ name, version, build }) => `    ${oneLine(`${name} ${version} ${build}`)}`,
        ),
      ];
    const words = new Set(request.toLowerCase().split(/[^\w.+-]+/));
    const named = versions
      .filter(({ name }) => words.has(name))
      .map(({ name, version }) => `${name} ${version}`);
    const others = versions.length - named.length;
    return [
      `${title} ${oneLine(named.join(', '))}${others > 0 ? ` and ${others} more` : ''}`,
      ...warnings,
    ];
  });
  return lines.length === 0 ? [] : ['packages:', ...lines];
}

/** Lists the images that the run has pinned. Only `-o wide` shows their full IDs. */
function imageLines({ images = [] }: RunJson, wide: boolean): string[] {
  const lines = images.map(({ name, arch, id }) =>
    oneLine(`${name} (${arch}): ${wide ? id : id.slice(0, SHORT_IMAGE_ID_LENGTH)}`),
  );
  return lines.length === 0 ? [] : ['images:', ...lines.map((line) => `  ${line}`)];
}

async function viewPipeline(
  { io, client, flags }: Session<typeof options>,
  run: string,
): Promise<void> {
  const found = await client.call('GET /api/v1/runs/{run}/pipeline', { run });
  const { text, name } = found;
  if (text === null)
    throw new SkeinError(
      'RUN_SPEC_GONE',
      `Run ${run} (${name}) was not submitted from a pipeline file`,
      {
        hint: `Inspect the run with \`skein runs view ${run} -o json\`.`,
      },
    );
  if (flags.output === 'json' || flags.output === 'yaml' || flags.output === 'jsonl')
    printData(io, flags.output, found);
  else io.stdout.writeData(text.endsWith('\n') ? text : `${text}\n`);
}

/** Shows the summary of an expired run. It still fails, because scripts test whether a run exists. */
async function viewExpired(
  { io, client, flags }: Session<typeof options>,
  name: string,
  error: unknown,
): Promise<ExitCode> {
  if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
  const { run, gaps } = await findExpiredRun(client, name);
  if (run === undefined) {
    for (const text of gapLines(gaps)) line(io.stderr, text);
    throw error;
  }
  if (isHumanReadable(flags.output)) line(io.stdout, describeExpired(run));
  throw new SkeinError('RUN_NOT_FOUND', `run ${run.shortId} has expired`, {
    hint: `Get its summary with \`skein runs history --run ${run.runId} -o json\`.`,
  });
}

async function viewRun(
  { io, client, flags, print }: Session<typeof options>,
  run: string,
): Promise<ExitCode> {
  const consistency = flags.strong === true ? 'strong' : undefined;
  const found = await availableRun(client, run, { query: { consistency } });
  const people = isHumanReadable(flags.output);
  const explained =
    people && found.modules.ready > 0
      ? await client.call('GET /api/v1/runs/{run}/explain', { run: found.runId })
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
  const advice = people ? await failureAdvice(client, found) : undefined;
  const isJob = people && (await isFailedJob(client, found));
  print(whole, found.runId, () =>
    describeRun(
      io,
      found,
      explained,
      { advice, isJob },
      moduleColumns(progress, found.moduleList, io.now()),
      flags.output === 'wide',
    ),
  );
  if (people && found.finishedAt === null) {
    const waits = await askWaits(client, [found.runId]);
    const lines = waitLines(waits.get(found.runId));
    if (lines.length > 0) line(io.stdout, `\n${lines.join('\n')}`);
  }
  return reportUnavailable(io, found.moduleList) ? exitCodes.runFailed : exitCodes.ok;
}

function describeRun(
  io: CliIo,
  run: RunJson,
  explained: RunExplanationJson | undefined,
  { advice, isJob }: { advice: FailureAdvice | undefined; isJob: boolean },
  columns: Column<ModuleJson>[],
  wide: boolean,
): string {
  const paint = painter(hasColour(io, io.stdout));
  const now = io.now();
  const policy = policyLine(run, now, paint);
  const head = [
    `run ${run.shortId} ${oneLine(runTitle(run, Infinity))} (${run.runId})`,
    ...(policy === '' ? [] : [policy]),
    ...startLines(run, wide),
    ...(run.git === undefined ? [] : [gitLine(run.git)]),
    ...imageLines(run, wide),
    ...packageLines(run, wide),
    ...unplaceableLines(run.unplaceable),
    ...(run.tableWarnings ?? []).map((warning) => `warning: ${oneLine(warning)}`),
  ].join('\n');
  const blocks = [
    head,
    table(
      run.moduleList,
      !wide && areAllFailuresShown(run) ? columns.map(withoutErrorMessages) : columns,
      wide,
      tableWidth(io.stdout),
    ),
    ...artifactBlocks(run, wide),
    ...failureBlocks(run, paint, { advice }),
    ...(explained === undefined ? [] : explainedBlocks(explained)),
    ...usageBlock(run.moduleList),
    summaryBlock(run, now, paint, { isJob }),
  ];
  return blocks.join('\n\n');
}

/** Reduces the note of a failed module to its error code, because its failure is reported below. */
function withoutErrorMessages(column: Column<ModuleJson>): Column<ModuleJson> {
  if (column.head !== 'NOTE') return column;
  const cell = (module: ModuleJson): string =>
    module.phase === 'failed' && module.error !== null ? module.error.code : column.cell(module);
  return { ...column, cell };
}
