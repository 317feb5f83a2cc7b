/** `skein run FILE`: submits a pipeline and follows the run until it finishes. */
import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { PARALLEL_MAX } from '../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../core/cell/spec/policy.ts';
import { submittedBlobs } from '../../core/cell/spec/files/files.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { DryRunUploads } from '../../io/blobs/uploads.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import { cacheRoot } from '../../io/paths.ts';
import type { CompileOptions } from '../../pipeline/compile/compile.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { remoteBlobStore } from '../../client/submission/remote-blobs.ts';
import { nativeNodeLines } from '../client/submission/native-nodes.ts';
import { withReaderNode } from '../client/submission/reader-node.ts';
import { RunUpload } from '../client/submission/run-upload.ts';
import { sameWorkWarnings } from '../client/submission/same-work.ts';
import type { Client } from '../../client/client.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { checkLogs, followOptionsOf, followRun } from '../client/following/follow.ts';
import { line, type CliIo } from '../io.ts';
import { oneLine } from '../output/format.ts';
import {
  compileOptions,
  followOptions,
  oneCopyOption,
  outOption,
  outputOption,
  repeatable,
  submitOptions,
  timeoutOptions,
  wholeNumber,
} from '../options.ts';
import { printData, isHumanReadable, type Format } from '../output/output.ts';
import { givenParams, type ParamFlags } from '../params.ts';
import { readAll, textOf } from '../read-text.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { downloadAfter, outputDirectory, prefetching } from '../download/results.ts';
import { withOverrides } from '../../pipeline/compile/policy.ts';
import { unplaceableLines, unplaceableWarnings } from '../output/unplaceable-lines.ts';
import { downloadedInto } from '../download/download-record.ts';
import { downloadBeforeExit } from '../local/artifacts.ts';
import { localOption, prepareLocalRun, withClient } from '../local/local-node.ts';
import { repeatAdvice, withAdvice } from '../client/writes/write.ts';
import type { Resumption } from './resume/resume.ts';
import { HashedFiles } from '../../io/blobs/hashed-files.ts';
import { defineCommand } from '../command.ts';
import type { FlagsOf } from '../flags.ts';
import { askWaits } from '../client/waits/active-runs.ts';
import { waitLines } from '../output/work-rows.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { secondCopiesHint } from '../hints/second-copies.ts';
import { unregisteredNote } from '../hints/unregistered.ts';
import { postRun } from '../../client/submission/post-run.ts';

export const PIPELINE_ARGUMENT =
  'A pipeline file, a directory that contains one, or `-` for standard input';

export const KEEP_FAILED_HELP =
  'Keep the working directories of failed modules on their nodes, and print where they are';

export const NO_CACHE_HELP = 'Run cached modules too, and replace their cached results';

const runOptions = {
  ...compileOptions,
  '--skip-unplaceable': {
    help: 'Skip the modules and matrix items that no node of the cluster can run, instead of waiting',
    reference: 'src/cli/commands/run-skip-unplaceable.md',
  },
  '--resume <run>': 'Use the parameters and the successful results of a finished run',
  '--rerun <module>': repeatable(
    'Run this module even if it has a result, and replace its cached result (repeatable)',
  ),
  '--no-cache': NO_CACHE_HELP,
  '--reuse <module>': repeatable(
    'Keep the results of this module with `--resume`, even if it has changed (repeatable)',
  ),
  '--dry-run': {
    help: 'List what would run and what would be reused, and start nothing',
    conflicts: ['local'],
  },
  ...localOption('detach', 'resume', 'keepFailed', 'requestKey'),
  '--cache-dir <dir>': 'Keep the cached results of `--local` in this directory, for later runs',
  ...followOptions,
  '--keep-failed': KEEP_FAILED_HELP,
  ...outOption,
  ...oneCopyOption,
  ...outputOption,
  ...timeoutOptions,
  '--priority <n>': {
    help: `Override the pipeline's priority, from ${PRIORITY_MIN} (lowest) to ${PRIORITY_MAX} (highest)`,
    parse: wholeNumber(PRIORITY_MIN, PRIORITY_MAX),
  },
  '--max-parallel <n>': {
    help: 'Override how many modules may run at once; 0 means no limit',
    parse: wholeNumber(0, PARALLEL_MAX),
  },
  ...submitOptions,
} as const;

type RunFlags = FlagsOf<typeof runOptions> & { readonly words: readonly string[] };

