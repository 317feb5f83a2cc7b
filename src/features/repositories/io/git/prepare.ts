/** Turns a revision of a followed repository into a run, or into the reason why there is none. */
import { lstat, rm } from 'node:fs/promises';
import path from 'node:path';
import { errorMessage, isSkeinError, type ErrorCode } from '../../../../errors.ts';
import { messageOf, repositoryOf } from '../../../../pipeline/git/details.ts';
import type { Git } from '../../../../pipeline/git/remote-checkout.ts';
import { isObjectId, isRefName, splitRef } from '../../../../pipeline/text/ref-names.ts';
import type { BuildOutcome, BuildRequest, PreparedBuild } from '../../../../ports/repositories.ts';
import type { Revision } from '../../../../records/automation/repository.ts';
import {
  judgePush,
  rangesOf,
  type CommitRange,
  type Judgement,
  type PushRanges,
} from '../../core/judge-push.ts';
import { CommitCheckout } from './checkout.ts';
import type { CommitTask, Compilation, CompiledCommit } from './compile-commit.ts';
import { isFiltered, skipMarkerIn, skippedBy } from './filters.ts';
import { readRanges } from './history.ts';
import { problemText, relativeTo } from './messages.ts';
import type { Mirrors } from './mirrors.ts';
import { gitFor, listRefs, localGit, type Remote, type RemoteRefs } from './remote.ts';
import type { BaseBranches } from '../../../../pipeline/git/base-branches.ts';

export interface Preparation {
  readonly remote: Remote;
  readonly mirrors: Mirrors;
  /** The real path of an empty directory, which the caller removes. */
  readonly scratch: string;
  readonly signal: AbortSignal;
  readonly compile: (task: CommitTask) => Promise<Compilation>;
}

/** The errors that another attempt would only repeat. */
const commitFaults: readonly ErrorCode[] = [
  'PIPELINE_INVALID',
  'PARAM_INVALID',
  'BUNDLE_FAILED',
  'REQUEST_INVALID',
  'REQUEST_TOO_LARGE',
];

export async function prepareBuild(
  request: BuildRequest,
  preparation: Preparation,
): Promise<PreparedBuild> {
  const { remote, scratch, signal } = preparation;
  const { pullRequest, ref } = request.revision;
  const git = await gitFor(remote, scratch, signal);
  const refs = await listRefs(git, remote.url, ...(pullRequest && isRefName(ref) ? [ref] : []));
  const revision = resolve(request.revision, refs);
  if (typeof revision === 'string')
    return {
      revision: request.revision,
      head: '',
      ...only({ type: 'invalid', problem: revision }),
    };
  // A forge updates the ref of a pull request some time after the push to its branch.
  const pushed =
    pullRequest?.isFork === false ? refs.commits.get(`refs/heads/${pullRequest.head}`) : undefined;
  const head = pushed ?? refs.commits.get(revision.ref) ?? '';
  // As in a clone, a `pipeline.yaml` at the top takes its name from this directory.
  const name = path
    .basename(repositoryOf(remote.url))
    .slice(0, 60)
    .replace(/\.json$/, '');
  const root = path.join(scratch, /\w/.test(name) ? name : 'pipeline');
  try {
    const { warnings, ...built } = await build({ ...request, revision }, refs, root, preparation);
    return { revision, head, ...built, warnings: warnings.map((each) => relativeTo(root, each)) };
  } catch (error) {
    if (!isSkeinError(error) || !commitFaults.includes(error.code))
      throw new Error(relativeTo(root, errorMessage(error)), { cause: error });
    return { revision, head, ...only({ type: 'invalid', problem: problemText(root, error) }) };
  }
}

function only(outcome: BuildOutcome): CompiledCommit {
  return { outcome, warnings: [] };
}

