/** `skein run FILE`: submits a pipeline and follows the run until it finishes. */
import { join, resolve } from 'node:path';
import { Option } from 'commander';
import { PARALLEL_MAX } from '../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../core/cell/spec/policy.ts';
import { broughtFiles } from '../../core/cell/spec/files.ts';
import { LEVEL } from '../../core/cell/spec/level.ts';
import { needsNewer, reducedTo, unknownAt } from '../../core/cell/spec/versioned-fields.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { NoUploads, Uploads } from '../../io/blobs/uploads.ts';
import type { AcceptedJson, RunJson } from '../../io/http/views/runs.ts';
import { cacheRoot } from '../../io/paths.ts';
import type { CompileOptions } from '../../pipeline/compile/compile.ts';
import { doorOf } from './blob.ts';
import type { Client } from '../client/client.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { checkLogs, followRun } from '../client/follow.ts';
import { line, type CliIo } from '../io.ts';
import { oneLine } from '../output/format.ts';
import { outputOption, printData, type Format } from '../output/output.ts';
import { givenParams, onlyOption, type ParamFlags } from '../params.ts';
import { readAll, textOf } from '../read-text.ts';
import { newRequestKey } from '../client/request-key.ts';
import { bringResults, checkOut } from '../download/results.ts';
import { withOverrides, type PolicyOverrides } from '../../pipeline/compile/policy.ts';
import { UploadMeter } from '../output/upload-meter.ts';
import {
  action,
  clientFor,
  collect,
  duration,
  wholeNumber,
  withNode,
  type AddVerb,
} from '../verb.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { repeatAdvice, withAdvice } from '../client/write.ts';

interface RunFlags extends ParamFlags, EndpointFlags, PolicyOverrides {
  readonly detach?: boolean;
  readonly logs?: boolean;
  readonly out?: string;
  readonly output: Format;
  readonly timeout?: number;
  readonly placeTimeout?: number;
  readonly requestKey?: string;
}

export const addRun: AddVerb = (program, context) => {
  const command = program
    .command('run <file>')
    .description('submit a pipeline (a file, a folder, or - for standard input) and follow it')
    .addOption(new Option('-p, --param <name=value>', 'a parameter; repeatable').argParser(collect))
    .option('--params-file <file>', 'parameters from a YAML or JSON file')
    .addOption(onlyOption())
    .option('-d, --detach', 'submit, print the run id, do not follow')
    .option('--logs', 'show what its modules print, too')
    .option('--out <dir>', 'when it has ended, put the files there that no other module takes')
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
    .option(
      '--priority <n>',
      `${PRIORITY_MIN} to ${PRIORITY_MAX}, ${PRIORITY_MAX} first, whatever the file says`,
      wholeNumber(PRIORITY_MIN, PRIORITY_MAX),
    )
    .option(
      '--max-parallel <n>',
      'modules at a time, whatever the file says; 0 = as many as there is room for',
      wholeNumber(0, PARALLEL_MAX),
    )
    .option('--request-key <key>', 'submitting again with the same key gives the same run');
  withNode(command).action(
    action(context, (file: string, flags: RunFlags) => run(context.io, file, flags)),
  );
};

/**
 * The maximum number of attempts to upload and submit a run. The node that received the files may
 * fail before the submission.
 */
const SUBMITS_MAX = 3;

async function run(io: CliIo, file: string, flags: RunFlags): Promise<ExitCode> {
  checkLogs(flags);
  const folder = flags.out === undefined ? undefined : resolve(io.cwd, flags.out);
  if (folder !== undefined && flags.detach === true)
    throw new SkeinError(
      'OPTION_INVALID',
      '--out and --detach exclude each other: who does not follow the run cannot bring its files',
      { hint: 'Fetch them later: skein runs download RUN --out DIR' },
    );
  if (folder !== undefined) await checkOut(folder);
  const client = clientFor(io, flags);
  const { accepted, spec } = await submit(client, io, file, flags);
  if (flags.detach === true) {
    const waits = spec.concurrency === undefined ? '' : await waitOf(client, accepted.runId);
    return tellDetached(io, accepted, flags.output, waits);
  }
  const ending = await followRun(client, io, accepted.runId, {
    format: flags.output,
    timeoutMs: flags.timeout,
    placeTimeoutMs: flags.placeTimeout,
    logs: flags.logs,
  });
  if (folder === undefined) return ending;
  if (ending !== exitCodes.ok && ending !== exitCodes.runFailed) {
    line(
      io.stderr,
      `Its files are not in ${flags.out}: skein runs download ${accepted.runId.split('-')[0]} brings them`,
    );
    return ending;
  }
  const brought = await bringResults(io, client, { run: accepted.runId, spec, folder });
  return ending === exitCodes.ok ? brought : ending;
}