export const runCommand = defineCommand({
  usage: 'run [file]',
  summary: 'Submit a pipeline and follow the run',
  details: [
    'On a terminal, the running modules are shown in a live view. Otherwise, one line is printed for each change, and a progress line every 30 seconds. If modules are ready but none is running, the reason is shown.',
    'Ctrl-C detaches and leaves the run in progress. A second Ctrl-C within 2 seconds cancels the run. The exit code is 0 if the run succeeds, and 1 if it fails or is cancelled.',
    '`--out` downloads the outputs that no other module takes as an input, even if part of the run failed. Paths are relative to the literal prefix of the output pattern, so `out/*.jpg` yields `beach.jpg`. If names collide, they are prefixed with the module name and item number, and a warning is printed. Permissions, timestamps, symlinks and empty directories are preserved. An existing file with different content is renamed to `NAME.~1~`, or moves to `.skein-replaced` if an earlier download wrote it.',
    '`--local` needs no cluster. The run and its logs end with the command, so Ctrl-C cancels it, and without `--out` its final artifacts are downloaded to `skein-RUN`.',
    '`--resume` starts a new run with the current pipeline and files and the parameters of an earlier run, and reuses the modules and items that succeeded in it. A module runs again if its definition, parameters, inputs or source files have changed. An effectful module is repeated only if it is named in `--rerun`.',
  ],
  arguments: { file: `${PIPELINE_ARGUMENT} (default: the current directory)` },
  reference: 'src/cli/commands/run.md',
  examples: [
    ['Run a pipeline and stream its output', 'skein run pipeline.yaml --logs'],
    [
      'Set a parameter and download the results',
      'skein run transcode.yaml -p crf=23 --out results',
    ],
    ['Run a pipeline on this host, without a cluster', 'skein run pipeline.yaml --local'],
    [
      'Reuse the cached results of earlier local runs',
      'skein run --local --cache-dir .skein-cache',
    ],
    ['Run one module and its dependencies', 'skein run pipeline.yaml --only test'],
    ['Run what failed again after fixing a file', 'skein run pipeline.yaml --resume 7f01'],
    ['See what a change would run again', 'skein run pipeline.yaml --dry-run'],
    ['Submit without waiting, and print the run ID', 'skein run pipeline.yaml --detach'],
  ],
  options: runOptions,
  async run({ io, flags: given, command }, file = '.') {
    const flags = { ...given, words: command.parent!.args };
    checkLogs(flags);
    if (flags.resume === undefined && flags.reuse !== undefined)
      throw new SkeinError('OPTION_INVALID', '--reuse can only be used with --resume');
    if (flags.out === undefined && flags.oneCopy === true)
      throw new SkeinError('OPTION_INVALID', '--one-copy can only be used with --out');
    if (flags.local !== true && flags.cacheDir !== undefined)
      throw new SkeinError('OPTION_INVALID', '--cache-dir can only be used with --local', {
        hint: 'A cluster keeps cached results by itself.',
      });
    if (flags.dryRun === true)
      return withClient(io, flags, (client) => dryRun(client, io, file, flags));
    const folder = await outputDirectory(io, flags);
    return withClient(io, flags, (client) => submitAndFollow(client, io, file, flags, folder));
  },
});

/**
 * The maximum number of attempts to upload and submit a run. The node that received the files may
 * fail before the submission.
 */
const SUBMITS_MAX = 3;

/** @param folder The absolute path of `--out`. */
async function submitAndFollow(
  client: Client,
  io: CliIo,
  file: string,
  flags: RunFlags,
  folder: string | undefined,
): Promise<ExitCode> {
  const isLocal = flags.local === true;
  const { accepted, spec, upload } = await submit(client, io, file, flags);
  for (const text of [...unplaceableLines(spec.unplaceable), ...unplaceableWarnings(spec)])
    line(io.stderr, text);
  for (const text of await nativeNodeLines(client, spec)) line(io.stderr, text);
  if (flags.detach === true) return printDetached(io, client, accepted, flags);
  const warnOfSameWork = async (): Promise<void> => {
    if (isLocal || wasSubmittedBefore(accepted, flags.requestKey)) return;
    const warn = warnerOf(io);
    for (const warning of await sameWorkWarnings(client, spec.name, accepted.runId)) warn(warning);
  };
  return prefetching(io, client, folder, async (prefetch) => {
    const ending = await followRun(client, io, accepted.runId, {
      ...followOptionsOf(flags),
      spec,
      file: file === '-' ? undefined : file,
      out: flags.out,
      isLocal,
      beforeOutput: warnOfSameWork,
      onArtifacts: prefetch?.listener(spec),
    }).finally(() => upload.finish(accepted.runId));
    const download = isLocal ? downloadBeforeExit : downloadAfter;
    return download(io, client, ending, {
      run: accepted.runId,
      spec,
      folder,
      prefetch,
      leftovers: flags.leftovers,
      onView: async (view) => {
        const hint = await secondCopiesHint(client, spec, view);
        if (hint !== undefined) line(io.stderr, `${capitalized(hint)}.`);
      },
    });
  });
}