/** Returns the revision with its full ref and its commit, or why there is none. */
function resolve(revision: Revision, { commits, defaultBranch }: RemoteRefs): Revision | string {
  const { ref, commit } = revision;
  if (!isRefName(ref) || (commit !== '' && !isObjectId(commit)))
    return 'the ref or the commit is not valid';
  const isFull = ref.startsWith('refs/');
  if (isFull && commit !== '') return revision;
  const short =
    ref === 'HEAD' ? [`refs/heads/${defaultBranch}`] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
  const [found, other] = (isFull ? [ref] : short).filter((name) => commits.has(name));
  if (found === undefined)
    return `the repository has no ${ref === 'HEAD' ? 'default branch' : `branch or tag named ${ref}`}`;
  if (other !== undefined) return `${ref} is both a branch and a tag; write ${found} or ${other}`;
  return { ...revision, ref: found, commit: commit || commits.get(found)! };
}

/** Returns undefined for an event that is not judged on its changes. */
function rangesOfRequest(
  request: BuildRequest,
  { commits, defaultBranch }: RemoteRefs,
): PushRanges<CommitRange> | undefined {
  const { event, revision } = request;
  if (event !== 'push' && event !== 'pull-request') return undefined;
  const base = `refs/heads/${revision.pullRequest?.base ?? defaultBranch}`;
  return rangesOf(request, base === revision.ref ? undefined : commits.get(base));
}

/** The commit of a branch that the server no longer has is ''. */
function baseBranchesOf(
  { ref, commit, pullRequest }: Revision,
  { commits, defaultBranch }: RemoteRefs,
): BaseBranches {
  const names = [...new Set([defaultBranch, pullRequest?.base ?? ''])].filter(
    (name) => name !== '',
  );
  // A later push to the branch that is built must not change the result.
  const tipOf = (branch: string): string => (branch === ref ? commit : (commits.get(branch) ?? ''));
  return { defaultBranch, commits: names.map((name) => [name, tipOf(`refs/heads/${name}`)]) };
}

async function judge(
  request: BuildRequest,
  git: Git,
  ranges: PushRanges<CommitRange> | undefined,
  isMarked: boolean,
): Promise<{ judgement: Judgement; isRewind: boolean }> {
  const anyFile = { type: 'filter', files: undefined } as const;
  if (ranges === undefined) return { judgement: anyFile, isRewind: false };
  const { pushed, untested } = await readRanges(git, request.revision.commit, ranges);
  const judgement = judgePush(request, { isMarked, pushed, untested });
  // A submodule may have changed any file in it.
  const submodules = new Set([...pushed.submodules, ...untested.submodules]);
  const hasSubmodule =
    judgement.type === 'filter' && judgement.files?.some((file) => submodules.has(file));
  return {
    judgement: hasSubmodule ? anyFile : judgement,
    isRewind: pushed.commits === undefined || pushed.commits.length === 0,
  };
}

/** Whether the pipeline file may choose to build the tags of marked commits, even if it is invalid. */
function mentionsSkipCiTags(git: Git, { revision, settings }: BuildRequest): Promise<boolean> {
  return git(
    'grep',
    '-qF',
    'skip-ci-tags',
    revision.commit,
    '--',
    `:(literal)${settings.file}`,
  ).then(
    () => true,
    () => false,
  );
}

/**
 * Checks out a commit and compiles its pipeline.
 * @param fetchesBases Whether the pipeline is known to need the base branches. Others do not wait
 *   for them, since a default branch can be far larger than the branch that is built.
 */
