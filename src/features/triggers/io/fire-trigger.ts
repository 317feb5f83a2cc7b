/** Fires a trigger for an occasion that a node received: a delivery, a file or a user's request. */
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import type { FireAnswer, FireRequest, TriggerApi } from '../../../runtime/api.ts';
import type { SecretReader } from '../../../runtime/secrets/trigger-secrets.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { recompile, type Changes } from './recompile.ts';
import { storeLargeInput, withTaskInput } from './task-input.ts';
import type { TriggerToStart } from '../../../runtime/api/triggers.ts';
import { jobSettingsOf, withJobOptions } from '../../../pipeline/jobs/with-job-options.ts';
import type { JobFields } from '../../../pipeline/jobs/job-fields.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { isCheckedEachRun } from '../core/outline.ts';
import { withInputFile } from '../../../core/cell/spec/input-file.ts';
import { isLargeInput, TEXT_INPUT } from '../../../pipeline/jobs/text-input.ts';

/** How often an occasion is compiled again because the trigger was updated meanwhile. */
const RETRIES_MAX = 2;

interface Request extends Pick<FireRequest, 'occasion' | 'by' | 'isAbandoned' | 'parent'> {
  /** The version of the trigger that the user has seen. By default, the current one runs. */
  readonly expectedVersion?: string | undefined;
}

interface Occasional extends Omit<Changes, 'fetch'>, Pick<RunSpec, 'job'> {
  /** Reads the credentials for a remote `source`. */
  readonly secretOf?: SecretReader | undefined;
  readonly options?: JobFields;
}

export function triggerToStart(triggers: TriggerApi, trigger: string): Promise<TriggerToStart> {
  return triggers.getToStart(trigger);
}

/**
 * Returns a trigger whose `spec` is a real pipeline.
 * @throws SkeinError REQUEST_INVALID if it follows a repository, and so has only a stand-in.
 */
export function withStoredPipeline<T extends TriggerToStart>(trigger: T): T {
  const { repository } = trigger.on;
  if (repository === undefined) return trigger;
  throw new SkeinError(
    'REQUEST_INVALID',
    `The trigger ${trigger.name} stores no pipeline: it runs ${repository.file} of each commit in ${repository.url}`,
    { status: 409, hint: 'To change its settings, run `skein trigger add --repo` again.' },
  );
}

/**
 * Starts the run of one occasion. The pipeline is compiled again only if the occasion changes
 * something or the registered run has placeholders, files on a share or a table.
 * @throws SkeinError TRIGGER_CHANGED if the trigger does not have `expectedVersion`, and as
 * `recompile` does
 */
export async function fireTrigger(
  triggers: TriggerApi,
  blobs: NodeBlobs,
  first: TriggerToStart,
  { expectedVersion, ...request }: Request,
  { secretOf, options = {}, ...changes }: Occasional = {},
): Promise<FireAnswer> {
  for (let trigger = first, retries = 0; ; retries++) {
    const { name, id, version, spec, placeholders = [] } = withStoredPipeline(trigger);
    if (version !== (expectedVersion ?? version))
      return earlierAnswer(triggers, {
        ...request,
        trigger: { name, id },
        version: expectedVersion!,
      });
    const isChanged =
      placeholders.length > 0 ||
      usesShares(spec) ||
      isCheckedEachRun(spec) ||
      Object.keys(changes.params ?? {}).length > 0;
    const { job } = changes;
    const fetch: Changes['fetch'] = async ({ secret }) => ({
      credentials:
        secret === undefined ? undefined : await secretOf?.(secret, { name, id, version }),
    });
    const given = changes.params?.['input'] as string;
    const inputFile = isLargeInput(given) ? await storeLargeInput(spec, given, blobs) : undefined;
    const small = inputFile
      ? { params: { ...changes.params, input: TEXT_INPUT.default }, plainParams: undefined }
      : changes;
    const plain = isChanged ? withTaskInput(trigger, small.params) : spec;
    const bare = plain ?? (await recompile(trigger, { ...small, fetch }, blobs));
    const compiled = inputFile ? withInputFile(bare, inputFile) : bare;
    const start = { name, now: Date.now() };
    const run = withJobOptions(compiled, options, start);
    const isJob = request.occasion.kind === 'manual' && !job && plain && submittedTaskOf(spec);
    const input = inputFile ? { inputFile } : isChanged && { input: given };
    const answer = await triggers.fire({
      ...request,
      trigger: { name, id },
      version,
      ...(isJob && { job: { ...input, ...jobSettingsOf(spec, options, start) } }),
      ...(job === undefined ? run !== spec && { spec: run } : { spec: { ...run, job } }),
    });
    if (answer.outcome !== 'skipped' || answer.reason !== 'changed' || retries === RETRIES_MAX)
      return answer;
    trigger = await triggers.get(id);
  }
}

/**
 * Handles a request for an earlier version. It starts nothing, but if it was sent before the update
 * too, the cluster answers with the run that it started then.
 */
async function earlierAnswer(triggers: TriggerApi, request: FireRequest): Promise<FireAnswer> {
  const detail = `trigger ${request.trigger.name} was changed in the meantime`;
  const answer = await triggers.fire({ ...request, withheld: { reason: 'failed', detail } });
  if (answer.outcome === 'skipped') throw new SkeinError('TRIGGER_CHANGED', detail);
  return answer;
}
