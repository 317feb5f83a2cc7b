/**
 * Sets the status of a commit. No forge has a conditional write, so this reads the current status
 * first. A repeated request then writes nothing, and a late "pending" sees the result of its run.
 */
import type { SendResult, StatusReport, StatusTarget } from '../../../../ports/notifier.ts';
import {
  gitLabRefOf,
  isPending,
  type StatusState,
} from '../../../../records/automation/commit-status.ts';
import type { Json } from '../../../../records/json.ts';
import { fieldOf } from '../../../triggers/io/webhooks/read-delivery.ts';
import { mergeRequestPipelines } from './gitlab-pipelines.ts';
import { GITLAB_LINK_LENGTH_MAX, STATUS_DESCRIPTION_LENGTH_MAX } from './limits.ts';
import { request, type ForgeAccess, type ForgeReply } from './request.ts';
import { textOf } from './revisions.ts';

/** Only GitLab has a state for a cancel. Gitea's `warning` and `skipped` may pass a required check. */
const states: Record<StatusState, { usual: string; gitlab: string; words: string }> = {
  waiting: { usual: 'pending', gitlab: 'pending', words: 'is waiting for approval of this commit' },
  approved: {
    usual: 'pending',
    gitlab: 'pending',
    words: 'was approved; the pipeline has not started',
  },
  running: { usual: 'pending', gitlab: 'running', words: 'is in progress' },
  replaced: { usual: 'error', gitlab: 'canceled', words: 'was replaced by a newer run' },
  cancelled: { usual: 'error', gitlab: 'canceled', words: 'was cancelled' },
  failed: { usual: 'failure', gitlab: 'failed', words: 'failed' },
  skipped: { usual: 'error', gitlab: 'canceled', words: 'was approved, but nothing ran' },
  succeeded: { usual: 'success', gitlab: 'success', words: 'succeeded' },
};

type Outcome = Pick<ForgeReply, 'status' | 'failure'>;

/** Selects the pipeline in which GitLab files a status. */
interface GitLabPlace {
  readonly ref?: string;
  readonly commit?: string;
  readonly pipelineId?: number;
}

export async function sendStatus(
  { forge, token, webUrl }: StatusTarget,
  report: StatusReport,
  signal: AbortSignal,
): Promise<SendResult> {
  const hasLink = webUrl !== '' && report.runId !== '';
  const link = hasLink
    ? `${webUrl.replace(/\/+$/, '')}/runs/${encodeURIComponent(report.runId)}`
    : '';
  const send = forge.kind === 'gitlab' ? setOnGitLab : set;
  const { failure } = await send({ forge, token, signal }, report, link);
  return failure ?? { type: 'delivered' };
}

async function setOnGitLab(
  access: ForgeAccess,
  report: StatusReport,
  url: string,
): Promise<Outcome> {
  const link = url.length > GITLAB_LINK_LENGTH_MAX ? '' : url;
  const { pullRequest } = report.revision;
  const own = await set(access, report, link, { ref: gitLabRefOf(report.revision) });
  if (own.failure !== undefined || pullRequest === undefined) return own;
  const inFork = pullRequest.isFork ? await setInFork(access, report, link) : own;
  if (inFork.failure !== undefined && !isDenied(inFork)) return inFork;
  const pipelines = await mergeRequestPipelines(access, pullRequest.number, report.revision.commit);
  if (!Array.isArray(pipelines)) return isDenied(pipelines) ? own : pipelines;
  for (const { projectId, ...place } of pipelines) {
    const mayBeInFork = pullRequest.isFork && projectId !== undefined;
    const sent = await set(
      mayBeInFork ? inProject(access, projectId) : access,
      report,
      link,
      place,
    );
    // A pipeline that has been archived or deleted is not found.
    const isOutOfReach = pullRequest.isFork ? isDenied(sent) : sent.status === 404;
    if (sent.failure !== undefined && !isOutOfReach) return sent;
  }
  return own;
}

