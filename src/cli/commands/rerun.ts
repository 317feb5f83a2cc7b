/** `skein runs rerun RUN`: submits a finished run again. */
import { Option } from 'commander';
import type { Json } from '../../core/cell/spec/types.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import type { RunPipelineJson } from '../../http/views/specs.ts';
import type { Client } from '../client/client.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import type { ExitCode } from '../exit-codes.ts';
import type { DocumentedCommand } from '../help/documented-command.ts';
import { checkLogs, followRun } from '../client/follow.ts';
import { downloadAfter, outputDirectory } from '../download/results.ts';
import { line, type CliIo } from '../io.ts';
import { outputOption, type Format } from '../output/output.ts';
import { givenParams, type ParamFlags } from '../params.ts';
import { KEEP_FAILED_HELP, NO_CACHE_HELP, printDetached } from './run.ts';
import { action, clientFor, collect, duration, withNode, type CommandContext } from '../command.ts';
import { sendWrite } from '../client/write.ts';

interface RerunFlags extends EndpointFlags, ParamFlags {
  readonly failed?: boolean;
  readonly module?: readonly string[];
  /** It is false with `--no-cache`. */
  readonly cache?: boolean;
  readonly detach?: boolean;
  readonly logs?: boolean;
  readonly out?: string;
  readonly keepFailed?: boolean;
  readonly output: Format;
  readonly timeout?: number;
  readonly placeTimeout?: number;
  readonly requestKey?: string;
}

export function addRerun(runs: DocumentedCommand, context: CommandContext): void {
  const command = runs
    .command('rerun <run>')
    .document({
      summary: 'Submit a finished run again and follow it',
      details: [
        'The rerun is a new run with its own ID. By default all modules run again, unless they have a cached result. `--failed` and `--module` reuse the results of the modules that succeeded. A module that is named in `--module` always executes, and replaces its cached result.',
        'A rerun uses the pipeline and the files that were submitted with the original run. To use the current ones, run `skein run FILE --resume RUN`.',
        'With `-p` or `--params-file`, all modules run with the new values. This requires a run that was submitted from a pipeline file.',
        'The exit code is 6 if the run has not finished, or if `--failed` is given and no module failed.',
      ],
      examples: [
        ['Retry only the modules that did not succeed', 'skein runs rerun 7f01 --failed'],
        [
          'Run one `foreach` item and its dependents again',
          'skein runs rerun 7f01 --module "encode[3]"',
        ],
        ['Run again with a different parameter', 'skein runs rerun 7f01 -p crf=18'],
      ],
    })
    .option('--failed', 'Run only the modules that did not succeed')
    .addOption(
      new Option(
        '--module <name>',
        'Run this module and its dependents again, as well as the modules that did not succeed (repeatable)',
      ).argParser(collect),
    )
    .addOption(
      new Option(
        '-p, --param <name=value>',
        'Override a parameter; given values are kept, and defaults are evaluated again (repeatable)',
      ).argParser(collect),
    )
    .option('--params-file <file>', 'Read parameter overrides from a YAML or JSON file')
    .option('--no-cache', NO_CACHE_HELP)
    .option('-d, --detach', 'Print the run ID and exit without following the run')
    .option('--logs', 'Stream the output of the modules')
    .option('--out <dir>', 'Download the final artifacts to this directory')
    .option('--keep-failed', KEEP_FAILED_HELP)
    .addOption(outputOption())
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
    .option(
      '--request-key <key>',
      'Deduplicate submissions: the same key returns the same run, except across a partition',
    );
  withNode(command).action(
    action(context, (run: string, flags: RerunFlags) => rerun(context.io, run, flags)),
  );
}

async function rerun(io: CliIo, run: string, flags: RerunFlags): Promise<ExitCode> {
  checkLogs(flags);
  const folder = await outputDirectory(io, flags);
  const client = clientFor(io, flags);
  const params = await newParams(io, client, run, flags);
  const accepted = await sendWrite<AcceptedJson>(
    io,
    client,
    `/api/v1/runs/${encodeURIComponent(run)}:rerun`,
    {
      body: {
        failedOnly: flags.failed === true,
        ...(flags.keepFailed === true && { keepFailed: true }),
        ...(flags.cache === false && { noCache: true }),
        ...(flags.module === undefined ? {} : { modules: flags.module }),
        ...(params === undefined ? {} : { params }),
      },
      requestKey: flags.requestKey,
    },
  );
  if (flags.output === 'table' || flags.output === 'wide')
    line(
      io.stderr,
      `This rerun uses the original pipeline and files. To use the current ones: skein run FILE --resume RUN`,
    );
  if (flags.failed === true || flags.module !== undefined)
    await (
      await import('./resume/stale.ts')
    ).warnOfStaleResults(io, client, accepted.runId, flags.module);
  if (flags.detach === true) return printDetached(io, accepted, flags.output);
  const ending = await followRun(client, io, accepted.runId, {
    format: flags.output,
    timeoutMs: flags.timeout,
    placeTimeoutMs: flags.placeTimeout,
    logs: flags.logs,
  });
  return downloadAfter(io, client, ending, { run: accepted.runId, folder });
}

/**
 * Returns the overridden parameters, if any. File parameters name local paths, so their files are
 * uploaded first.
 */
async function newParams(
  io: CliIo,
  client: Client,
  run: string,
  flags: RerunFlags,
): Promise<Readonly<Record<string, Json>> | undefined> {
  if (flags.param === undefined && flags.paramsFile === undefined) return undefined;
  const given = await givenParams(flags, io);
  const { text } = await client.get<RunPipelineJson>(
    `/api/v1/runs/${encodeURIComponent(run)}/pipeline`,
  );
  if (text === null) return given;
  const { uploadParamFiles: sentFiles } = await import('./rerun-files.ts');
  return sentFiles(io, client, text, given);
}
