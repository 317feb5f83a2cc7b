/** Compiles a pipeline into what `skein trigger add` registers. */
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import { sourceParam } from '../../core/cell/spec/files/source.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { encodeStoredRun } from '../../core/cell/occasions/stored-run.ts';
import { TRIGGER_SPEC_LENGTH_MAX } from '../../records/automation/trigger-limits.ts';
import type { FilesTrigger } from '../../records/automation/files.ts';
import { recompiles, suppliedParams, type PipelineOn } from '../fields/pipeline/on/on.ts';
import type { BlobPlace } from '../files/params/param-files.ts';
import { putTree } from '../files/params/submit-files.ts';
import { watchMatcher } from '../files/watch-patterns.ts';
import type { Pipeline } from '../model.ts';
import { isFileType, type FileParamType } from '../params/given-files.ts';
import { placeholdersFor } from '../params/placeholders.ts';
import { resolveParams } from '../params/resolve.ts';
import { givenNames } from '../params/given.ts';
import { withStandIns, withTrialListings } from '../files/params/share-stand-ins.ts';
import { withComputedDefaults } from './params/computed-defaults.ts';
import { compileRun, gitReaderOf, type CompileOptions } from './compile.ts';
import { withDefinitionText, withOrigin } from './origin.ts';

export interface Registration {
  readonly spec: RunSpec;
  readonly on?: PipelineOn;
  /** The parameters that have no real value in `spec`, because each occasion supplies one. */
  readonly placeholders: readonly string[];
  /** The name of the secret with which nodes fetch a remote `source`. */
  readonly sourceSecret?: string;
  /** The parameters whose values were given, not taken from defaults. */
  readonly given: readonly string[];
}

/** A remote `source` is fetched for each run, so the registered run only has stand-ins for it. */
const UNFETCHED = {
  branch: 'unknown',
  tag: '',
  commit: '0'.repeat(40),
  dirty: false,
  defaultBranch: 'unknown',
  repository: 'unknown',
};

/** @throws SkeinError as `compileRun` does */
export async function compileRegistration(
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  options: CompileOptions & { readonly place: BlobPlace },
): Promise<Registration> {
  const { on, params } = pipeline;
  const stored = withDefinitionText(pipeline);
  const ignored = ignoredEventWarning(on);
  if (ignored !== undefined) options.onDoubt?.(ignored);
  const supplied = suppliedLater(stored);
  const isRemote = pipeline.remote !== undefined;
  // With a remote `source`, the defaults that read `git` come from the checkout of each run.
  const filled = isRemote
    ? { pipeline, given }
    : await withComputedDefaults(pipeline, given, gitReaderOf(pipeline, options));
  const standIns = Object.entries(placeholdersFor(pipeline, filled.given)).filter(
    ([name]) =>
      supplied.includes(name) ||
      (isRemote && params[name]!.computed !== undefined) ||
      filled.pipeline.params[name]!.whyRequired?.isIndirect === true,
  );
  const isRecompiled =
    isRemote ||
    (on === undefined && standIns.length > 0 && supplied.length > 0) ||
    (on !== undefined && recompiles(on));
  if (isRecompiled && (stored.origin.text === '' || pipeline.settle !== undefined))
    throw notRecompilable(pipeline);
  // Report the missing parameters that nothing supplies.
  resolveParams(filled.pipeline, { ...filled.given, ...Object.fromEntries(standIns) });
  const values = { ...given };
  for (const [name] of standIns) {
    const { type } = params[name]!;
    if (isFileType(type)) values[name] = await emptyFiles(name, type, options.place);
  }
  const settings: CompileOptions = {
    ...options,
    isOnlySeen: standIns.length > 0 || isRemote,
    recordsGit: !isRemote,
    ...(isRemote && { git: UNFETCHED }),
    trigger: 'deferred',
  };
  const { place, onDoubt } = options;
  // The first pass reports mistakes in paths and tables. The second leaves out what it has listed.
  const tried = await compileRun(pipeline, values, {
    ...settings,
    place: withTrialListings(place, onDoubt),
  });
  const compiled = usesShares(tried)
    ? await compileRun(pipeline, values, {
        ...settings,
        place: withStandIns(place),
        isOnlySeen: true,
        onDoubt: () => undefined,
        onTableWarning: undefined,
      })
    : tried;
  const spec = await fitTrigger(await withOrigin(compiled, stored, given, place), place);
  if (isRecompiled && spec.origin === undefined) throw notRecompilable(pipeline);
  if (usesShares(spec) && spec.origin === undefined)
    throw notRecompilable(pipeline, 'list its shares for each run');
  for (const doubt of on?.files ? loopDoubts(on.files, spec) : []) onDoubt?.(doubt);
  const placeholders = [...standIns.map(([name]) => name), ...(isRemote ? [sourceParam('')] : [])];
  const sourceSecret = pipeline.remote?.secret;
  return {
    spec,
    ...(on && { on: withoutEvents(on) }),
    placeholders,
    ...(sourceSecret && { sourceSecret }),
    given: givenNames(given, options.beside?.defaultFiles),
  };
}

