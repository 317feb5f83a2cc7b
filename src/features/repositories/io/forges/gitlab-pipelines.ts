/**
 * Finds GitLab's own pipelines of a merge request. A merge request that has any shows those
 * instead of the pipeline of its branch.
 */
import { isObjectId } from '../../../../pipeline/text/ref-names.ts';
import type { Json } from '../../../../records/json.ts';
import { fieldOf } from '../../../triggers/io/webhooks/read-delivery.ts';
import { request, type ForgeAccess, type ForgeReply } from './request.ts';
import { textOf } from './revisions.ts';

/** Only the newest pipelines are examined, because each takes up to three requests. */
const PIPELINES_MAX = 5;

/** GitLab accepts a status for a pipeline only with that pipeline's own ref and commit. */
export interface MergeRequestPipeline {
  readonly pipelineId: number;
  readonly ref: string;
  readonly commit: string;
  /** It may be the ID of a fork. Old versions of GitLab leave it out. */
  readonly projectId: number | undefined;
}

/**
 * Returns the pipelines for a commit, newest first, or the reply that failed. The older ones count
 * too, because a pending status would keep them running for ever.
 */
export async function mergeRequestPipelines(
  access: ForgeAccess,
  number: number,
  commit: string,
): Promise<MergeRequestPipeline[] | ForgeReply> {
  const listed = await request(access, `merge_requests/${number}/pipelines?per_page=100`);
  if (listed.failure !== undefined) return listed;
  const headRef = `refs/merge-requests/${number}/head`;
  const mergeRef = `refs/merge-requests/${number}/merge`;
  const candidates = (Array.isArray(listed.json) ? listed.json : [])
    .flatMap((json: Json) => readPipeline(json) ?? [])
    .filter((one) => one.ref === mergeRef || (one.ref === headRef && one.commit === commit))
    .sort((a, b) => b.pipelineId - a.pipelineId)
    .slice(0, PIPELINES_MAX);
  const found: MergeRequestPipeline[] = [];
  for (const pipeline of candidates) {
    if (pipeline.ref === mergeRef) {
      // A merged results pipeline has a temporary merge commit, which may have been deleted since.
      const merge = await request(access, `repository/commits/${pipeline.commit}?stats=false`);
      if (merge.failure !== undefined && merge.status !== 404) return merge;
      if (textOf(merge.json, 'parent_ids.1') !== commit) continue;
    }
    found.push(pipeline);
  }
  return found;
}

function readPipeline(json: Json): MergeRequestPipeline | undefined {
  const pipelineId = fieldOf(json, 'id');
  const commit = textOf(json, 'sha');
  if (typeof pipelineId !== 'number' || !isObjectId(commit)) return undefined;
  const project = fieldOf(json, 'project_id');
  const projectId = typeof project === 'number' ? project : undefined;
  return { pipelineId, ref: textOf(json, 'ref'), commit, projectId };
}