async function submit(
  client: Client,
  io: CliIo,
  file: string,
  flags: RunFlags,
): Promise<{
  readonly accepted: AcceptedJson;
  readonly spec: RunSpec;
  readonly upload: RunUpload;
}> {
  const requestKey = flags.requestKey ?? newRequestKey(io.now());
  const prepare = await preparer(client, io, file, flags);
  // These options rely on the files being there once the run is accepted.
  const needsFilesFirst = [flags.detach, flags.requestKey, flags.timeout, flags.placeTimeout].some(
    (option) => option !== undefined,
  );
  for (let left = SUBMITS_MAX - 1; ; left--) {
    const upload = new RunUpload(io, client, !needsFilesFirst && left === SUBMITS_MAX - 1);
    const spec = await prepare(upload);
    if (flags.local === true) await prepareLocalRun(io, client, spec);
    await upload.begin(spec, requestKey);
    try {
      const warn = warnerOf(io);
      const downloads = flags.out !== undefined && flags.local !== true;
      const submitted = downloads ? await withReaderNode(client, spec, flags) : spec;
      const { warnings = [], ...accepted } = await upload.submit(() =>
        postRun(client, submitted, requestKey),
      );
      for (const warning of warnings) warn(warning);
      return { accepted, spec: submitted, upload };
    } catch (error) {
      if (
        left === 0 ||
        upload.hasFailed ||
        [...submittedBlobs(spec)].length === 0 ||
        !isSkeinError(error, 'BLOB_NOT_FOUND')
      )
        throw withAdvice(error, repeatAdvice(requestKey));
    }
  }
}

/** Without a request key from the user, a duplicate is only an automatic retry of this command. */
function wasSubmittedBefore({ duplicate }: AcceptedJson, requestKey: string | undefined): boolean {
  return duplicate && requestKey !== undefined;
}

async function dryRun(client: Client, io: CliIo, file: string, flags: RunFlags): Promise<ExitCode> {
  const { dryRunOf, printDryRun } = await import('./resume/dry-run.ts');
  const prepare = await preparer(client, io, file, flags);
  const spec = await prepare(new RunUpload(io, client, false));
  for (const text of unplaceableLines(spec.unplaceable)) line(io.stderr, text);
  const predicted = await dryRunOf(client, spec);
  printDryRun(io, flags.output, predicted);
  return exitCodes.ok;
}

function warnerOf(io: CliIo): (warning: string) => void {
  return (warning) => line(io.stderr, `warning: ${oneLine(warning)}`);
}

/** Compiles the run and, except in a dry run, uploads its files. It may be called repeatedly. */
type Prepare = (upload: RunUpload) => Promise<RunSpec>;

async function preparer(
  client: Client,
  io: CliIo,
  file: string,
  flags: RunFlags,
): Promise<Prepare> {
  // Standard input can be read only once.
  const source = await pipelineSource(io, file, flags);
  const given = await givenParams(flags, io);
  const resumption =
    flags.resume === undefined
      ? undefined
      : await (await import('./resume/resume.ts')).Resumption.of(io, client, flags.resume, flags);
  return async ({ meter, place: uploads }) => {
    const [node, hashes] = [remoteBlobStore(client, meter), join(cacheRoot(io.env), 'files')];
    const unsent = flags.dryRun === true ? new HashedFiles(node, hashes) : undefined;
    const place = unsent ?? uploads;
    const onSource = meter.source.bind(meter);
    const out = flags.out === undefined ? {} : { out: resolve(io.cwd, flags.out) };
    const options = { place, onSource, only: flags.only ?? [], recordsGit: true, ...out };
    const pipeline = await loadSource(io, source);
    const compiled = withOverrides(
      await compileSource(io, pipeline, given, options, resumption).finally(() => meter.end()),
      { ...flags, noCache: flags.cache === false },
    );
    if (isHumanReadable(flags.output) && flags.local !== true && flags.dryRun !== true) {
      const note = await unregisteredNote(client, pipeline, file);
      if (note !== undefined) line(io.stderr, oneLine(note));
      resumption?.noteTriggerCopy(file);
    }
    const placeable =
      flags.skipUnplaceable === true ? await placeableOf(client, io, compiled) : compiled;
    if (resumption === undefined) return placeable;
    return resumption.link(placeable, await pipelineCidOf(source, pipeline), unsent);
  };
}

async function pipelineCidOf(source: PipelineSource, { origin }: Pipeline): Promise<string> {
  const { hashBytes, hashFile } = await import('../../io/blobs/import-file.ts');
  if ('text' in source) return (await hashBytes(Buffer.from(source.text))).cid;
  const file = resolve(origin.directory ?? '', basename(origin.file));
  // The pipeline of a task has no file.
  return existsSync(file) ? (await hashFile(file)).cid : '';
}

