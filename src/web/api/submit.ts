/** Submits runs with an idempotency key, so that repeated clicks create only one run. */
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import { nodeNow, apiPost } from './api.ts';
import { go } from '../route.ts';

export interface Submission {
  readonly pipeline: string;
  readonly file?: string;
  readonly params?: Readonly<Record<string, unknown>>;
  /**
   * The ID of an earlier run. The new run reuses the files that were submitted along with that
   * run's pipeline file.
   */
  readonly from?: string;
  /** The Python files and source files from a directory that the user chose. */
  readonly local?: object;
}

/** Submits the contents of one form. Submitting the same contents again returns the same run. */
export class Submitter {
  #key = '';
  #sent = '';

  /**
   * Submits the run and navigates to it. After an error, it is safe to call this again.
   * @throws ApiError on an error response, or TypeError if the node does not respond.
   */
  async submit(submission: Submission): Promise<void> {
    const content = JSON.stringify(submission);
    if (content !== this.#sent) {
      this.#sent = content;
      this.#key = uuidV7(nodeNow(), crypto.getRandomValues(new Uint8Array(10)));
    }
    const answer = (await apiPost('runs', submission, { 'idempotency-key': this.#key })) as {
      readonly runId: string;
    };
    go(`/runs/${answer.runId}`);
  }
}