/** Returns the parameters that need no value yet, because whatever starts a run can supply them. */
function suppliedLater({ on, params, origin, settle }: Pipeline): readonly string[] {
  // A schedule supplies no parameters, so it needs every value.
  if (on !== undefined) return on.schedule.length > 0 ? [] : suppliedParams(on);
  return origin.text === '' || settle !== undefined ? [] : Object.keys(params);
}

/** Moves the pipeline's text to a blob if the run is too large for a trigger with it. */
async function fitTrigger(spec: RunSpec, place: BlobPlace): Promise<RunSpec> {
  const { origin } = spec;
  if (origin === undefined || encodeStoredRun(spec).length <= TRIGGER_SPEC_LENGTH_MAX) return spec;
  const { [origin.bundle]: text, ...others } = spec.bundles;
  if (typeof text !== 'string') return spec;
  const { cid, size } = await place.putBytes(Buffer.from(text));
  return {
    ...spec,
    bundles: { ...others, [cid]: { kind: 'file', cid, name: 'pipeline.yaml', size, count: 1 } },
    origin: { ...origin, bundle: cid },
  };
}

/** Whether the filter only says that no push starts a run. */
function selectsNothing({ branches, tags = [] }: NonNullable<PipelineOn['push']>): boolean {
  return branches?.at(-1) === '!**' && tags.length === 0;
}

/** It is no error, because an imported workflow has these keys beside its schedule. */
export function ignoredEventWarning(on: PipelineOn | undefined): string | undefined {
  const hasPushes = on?.push !== undefined && !selectsNothing(on.push);
  if (!hasPushes && on?.pullRequest === undefined) return undefined;
  return `\`on.${hasPushes ? 'push' : 'pull-request'}\` starts runs only in a followed repository, so this trigger ignores it; push the file, and run \`skein trigger add --repo URL --file PATH\``;
}

function withoutEvents({ push: _push, pullRequest: _pullRequest, ...on }: PipelineOn): PipelineOn {
  return on;
}

/** It only warns, because the names of published files are not known before a run. */
function loopDoubts({ path, glob }: FilesTrigger, { modules }: RunSpec): string[] {
  const isWatched = (to: string): boolean => {
    if (!to.startsWith(`${path}/`)) return to === path;
    const below = to.slice(path.length + 1);
    // A pattern such as `!done/**` excludes the files, but not their directory.
    return watchMatcher(glob)(below, true) && watchMatcher(['**', ...glob])(`${below}/*`);
  };
  const destinations = modules.flatMap(({ publishes }) => publishes ?? []).map(sharePathText);
  return [...new Set(destinations)]
    .filter(isWatched)
    .map(
      (to) =>
        `this pipeline watches ${to} and publishes there, so each published file that \`glob\` matches starts another run; publish to another directory, or make sure that \`glob\` excludes the results`,
    );
}

/** Returns a placeholder for a file parameter. It is a real blob, because nodes fetch it. */
async function emptyFiles(name: string, type: FileParamType, place: BlobPlace): Promise<Json> {
  const { cid, size } = await place.putBytes(new Uint8Array(0));
  if (type === 'file') return { kind: 'file', cid, name, size, count: 1 };
  const files = [{ path: name, cid, size, executable: false }];
  return { ...(await putTree({ files, folders: [] }, place)) };
}

function notRecompilable(
  { origin }: Pipeline,
  what = 'take parameters or files from its trigger',
): SkeinError {
  return new SkeinError(
    'PIPELINE_INVALID',
    `${origin.file} cannot ${what}, because nodes cannot compile it again`,
    {
      hint: 'Write `modules` as data instead of a function, and do not let parameters decide how often the pipeline includes a reusable pipeline.',
    },
  );
}