async function placeableOf(client: Client, io: CliIo, spec: RunSpec): Promise<RunSpec> {
  const { assertSomethingRuns, skipUnplaceable } =
    await import('../../pipeline/placement/skip-unplaceable.ts');
  const { probedNodes } = await import('../client/submission/probed-nodes.ts');
  const placeable = skipUnplaceable(spec, await probedNodes(client, spec));
  assertSomethingRuns(placeable, warnerOf(io));
  return placeable;
}

/** Compiles a pipeline for inspection only, without contacting a node or uploading files. */
export async function compileFile(
  io: CliIo,
  file: string,
  flags: ParamFlags,
  onTable?: CompileOptions['onTable'],
): Promise<RunSpec> {
  const source =
    file === '-' ? { text: textOf(await readAll(io.stdin), 'standard input') } : { file };
  const given = await givenParams(flags, io);
  return compileSource(io, await loadSource(io, source), given, {
    place: new DryRunUploads(),
    isOnlySeen: true,
    only: flags.only ?? [],
    onTable,
  });
}

export type PipelineSource = { readonly text: string } | { readonly file: string };

export async function pipelineSource(
  io: CliIo,
  file: string,
  { paramsFile }: ParamFlags,
): Promise<PipelineSource> {
  if (file !== '-') return { file };
  if (paramsFile === '-')
    throw new SkeinError(
      'OPTION_INVALID',
      'The pipeline and its parameters cannot both come from standard input; pass one of them as a file',
    );
  return { text: textOf(await readAll(io.stdin), 'standard input') };
}

export async function loadSource(io: CliIo, source: PipelineSource): Promise<Pipeline> {
  const { loadPipeline } = await import('../../pipeline/load.ts');
  if ('text' in source) return loadPipeline({ text: source.text, directory: io.cwd });
  // Pass the path as the user typed it where possible, so that error messages show the same path.
  return loadPipeline(io.cwd === process.cwd() ? source.file : resolve(io.cwd, source.file));
}

/**
 * Compiles a pipeline. The compiler is imported on demand, because its bundler is large.
 */
async function compileSource(
  io: CliIo,
  pipeline: Pipeline,
  typed: Readonly<Record<string, Json>>,
  options: CompileOptions,
  resumption?: Resumption,
): Promise<RunSpec> {
  const [
    { compileWithKeptInput },
    { pipelineToStore: keptPipeline },
    { withOrigin },
    { runWarnings: doubtsOf },
    { withParamPaths },
    { withGiven },
  ] = await Promise.all([
    import('../../pipeline/jobs/kept-input.ts'),
    import('../../pipeline/compile/partial-runs/only.ts'),
    import('../../pipeline/compile/origin.ts'),
    import('../../pipeline/check/warnings.ts'),
    import('../../pipeline/compile/params/param-paths.ts'),
    import('../../pipeline/params/given.ts'),
  ]);
  const given = (await resumption?.params(pipeline, typed)) ?? typed;
  const told: string[] = [];
  const onDoubt = (doubt: string): void => void told.push(doubt);
  const ref = resumption?.pushedRef;
  const spec = await compileWithKeptInput(pipeline, given, {
    ...options,
    directory: io.cwd,
    onDoubt,
    ...(options.out !== undefined && { isDownloaded: downloadedInto(io.env, options.out) }),
    trigger: resumption?.trigger,
    isResumed: resumption !== undefined,
    largeInput: resumption?.largeInput,
    ...(ref !== undefined && { fetch: { ref } }),
  });
  for (const doubt of doubtsOf(spec, told)) line(io.stderr, `warning: ${doubt}`);
  if (options.isOnlySeen === true) return spec;
  if (spec.modules.some(({ cache }) => cache))
    (await import('../output/cache-advice.ts')).adviseOnce(io, pipeline, spec);
  const kept = keptPipeline(pipeline, options.only ?? []);
  const whole = withParamPaths(withGiven(spec, given), pipeline, given);
  return kept === undefined ? whole : withOrigin(whole, kept, given, options.place);
}

/** Prints the result of a detached submission, and why the run waits if it cannot start at once. */
export async function printDetached(
  io: CliIo,
  client: Client,
  accepted: AcceptedJson,
  flags: { readonly output: Format; readonly requestKey?: string | undefined },
): Promise<ExitCode> {
  const { output: format, requestKey } = flags;
  if (format === 'json' || format === 'yaml' || format === 'jsonl') printData(io, format, accepted);
  else line(io.stdout, accepted.runId);
  if (!isHumanReadable(format)) return exitCodes.ok;
  const { runId } = accepted;
  const outcome = wasSubmittedBefore(accepted, requestKey) ? 'Already submitted' : 'Submitted';
  line(io.stderr, `${outcome}. Watch it: skein runs watch ${runId.split('-')[0]}`);
  const waits = await askWaits(client, [runId]);
  for (const text of waitLines(waits.get(runId))) line(io.stderr, text);
  return exitCodes.ok;
}
