/** Compiles the pipeline of a commit that has been checked out. It runs on a submission thread. */
import {
  chmodSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
  lstatSync,
} from 'node:fs';
import path from 'node:path';
import { SkeinError, tryOr } from '../../../../errors.ts';
import { hasMergeBase } from '../../../../pipeline/compile/affected-base.ts';
import { compileRun } from '../../../../pipeline/compile/compile.ts';
import { withOrigin } from '../../../../pipeline/compile/origin.ts';
import type { GitDetail, KnownGit } from '../../../../pipeline/expressions/git-values.ts';
import type { PipelineOn } from '../../../../pipeline/fields/pipeline/on/on.ts';
import { allowedPath, confinedTo } from '../../../../pipeline/disk.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { BlobPlace } from '../../../../pipeline/files/params/param-files.ts';
import { isLfsPointer } from '../../../../pipeline/files/source/source-warnings.ts';
import type { BaseBranches } from '../../../../pipeline/git/base-branches.ts';
import { loadPipeline } from '../../../../pipeline/load.ts';
import type { Pipeline } from '../../../../pipeline/model.ts';
import { namesOf } from '../../../../pipeline/expressions/renaming.ts';
import { withGiven } from '../../../../pipeline/params/given.ts';
import { Problems } from '../../../../pipeline/text/problems.ts';
import type { BuildRequest, PreparedBuild } from '../../../../ports/repositories.ts';
import type { GitFacts } from '../../../../records/run.ts';
import { excludesAll, isFiltered, refuseDirectories, skippedBy, whyExcluded } from './filters.ts';
import { outcomeOfExcluded } from './filtered-request.ts';

export interface CommitTask extends Required<
  Pick<BuildRequest, 'params' | 'schedules' | 'settings'>
> {
  /** The real path of the checkout, which is alone in its parent directory. */
  readonly root: string;
  readonly file: string;
  readonly git: GitFacts;
  readonly details: Readonly<Record<GitDetail, string>>;
  /** The last commit of the ref that passed, if it is an ancestor. */
  readonly passed?: BuildRequest['passed'];
  /** The files that path filters apply to, if they are known. */
  readonly changedFiles: readonly string[] | undefined;
  /** For a tag, the marker in its commit's message, such as `[skip ci]`. */
  readonly tagMarker: string | undefined;
  /** For a pull request, the head of its base. */
  readonly base: string | undefined;
  /** The branches for `source.base`, unless they have yet to be fetched. */
  readonly bases?: BaseBranches | undefined;
  readonly lfsFiles: readonly string[];
  readonly passFiltered?: boolean | undefined;
  readonly expectMs?: number | undefined;
}

export type CompiledCommit = Pick<PreparedBuild, 'outcome' | 'warnings'>;

/** A pipeline with `source.base` is not compiled until its task has the branches. */
export type Compilation = CompiledCommit | 'needsBases';

/** @throws SkeinError as `loadPipeline` and `compileRun` do */
export function compileCommit(task: CommitTask, store: BlobPlace): Promise<Compilation> {
  const { root, lfsFiles, git } = task;
  const tsconfigs = seal(root);
  const pointers = new Set(
    lfsFiles.filter((file) => tryOr(() => isLfsPointer(file, lstatSync(file).size), false)),
  );
  const refuseShares = (): Promise<never> =>
    Promise.reject(new SkeinError('PIPELINE_INVALID', 'the pipeline of a fork cannot read shares'));
  const place: BlobPlace = {
    ...store,
    ...(git.pullRequest?.isFork && { shares: { list: refuseShares, read: refuseShares } }),
    putFiles: async (files) => store.putFiles(files.map((file) => allowedPath(file, 'content'))),
  };
  return confinedTo({ root, pointers, tsconfigs }, () => compile(task, place));
}

async function compile(task: CommitTask, place: BlobPlace): Promise<Compilation> {
  const { root, file, git, params } = task;
  const pipeline = await loadPipeline(file);
  const { on, origin } = pipeline;
  if (task.tagMarker !== undefined && on?.push?.skipCiTags !== 'run')
    return { outcome: skippedBy(task.tagMarker), warnings: [] };
  const warnings = new Set(on && unusedEvents(on, task));
  if (on !== undefined && isFiltered(git.event)) refuseDirectories(on, file);
  const reason = whyExcluded(on, git, task.changedFiles);
  const excluded = reason === undefined ? undefined : await outcomeOfExcluded(task, on, reason);
  if (excluded !== undefined) return { outcome: excluded, warnings: [...warnings] };
  const problems = new Problems(origin.file, origin.text);
  if (pipeline.remote !== undefined)
    problems.add(origin.sourceSpan, '`source` cannot have a URL in a followed repository', {
      hint: "write `git: true` for the commit's own files, and add other repositories as submodules",
    });
  problems.throwIfAny();
  if (pipeline.gitBase && task.bases === undefined) return 'needsBases';
  const compiled = await compileRun(pipeline, params, {
    place,
    directory: root,
    git: withLastPassed(task, pipeline),
    readGitDetail: async (detail) => task.details[detail],
    bases: task.bases,
    repositoryUrl: task.settings.url,
    trigger: 'deferred',
    onDoubt: (doubt) => void warnings.add(doubt),
  });
  if (groupsAllPullRequests(pipeline))
    warnings.add(
      `${file}: all pull requests share one concurrency group and cancel each other, because they have no \`git.branch\`; use \`git.ref-key\``,
    );
  const spec = await withOrigin(withGiven(compiled, params), pipeline, params, place);
  return {
    outcome: { type: 'run', spec, overlap: on?.overlap ?? 'default' },
    warnings: [...warnings],
  };
}

