/** Starts runs. However often one is asked for, there is one. */
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import { nodeNow, tell } from './api.ts';
import { go } from '../route.ts';

export interface Submission {
  readonly pipeline: string;
  readonly file?: string;
  readonly params?: Readonly<Record<string, unknown>>;
  /** The earlier run whose files beside the pipeline it takes. */
  readonly from?: string;
}

/** The requests of one form: as long as its content stays the same, so does the run. */
export class Submitter {
  #key = '';
  #sent = '';

  /** Shows the run when it is accepted. @throws Refusal, TypeError: then it may be asked for again */
  async submit(submission: Submission): Promise<void> {
    const content = JSON.stringify(submission);
    if (content !== this.#sent) {
      this.#sent = content;
      this.#key = uuidV7(nodeNow(), crypto.getRandomValues(new Uint8Array(10)));
    }
    const answer = (await tell('runs', submission, { 'idempotency-key': this.#key })) as {
      readonly runId: string;
    };
    go(`/runs/${answer.runId}`);
  }
}
