/** Submits runs with an idempotency key, so that repeated clicks create only one run. */
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import { nodeNow, call, type Fields } from './api.ts';
import { go } from '../route.ts';

/** A pipeline with its parameters, and the earlier run or the directory that has its files. */
export type Submission = Fields<'POST', 'triggers:compile'>['body'];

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
    const headers = { 'idempotency-key': this.#key };
    const answer = await call('POST', 'runs', { body: submission }, { headers });
    go(`/runs/${answer.runId}`);
  }
}
