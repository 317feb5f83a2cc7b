/** `skein runs rerun RUN`: submits a finished run again. */
import { Option, type Command } from 'commander';
import type { Json } from '../../core/cell/spec/types.ts';
import type { AcceptedJson } from '../../io/http/views/runs.ts';
import type { RunPipelineJson } from '../../io/http/views/specs.ts';
import type { Client } from '../client/client.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import type { ExitCode } from '../exit-codes.ts';
import { checkLogs, followRun } from '../client/follow.ts';
import type { CliIo } from '../io.ts';
import { outputOption, type Format } from '../output/output.ts';
import { givenParams, type ParamFlags } from '../params.ts';
import { tellDetached } from './run.ts';
import { action, clientFor, collect, duration, withNode, type VerbContext } from '../verb.ts';
import { sendWrite } from '../client/write.ts';

interface RerunFlags extends EndpointFlags, ParamFlags {
  readonly failed?: boolean;
  readonly module?: readonly string[];
  readonly detach?: boolean;
  readonly logs?: boolean;
  readonly output: Format;
  readonly timeout?: number;
  readonly placeTimeout?: number;
  readonly requestKey?: string;
}

export function addRerun(runs: Command, context: VerbContext): void {
  const command = runs
    .command('rerun <run>')
    .description('run a finished run once more, as a new run, and follow it')
    .option('--failed', 'take over what succeeded: only the rest is executed')
    .addOption(
      new Option(
        '--module <name>',
        'the same, but execute this module and all that need it, too; repeatable',
      ).argParser(collect),
    )
    .addOption(
      new Option(
        '-p, --param <name=value>',
        'another value for a parameter; repeatable, the others stay as they were',
      ).argParser(collect),
    )
    .option('--params-file <file>', 'other parameters from a YAML or JSON file')
    .option('-d, --detach', 'submit, print the run id, do not follow')
    .option('--logs', 'show what its modules print, too')
    .addOption(outputOption())
    .addOption(
      new Option(
        '--timeout <duration>',
        'stop following after this long (exit 124); the run goes on',
      ).argParser(duration),
    )
    .addOption(
      new Option(
        '--place-timeout <duration>',
        'exit 5 when no node takes a module for this long; the run goes on',
      ).argParser(duration),
    )
    .option('--request-key <key>', 'asking again with the same key gives the same run');
  withNode(command).action(
    action(context, (run: string, flags: RerunFlags) => rerun(context.io, run, flags)),
  );
}

async function rerun(io: CliIo, run: string, flags: RerunFlags): Promise<ExitCode> {
  checkLogs(flags);
  const client = clientFor(io, flags);
  const params = await newParams(io, client, run, flags);
  const accepted = await sendWrite<AcceptedJson>(
    io,
    client,
    `/api/v1/runs/${encodeURIComponent(run)}:rerun`,
    {
      body: {
        failedOnly: flags.failed === true,
        ...(flags.module === undefined ? {} : { modules: flags.module }),
        ...(params === undefined ? {} : { params }),
      },
      requestKey: flags.requestKey,
    },
  );
  if (flags.detach === true) return tellDetached(io, accepted, flags.output);
  return followRun(client, io, accepted.runId, {
    format: flags.output,
    timeoutMs: flags.timeout,
    placeTimeoutMs: flags.placeTimeout,
    logs: flags.logs,
  });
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
  const { sentFiles } = await import('./rerun-files.ts');
  return sentFiles(io, client, text, given);
}