/** A run in which Turborepo and Nx had no base has passed without testing anything. */
function withLastPassed({ git, passed, details }: CommitTask, { gitBase }: Pipeline): KnownGit {
  const { defaultBranch } = details;
  const needsBase = gitBase === true && !hasMergeBase({ ...git, defaultBranch });
  if (passed === undefined || (needsBase && !passed.hadBase)) return git;
  return { ...git, lastPassed: passed.commit };
}

/** Whether a group that cancels runs is named after the branch, and after nothing that a pull request has. */
function groupsAllPullRequests(pipeline: Pipeline): boolean {
  const { on, concurrency } = pipeline;
  const runsPullRequests = on?.push === undefined || on.pullRequest !== undefined;
  if (!runsPullRequests || concurrency === null || concurrency.queue === 'max') return false;
  if (concurrency.queue === undefined && concurrency.cancelInProgress === false) return false;
  const read = namesOf(concurrency.group).map(({ context, path }) => `${context}.${path[0]}`);
  const common = ['git.branch', 'git.tag', 'git.event', 'git.repository', 'run.name'];
  return read.includes('git.branch') && read.every((name) => common.includes(name));
}

function unusedEvents(on: PipelineOn, { file, schedules, expectMs }: CommitTask): string[] {
  const unregistered = on.schedule.filter(
    ({ cron, timezone }) =>
      !schedules.some((one) => one.cron === cron && one.timezone === timezone),
  );
  const unused = Object.entries({
    webhook: on.webhook,
    files: on.files,
    jobs: on.jobs?.[0],
  });
  return [
    ...(excludesAll(on)
      ? [
          `${file}: no commit starts a run, because \`on\` has neither \`push\` nor \`pull-request\``,
        ]
      : []),
    ...unregistered.map(
      ({ cron, timezone }) =>
        `${file}: \`on.schedule\` starts no runs until the trigger is added with --schedule "${cron}" --timezone ${timezone}`,
    ),
    ...(on.expectMs === undefined || on.expectMs === expectMs
      ? []
      : [
          `${file}: \`on.expect\` applies only once the trigger is added with --expect ${exactDuration(on.expectMs)}`,
        ]),
    ...unused.flatMap(([key, value]) =>
      value === undefined ? [] : `${file}: \`on.${key}\` has no effect in a followed repository`,
    ),
  ];
}

/** Writes a duration as a flag takes it, without rounding. */
function exactDuration(ms: number): string {
  for (const [unit, unitMs] of Object.entries({ h: 3_600_000, m: 60_000, s: 1000 }))
    if (ms % unitMs === 0) return `${ms / unitMs}${unit}`;
  return `${ms}ms`;
}

function targetOf(link: string): string {
  const written = path.resolve(path.dirname(link), readlinkSync(link));
  return tryOr(() => realpathSync.native(link), written);
}

/**
 * Makes a checkout independent of this node's umask and of the files around it.
 * @returns The paths of the bundler's configuration files.
 */
function seal(root: string): string[] {
  const tsconfigs: string[] = [];
  // The bundler looks for these two in every parent directory.
  const outside = path.join(root, '..', 'package.json');
  for (const file of [outside, path.join(root, '..', 'tsconfig.json')]) writeFileSync(file, '{}');
  const directories = [root];
  for (const directory of directories)
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const file = path.join(directory, entry.name);
      // A name that is not UTF-8 cannot be opened, and is reported if the pipeline needs it.
      if (entry.name.includes('\ufffd') && !tryOr(() => lstatSync(file), undefined)) continue;
      if (entry.name === '.git') continue;
      if (/^[jt]sconfig\.json$/i.test(entry.name)) tsconfigs.push(file);
      if (entry.isDirectory()) directories.push(file);
      if (!entry.isSymbolicLink()) chmodSync(file, statSync(file).mode & 0o100 ? 0o755 : 0o644);
      else if (!isWithin(root, targetOf(file))) {
        // The link stays an error if it is used, whether or not this node has its target.
        unlinkSync(file);
        symlinkSync(outside, file);
      }
    }
  return tsconfigs;
}
