/** Holds the open long polls of one node. */
import type { ServerResponse } from 'node:http';
import { SkeinError } from '../../../errors.ts';
import type { Claim, HttpWorkersApi, PollRequest } from '../runtime/api.ts';
import { OPEN_POLLS_MAX } from '../../../http/limits.ts';

export class OpenPolls {
  /** For each open poll, the function that ends it because the server closes. */
  readonly #stops = new Set<() => void>();
  #isClosed = false;

  /**
   * Waits for a claim. The poll is withdrawn if the client disconnects, and its claim is requeued
   * if the response cannot be written.
   * @throws SkeinError LIMIT_EXCEEDED, NODE_STOPPING, and the errors of `HttpWorkersApi.poll`
   */
  async wait(
    api: Pick<HttpWorkersApi, 'poll'>,
    request: PollRequest,
    response: ServerResponse,
  ): Promise<Claim | null> {
    if (this.#isClosed) throw stopping();
    if (response.destroyed) return null;
    if (this.#stops.size >= OPEN_POLLS_MAX)
      throw new SkeinError('LIMIT_EXCEEDED', `This node already holds ${OPEN_POLLS_MAX} polls`, {
        retryable: true,
        hint: 'Poll another node, or use one poll for all slots of a worker.',
      });
    return new Promise((resolve, reject) => {
      const end = (error: SkeinError | undefined, claim: Claim | null = null): void => {
        this.#stops.delete(stop);
        if (error === undefined) resolve(claim);
        else reject(error);
      };
      const poll = api.poll(request, end);
      const stop = (): void => {
        poll.abandon();
        end(stopping());
      };
      this.#stops.add(stop);
      const leave = (): void => {
        poll.abandon();
        end(undefined);
      };
      response.once('close', leave).once('finish', () => response.off('close', leave));
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#stops) stop();
  }
}

function stopping(): SkeinError {
  return new SkeinError('NODE_STOPPING', 'This node is stopping', { hint: 'Poll another node.' });
}