async function submit(
  client: Client,
  io: CliIo,
  file: string,
  flags: RunFlags,
): Promise<{ readonly accepted: AcceptedJson; readonly spec: RunSpec }> {
  const requestKey = flags.requestKey ?? newRequestKey(io.now());
  const headers = { 'idempotency-key': requestKey };
  if (file === '-' && flags.paramsFile === '-')
    throw new SkeinError(
      'OPTION_INVALID',
      'standard input is the pipeline or its parameters, not both: give one of them as a file',
    );
  // Standard input can be read only once, so read it outside the retry loop.
  const source =
    file === '-' ? { text: textOf(await readAll(io.stdin), 'standard input') } : { file };
  const given = await givenParams(flags, io);
  for (let left = SUBMITS_MAX - 1; ; left--) {
    const meter = new UploadMeter(io);
    const place = new Uploads(doorOf(client, meter), join(cacheRoot(io.env), 'files'));
    const onSource = meter.source.bind(meter);
    const spec = withOverrides(
      await compileSource(io, source, given, { place, onSource, only: flags.only ?? [] }).finally(
        () => meter.end(),
      ),
      flags,
    );
    try {
      return { accepted: await post(client, spec, headers), spec };
    } catch (error) {
      if (
        left === 0 ||
        [...broughtFiles(spec)].length === 0 ||
        !isSkeinError(error, 'BLOB_NOT_FOUND')
      )
        throw withAdvice(error, repeatAdvice(requestKey));
    }
  }
}

/**
 * Submits a run. An older node rejects unknown fields, so the request is retried without them if
 * the run does not depend on them.
 */
async function post(
  client: Client,
  spec: RunSpec,
  headers: Readonly<Record<string, string>>,
): Promise<AcceptedJson> {
  let level = LEVEL;
  let known = spec;
  for (;;) {
    try {
      return await client.post<AcceptedJson>('/api/v1/runs', { body: { spec: known }, headers });
    } catch (error) {
      if (!isSkeinError(error, 'REQUEST_INVALID') || !/Unrecognized key/.test(error.message))
        throw error;
      const refused = known;
      while (known === refused && level > 0) known = reducedTo(--level, refused);
      if (known === refused) throw error;
      const unsaid = unknownAt(level, spec);
      if (unsaid !== undefined) throw needsNewer(unsaid);
    }
  }
}

/** Compiles a pipeline for inspection only, without contacting a node or uploading files. */
export async function compileFile(io: CliIo, file: string, flags: ParamFlags): Promise<RunSpec> {
  return compileSource(
    io,
    file === '-' ? { text: textOf(await readAll(io.stdin), 'standard input') } : { file },
    await givenParams(flags, io),
    { place: new NoUploads(), isOnlySeen: true, only: flags.only ?? [] },
  );
}

type PipelineSource = { readonly text: string } | { readonly file: string };

/**
 * Loads and compiles a pipeline. The compiler is imported on demand, because its bundler is large.
 */
async function compileSource(
  io: CliIo,
  source: PipelineSource,
  given: Readonly<Record<string, Json>>,
  options: CompileOptions,
): Promise<RunSpec> {
  const [{ loadPipeline }, { compileRun }, { keptPipeline }, { withOrigin }, { doubtsOf }] =
    await Promise.all([
      import('../../pipeline/load.ts'),
      import('../../pipeline/compile/compile.ts'),
      import('../../pipeline/compile/only.ts'),
      import('../../pipeline/compile/origin.ts'),
      import('../../pipeline/check/warnings.ts'),
    ]);
  // Pass the path as the user typed it where possible, so that error messages show the same path.
  const pipeline = await loadPipeline(
    'text' in source
      ? { text: source.text, directory: io.cwd }
      : io.cwd === process.cwd()
        ? source.file
        : resolve(io.cwd, source.file),
  );
  const told: string[] = [];
  const onDoubt = (doubt: string): void => void told.push(doubt);
  const spec = await compileRun(pipeline, given, { ...options, directory: io.cwd, onDoubt });
  for (const doubt of doubtsOf(spec, told)) line(io.stderr, `warning: ${doubt}`);
  const kept = options.isOnlySeen === true ? undefined : keptPipeline(pipeline, options.only ?? []);
  return kept === undefined ? spec : withOrigin(spec, kept, given, options.place);
}

/**
 * Returns a description of the other run that this run is waiting for, or '' if it is not waiting.
 */
async function waitOf(client: Client, run: string): Promise<string> {
  const { concurrency, reason } = await client.get<RunJson>(`/api/v1/runs/${run}`);
  return (concurrency?.waitsFor ?? '') === '' ? '' : reason;
}

/**
 * Prints the result of a detached submission.
 * @param waits What the run is waiting for, or ''.
 */
export function tellDetached(
  io: CliIo,
  accepted: AcceptedJson,
  format: Format,
  waits = '',
): ExitCode {
  if (format === 'json' || format === 'yaml' || format === 'jsonl') printData(io, format, accepted);
  else line(io.stdout, accepted.runId);
  if (format === 'table' || format === 'wide')
    line(
      io.stderr,
      `Submitted${accepted.duplicate ? ' before' : ''}${waits === '' ? '' : `; it ${oneLine(waits)}`}. Watch it: skein runs watch ${accepted.runId.split('-')[0]}`,
    );
  return exitCodes.ok;
}
