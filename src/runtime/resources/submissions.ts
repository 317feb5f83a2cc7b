/** Starts and previews runs. */
import type { RunId } from '../../core/lib/ids.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { encodedSpec, encodeSpec } from '../../protocol/spec-codec.ts';
import type { SubmitOptions } from '../api.ts';
import type { UploadReport } from '../blobs/run-uploads.ts';
import { STRONG, type ClusterClient, type Resource } from '../client/cluster-client.ts';
import { promised } from '../client/promised.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { dryRunWithSolves } from '../pins/dry-run-solves.ts';
import { sendInBatches, type JobOutcome } from '../client/job-batches.ts';
import { SUBMIT_WHOLE_BYTES_MAX } from '../../protocol/limits.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { JobSettings } from '../../records/automation/job-settings.ts';

/** The run of a dry run must fit into one message to the leader, at up to twice its size. */
const DRY_RUN_BYTES_MAX = 1536 * 1024;

export function submissionsApi(client: ClusterClient, runtime: NodeRuntime) {
  return {
    async submit(spec, options = {}) {
      const requestKey = options.requestKey ?? client.newKey();
      const answer = await promised<{ runId: RunId; duplicate: boolean }>(options.signal, (done) =>
        runtime.submit(spec, requestKey, done, options.by, abandonment(options)),
      );
      return { runId: answer.runId, requestKey, duplicate: answer.duplicate };
    },

    /** Submits several jobs of the task whose run is `spec`, with as few log entries as possible. */
    async submitJobs(
      spec: RunSpec,
      jobs: readonly { readonly requestKey: string; readonly job: JobSettings }[],
      options: Pick<SubmitOptions, 'by' | 'isAbandoned'>,
    ): Promise<JobOutcome[]> {
      const encoded = encodedSpec(spec);
      const awaitsFiles = jobs.some(({ requestKey }) => runtime.uploads.awaitedLists(requestKey));
      // The leader checks a resume against its chain.
      if (
        encoded.bytes.length > SUBMIT_WHOLE_BYTES_MAX ||
        awaitsFiles ||
        spec.resumes !== undefined
      )
        return jobs.map(() => undefined);
      const missing = await new Promise<SkeinError | undefined>((done) =>
        runtime.gather(spec, done),
      );
      if (missing !== undefined) return jobs.map(() => missing);
      const { by, isAbandoned } = options;
      return sendInBatches(runtime, jobs, (batch) =>
        promised(undefined, (done) =>
          runtime.submitJobs(
            { type: 'submitJobs', jobs: batch, ...(by && { by }) },
            encoded,
            done,
            isAbandoned,
          ),
        ),
      );
    },

    /** Whether a request with this key has started a run. */
    hasRequestKey(key: string): Promise<boolean> {
      return client.read('hasRequestKey', { key }, runtime.hasQuorum ? STRONG : {});
    },

    /** Returns undefined if the cluster cannot hold modules back until their files arrive. */
    async reportUpload(report: UploadReport): Promise<number[] | undefined> {
      try {
        return await promised<number[]>(undefined, (done) => runtime.uploads.report(report, done));
      } catch (error) {
        if (report.sequence === 0 && isSkeinError(error, 'LIMIT_EXCEEDED')) return undefined;
        throw error;
      }
    },

    async dryRun(spec, signal, { resolve = true } = {}) {
      const bytes = 'bytes' in spec ? spec.bytes : encodeSpec(spec);
      if (bytes.length > DRY_RUN_BYTES_MAX)
        throw new SkeinError(
          'REQUEST_TOO_LARGE',
          `the compiled run has ${bytes.length} bytes, and the limit for a dry run is ${DRY_RUN_BYTES_MAX}; select modules with --only`,
        );
      const argument = { bytes: Array.from(bytes, (byte) => String.fromCharCode(byte)).join('') };
      if (!resolve) return (await client.readFromLeader('dryRun', argument, signal)).answer;
      return dryRunWithSolves(runtime.context, async (solves) => {
        const { answer } = await client.readFromLeader('dryRun', { ...argument, solves }, signal);
        return answer;
      });
    },

    async rerun(run, options = {}) {
      const found = await client.resolve(run);
      const { failedOnly = false, modules: names = [], by, keepFailed, noCache } = options;
      const named = { run: found.runId, modules: names };
      const modules = names.length === 0 ? [] : await client.read('modulePositions', named);
      const requestKey = options.requestKey ?? client.newKey();
      const answer = await client.withRunNumber(found, (number) =>
        promised<{ runId: RunId; duplicate: boolean }>(options.signal, (done) =>
          runtime.rerun(
            {
              run: number,
              failedOnly,
              modules,
              requestKey,
              ...(by && { by }),
              ...(keepFailed === true && { keepFailed }),
              ...(noCache === true && { noCache }),
              ...(options.skipRepaired === true && { skipRepaired: true }),
              ...(options.keepsDueTime === true && { keepsDueTime: true }),
            },
            done,
            abandonment(options),
          ),
        ),
      );
      return { runId: answer.runId, requestKey, duplicate: answer.duplicate };
    },
  } satisfies Resource;
}

function abandonment({ signal, isAbandoned }: SubmitOptions): () => boolean {
  // Admission recognises the jobs of a batch by their common function.
  if (signal === undefined && isAbandoned !== undefined) return isAbandoned;
  return () => signal?.aborted === true || isAbandoned?.() === true;
}
