/**
 * A client of the HTTP API that records its calls for the history checker. Tests with real
 * processes use it like this:
 *
 * ```ts
 * const recorder = new Recorder({ now: () => performance.now(), sink: (line) => appendFileSync(file, `${line}\n`) });
 * const client = new RecordedClient(recorder, 'c1');
 * await client.submit(node, { pipeline, file: 'x.yaml' }, randomUUID());
 * await client.read(node, runId, 'strong');
 * checkHistory(recorder.events);            // or: node sim/history/check.ts FILE
 * ```
 */
import { isSkeinError } from '../../src/errors.ts';
import type { Client } from '../../src/client/client.ts';
import type { Call, Reply } from './events.ts';
import type { Recorder } from './recorder.ts';
import { observeRun, type ObservableRun } from './run-seen.ts';

export interface HttpAnswer {
  readonly status: number;
  /** The parsed JSON body; a problem document if the request failed. */
  readonly body: unknown;
}

/** Sends HTTP requests to one node. A request rejects if the connection breaks or times out. */
export interface HttpNode {
  /**
   * Identifies the node's current process and changes with each restart. Undefined if different
   * nodes may answer, as with the CLI's client; stale reads then have no ordering guarantee.
   */
  readonly session?: string;
  ask(
    method: 'GET' | 'POST',
    path: string,
    body?: unknown,
    headers?: Readonly<Record<string, string>>,
  ): Promise<HttpAnswer>;
}

/** Wraps the CLI's client, which retries across nodes within one operation, as an `HttpNode`. */
export function nodeOfClient(client: Client): HttpNode {
  return {
    async ask(method, path, body, headers = {}) {
      try {
        const call = { headers, ...(body === undefined ? {} : { body }) };
        return {
          status: 200,
          body: await client.request(method, path, call),
        };
      } catch (error) {
        const status = isSkeinError(error) ? error.data['status'] : undefined;
        if (!isSkeinError(error) || typeof status !== 'number') throw error;
        return { status, body: { code: error.code, detail: error.message } };
      }
    },
  };
}

/**
 * A client that records its operations in the history. Operations may overlap, but the order of
 * stale reads is checked only for reads that do not overlap.
 */
export class RecordedClient {
  readonly name: string;
  readonly #recorder: Recorder;
  #changing = 0;

  constructor(recorder: Recorder, name: string) {
    this.#recorder = recorder;
    this.name = name;
  }

  /** @param body The request body: `{spec}` or `{pipeline, file, params}`. */
  submit(node: HttpNode, body: unknown, key: string): Promise<HttpAnswer> {
    return this.#call(
      node,
      { type: 'submit', key },
      ['POST', '/api/v1/runs', body, { 'idempotency-key': key }],
      (told) => {
        const { runId, duplicate } = told as {
          readonly runId: string;
          readonly duplicate: boolean;
        };
        return { type: 'accepted', run: runId, duplicate };
      },
    );
  }

  /** @param run The full run ID. */
  cancel(node: HttpNode, run: string, reason = ''): Promise<HttpAnswer> {
    return this.#call(
      node,
      { type: 'cancel', run },
      ['POST', `/api/v1/runs/${run}:cancel`, { reason }],
      () => ({ type: 'cancelled' }),
    );
  }

  /** @param run The full run ID. */
  read(node: HttpNode, run: string, consistency: 'strong' | 'local'): Promise<HttpAnswer> {
    this.#changing += 1;
    const session = node.session ?? `any node ${this.#changing}`;
    return this.#call(
      node,
      { type: 'read', run, consistency, session },
      ['GET', `/api/v1/runs/${run}?consistency=${consistency}`],
      (told) => observeRun(told as ObservableRun),
    );
  }

  async #call(
    node: HttpNode,
    call: Call,
    request: Parameters<HttpNode['ask']>,
    success: (body: unknown) => Reply,
  ): Promise<HttpAnswer> {
    const pending = this.#recorder.invoke(this.name, call);
    try {
      const answer = await node.ask(...request);
      const reply = replyOf(call, answer, success);
      if (reply === undefined) pending.lost(`${answer.status} ${codeOf(answer.body)}`);
      else pending.returned(reply);
      return answer;
    } catch (error) {
      pending.lost(String(error));
      throw error;
    }
  }
}

/**
 * Converts a response to a reply, or returns undefined if the response leaves the outcome unknown.
 */
function replyOf(
  call: Call,
  { status, body }: HttpAnswer,
  success: (body: unknown) => Reply,
): Reply | undefined {
  if (status < 300) return success(body);
  const code = codeOf(body);
  if (code === 'RUN_NOT_FOUND' && call.type !== 'submit') return { type: 'unknownRun' };
  return code === 'RUN_FINAL' && call.type === 'cancel' ? { type: 'final' } : undefined;
}

function codeOf(body: unknown): string {
  const code = (body as { readonly code?: unknown } | null)?.code;
  return typeof code === 'string' ? code : '';
}