async function build(
  request: BuildRequest,
  refs: RemoteRefs,
  root: string,
  preparation: Preparation,
  fetchesBases = false,
): Promise<Omit<PreparedBuild, 'revision' | 'head'>> {
  const { remote, mirrors, signal, compile } = preparation;
  const { event, revision, settings, schedules = [] } = request;
  const { ref, commit, pullRequest } = revision;
  const { defaultBranch } = refs;
  const { file } = settings;
  const { branch, tag } = splitRef(pullRequest ? '' : ref);
  const git = localGit(root, signal);
  const ranges = rangesOfRequest(request, refs);
  const compared = new Set(ranges && [...ranges.pushed.excluded, ...ranges.untested.excluded]);
  const checkout = new CommitCheckout(mirrors, signal);
  const bases = baseBranchesOf(revision, refs);
  const baseTips = bases.commits.map(([, tip]) => tip).filter((tip) => tip !== commit);
  if (fetchesBases) for (const tip of baseTips) compared.add(tip);
  const wanted = { commit, others: [...compared].filter(isObjectId), hasTags: true };
  const submodules = await mirrors.clone(remote, wanted, root, signal, async () => {
    const type = (await git('cat-file', '-t', commit)).trim();
    return type === 'commit' ? checkout.write(root, commit, branch) : type;
  });
  if (typeof submodules === 'string')
    return only({ type: 'invalid', problem: `${ref} names a ${submodules}, not a commit` });
  const message = await messageOf(root);
  const marker = skipMarkerIn(message);
  const { judgement, isRewind } = await judge(request, git, ranges, marker !== undefined);
  if (judgement.type === 'skip') return only(skippedBy(marker!));
  const tagMarker = event === 'tag' ? marker : undefined;
  try {
    const top = path.posix.normalize(file).split('/')[0]!;
    // A branch without the pipeline, such as gh-pages, must not fail because of its submodules.
    if (!(await isMissing(path.join(root, top))))
      await checkout.fill(root, submodules, pullRequest?.isFork ? { url: remote.url } : remote);
    if (await isMissing(path.join(root, file))) return only(await withoutFile(request, refs, root));
    const compiled = await compile({
      root,
      file,
      git: { branch, tag, commit, dirty: false, event, ...(pullRequest && { pullRequest, ref }) },
      details: { defaultBranch, message, repository: repositoryOf(remote.url) },
      passed: ranges && (await passedAncestor(git, request)),
      changedFiles: judgement.files,
      tagMarker,
      base: pullRequest && refs.commits.get(`refs/heads/${pullRequest.base}`),
      bases: fetchesBases || (await hasCommits(git, baseTips)) ? bases : undefined,
      settings,
      passFiltered: settings.passFiltered,
      expectMs: request.expectMs,
      lfsFiles: checkout.lfsFiles,
      params: { ...settings.params, ...request.params },
      schedules,
    });
    if (compiled !== 'needsBases') return { ...compiled, isRewind };
  } catch (error) {
    // A tag that is skipped anyway must not fail because of its pipeline or its submodules.
    if (tagMarker === undefined || (await mentionsSkipCiTags(git, request))) throw error;
    signal.throwIfAborted();
    return only(skippedBy(tagMarker));
  }
  await rm(root, { recursive: true, force: true });
  return await build(request, refs, root, preparation, true);
}

/** After a force-push, the merge base with the commit that passed may itself never have passed. */
function passedAncestor(
  git: Git,
  { passed, revision }: BuildRequest,
): Promise<BuildRequest['passed']> {
  if (passed === undefined) return Promise.resolve(undefined);
  return git('merge-base', '--is-ancestor', passed.commit, revision.commit).then(
    () => passed,
    () => undefined,
  );
}

async function hasCommits(git: Git, commits: readonly string[]): Promise<boolean> {
  try {
    for (const commit of commits) await git('cat-file', '-e', `${commit}^{commit}`);
    return true;
  } catch {
    return false;
  }
}

async function withoutFile(
  { event, revision, settings }: BuildRequest,
  { defaultBranch }: RemoteRefs,
  root: string,
): Promise<BuildOutcome> {
  const reason = `the commit has no ${settings.file}`;
  const isOptional = isFiltered(event) && revision.ref !== `refs/heads/${defaultBranch}`;
  if (isOptional) return { type: 'ignored', reason };
  // `skein init` writes this file.
  const hasUsualFile = !(await isMissing(path.join(root, 'pipeline.yaml')));
  const advice = hasUsualFile
    ? ', but it has pipeline.yaml; to run that, add the trigger again with --file pipeline.yaml'
    : '';
  return { type: 'invalid', problem: reason + advice, isFileMissing: true };
}

function isMissing(file: string): Promise<boolean> {
  return lstat(file).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'ENOENT' || code === 'ENOTDIR',
  );
}