/** A fork's merge request shows only the statuses of the fork, which the token can seldom write to. */
async function setInFork(
  access: ForgeAccess,
  report: StatusReport,
  link: string,
): Promise<Outcome> {
  const { number, head } = report.revision.pullRequest!;
  const found = await request(access, `merge_requests/${number}`);
  const source = fieldOf(found.json, 'source_project_id');
  const hasFork = typeof source === 'number' && source !== fieldOf(found.json, 'target_project_id');
  return hasFork ? set(inProject(access, source), report, link, { ref: head }) : found;
}

function inProject(access: ForgeAccess, id: number): ForgeAccess {
  return { ...access, forge: { ...access.forge, project: String(id) } };
}

function isDenied({ status }: Outcome): boolean {
  return [400, 403, 404].includes(status);
}

async function set(
  access: ForgeAccess,
  report: StatusReport,
  link: string,
  { ref, pipelineId, commit = report.revision.commit }: GitLabPlace = {},
): Promise<Outcome> {
  const { usual, gitlab, words } = states[report.state];
  const state = ref === undefined ? usual : gitlab;
  const context = plain(`skein/${report.trigger}/${report.event}`);
  const subject = `Run ${report.shortId} `;
  const summary = report.runId === '' ? 'Not run' : subject + words;
  const description = cut(plain(summary + (report.reason && `: ${report.reason}`)));
  const read = await request(
    access,
    ref === undefined
      ? `commits/${commit}/status?${access.forge.kind === 'github' ? 'per_page' : 'limit'}=100`
      : `repository/commits/${commit}/statuses?${new URLSearchParams({ ref, name: context, per_page: '100' }).toString()}`,
  );
  if (read.failure !== undefined) return read;
  // Gitea has null for an empty list.
  const list = ref === undefined ? fieldOf(read.json, 'statuses') : read.json;
  if (list !== null && !Array.isArray(list)) {
    const error = "the forge's answer is not a list of statuses; check the API's URL";
    return { status: read.status, failure: { type: 'retry', error } };
  }
  const shown = latest(list ?? [], context, pipelineId);
  if (shown.state === state && shown.description === description) return read;
  const hasEnded =
    shown.description.startsWith(subject) && !['pending', 'running'].includes(shown.state);
  if (hasEnded && isPending(report.state)) return read;
  // GitHub accepts 1,000 statuses for a commit and context, which a schedule would soon use up.
  const writesOnlyChanges = access.forge.kind === 'github' && report.event === 'schedule';
  const showsOtherRun = shown.state !== '' && !shown.description.startsWith(subject);
  const changesResult = state !== 'pending' && state !== shown.state;
  if (writesOnlyChanges && showsOtherRun && !changesResult) return read;
  const body = {
    state,
    context,
    description,
    ref,
    pipeline_id: pipelineId,
    ...(link !== '' && { target_url: link }),
  };
  const sent = await request(access, `statuses/${commit}`, { body });
  // GitLab refuses to go from `running` to `running` or `pending`, and has no code for that.
  const isOpen =
    sent.status === 400 && textOf(sent.json, 'message').startsWith('Cannot transition');
  return isOpen && isPending(report.state) ? read : sent;
}

/** GitLab lists a status for each pipeline of the ref. */
function latest(
  list: readonly Json[],
  context: string,
  pipelineId: number | undefined,
): { state: string; description: string } {
  const [found] = list
    .filter((one) => (textOf(one, 'context') || textOf(one, 'name')) === context)
    .filter((one) => pipelineId === undefined || fieldOf(one, 'pipeline_id') === pipelineId)
    .sort((a, b) => Number(fieldOf(b, 'id')) - Number(fieldOf(a, 'id')));
  return {
    state: textOf(found, 'state') || textOf(found, 'status'),
    description: textOf(found, 'description'),
  };
}

/** GitHub refuses characters that take four bytes. */
function plain(text: string): string {
  return text
    .replaceAll(/[\u{10000}-\u{10ffff}]/gu, '?')
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .trim();
}

function cut(text: string): string {
  const max = STATUS_DESCRIPTION_LENGTH_MAX;
  return text.length > max ? `${text.slice(0, max - 1)}…` : text;
}
