/** Reads revisions from the JSON of a forge. Gitea and Forgejo imitate GitHub's. */
import { SkeinError } from '../../../../errors.ts';
import { isObjectId, isRefName, splitRef } from '../../../../pipeline/text/ref-names.ts';
import type { Forge, Revision } from '../../../../records/automation/repository.ts';
import type { Json } from '../../../../records/json.ts';
import { GIT_NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { fieldOf, quoted } from '../../../triggers/io/webhooks/read-delivery.ts';
import { queuedPullRequests } from './merge-queue.ts';

const EVENTS = ['push', 'tag_push', 'delete', 'pull_request', 'merge_request'];

/** Returns the text at a path such as `head.ref`, or '' if there is none. */
export function textOf(json: Json | undefined, path: string): string {
  const value = fieldOf(json, path);
  return typeof value === 'string' ? value : '';
}

/**
 * Returns the revisions that a verified delivery reports, or the reason why it is ignored.
 * @param event The event's header, or GitLab's `object_kind`.
 * @throws SkeinError REQUEST_INVALID
 */
export function revisionsOfDelivery(
  { kind, project }: Forge,
  event: string,
  json: Json | undefined,
): Revision[] | string {
  if (event === 'ping') return 'a ping starts no run';
  if (!EVENTS.includes(event)) return `the event ${quoted(event)} starts no run`;
  const isGitLab = kind === 'gitlab';
  const path = isGitLab ? 'project.path_with_namespace' : 'repository.full_name';
  const sender = textOf(json, path);
  if (sender === '') throw invalid(`the payload must be JSON with the field \`${path}\``);
  if (sender.toLowerCase() !== project.toLowerCase())
    return `the delivery is for the repository ${quoted(sender)}, not ${quoted(project)}`;
  const found = event.endsWith('_request')
    ? revisionOfPullRequest(kind, fieldOf(json, isGitLab ? 'object_attributes' : 'pull_request'))
    : revisionOfRef(json, event === 'delete', isGitLab ? 'checkout_sha' : 'head_commit.id');
  return typeof found === 'string' ? found : [found, ...queuedPullRequests(kind, [found])];
}

/** @param peeled The field with the commit of a tag. `after` may be the ID of the tag object. */
function revisionOfRef(
  json: Json | undefined,
  isDeletion: boolean,
  peeled: string,
): Revision | string {
  const prefix = textOf(json, 'ref_type') === 'tag' ? 'refs/tags/' : 'refs/heads/';
  const name = textOf(json, 'ref');
  // A deletion has the short name, except in some versions of Gitea.
  const ref = isDeletion && !name.startsWith(prefix) ? prefix + name : name;
  if (!ref.startsWith('refs/') || !isRefName(ref) || ref.length > GIT_NAME_LENGTH_MAX)
    throw invalid(`\`ref\` must be a valid full ref of at most ${GIT_NAME_LENGTH_MAX} characters`);
  const { branch, tag } = splitRef(ref);
  if (branch === '' && tag === '') return `${quoted(ref)} is neither a branch nor a tag`;
  const after = textOf(json, 'after');
  if (isDeletion || /^0+$/.test(after)) return { ref, commit: '' };
  if (!isObjectId(after)) throw invalid('the `after` of a push must be a full commit ID');
  const commit = tag === '' ? after : textOf(json, peeled);
  return isObjectId(commit) ? { ref, commit } : `the tag ${quoted(tag)} names no commit`;
}

/**
 * Reads a pull request of a list or a delivery, or says why it cannot be built.
 * @throws SkeinError REQUEST_INVALID
 */
export function revisionOfPullRequest(
  kind: Forge['kind'],
  json: Json | undefined,
): Revision | string {
  const isGitLab = kind === 'gitlab';
  const number = fieldOf(json, isGitLab ? 'iid' : 'number');
  const state = textOf(json, 'state');
  if (!isId(number) || state === '') throw invalid('a pull request lacks its number or its state');
  const head = textOf(json, isGitLab ? 'source_branch' : 'head.ref');
  const base = textOf(json, isGitLab ? 'target_branch' : 'base.ref');
  const source = fieldOf(json, isGitLab ? 'source_project_id' : 'head.repo.id');
  const target = fieldOf(json, isGitLab ? 'target_project_id' : 'base.repo.id');
  // Any reader can make an AGit request, whose head is in the repository but is not a branch.
  const isBranch = isRefName(head) && !head.startsWith('refs/') && !fieldOf(json, 'flow');
  const isOwn = isId(source) && source === target && isBranch && storable(head) === head;
  const pullRequest = { number, head: storable(head), base: storable(base), isFork: !isOwn };
  const ref = `refs/${isGitLab ? 'merge-requests' : 'pull'}/${number}/head`;
  if (state === 'closed' || state === 'merged') return { ref, commit: '', pullRequest };
  const commit = textOf(json, isGitLab ? 'sha' : 'head.sha') || textOf(json, 'last_commit.id');
  return isObjectId(commit) ? { ref, commit, pullRequest } : `pull request ${number} has no commit`;
}

/** A stranger's choice of a name must not make the whole list invalid. */
function storable(name: string): string {
  return name.slice(0, GIT_NAME_LENGTH_MAX).toWellFormed();
}

function isId(value: Json | undefined): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

function invalid(message: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message);
}
