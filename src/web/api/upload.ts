/** Files that go to the node. What a broken connection leaves out is sent when the node answers again. */
import { ask, Refusal, refusalOf } from './api.ts';
import type { ProblemJson } from '../../io/http/views/common.ts';

const RETRY_MS = 1000;
/** Without any byte more for so long an upload is given up. */
const PATIENCE_MS = 60_000;

interface Stored {
  readonly cid: string;
}

interface UploadState {
  readonly received: number;
  readonly finishing: boolean;
  readonly stored: Stored | null;
}

export interface UploadOptions {
  /** Told how many bytes have gone. */
  readonly sent: (bytes: number) => void;
  readonly signal: AbortSignal;
}

/** @throws Refusal when the node says no, TypeError when it does not answer for long */
export async function upload(file: Blob, { sent, signal }: UploadOptions): Promise<Stored> {
  const key = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
  let most = 0;
  let end = Date.now() + PATIENCE_MS;
  for (let offset = 0; ;) {
    try {
      return await send(`upload=${key}&offset=${offset}`, file.slice(offset), signal, (bytes) =>
        sent(offset + bytes),
      );
    } catch (error) {
      if (signal.aborted || error instanceof Refusal) throw error;
      for (;;) {
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
        signal.throwIfAborted();
        const state = await stateOf(key);
        if (state?.stored) return state.stored;
        if (state !== undefined && (state.received > most || state.finishing))
          end = Date.now() + PATIENCE_MS;
        if (Date.now() > end) throw error;
        if (state === undefined || state.finishing) continue;
        offset = state.received;
        most = Math.max(most, offset);
        break;
      }
    }
  }
}

/** @returns undefined while the node does not answer. */
async function stateOf(key: string): Promise<UploadState | undefined> {
  try {
    return (await (await ask(`uploads/${key}`)).json()) as UploadState;
  } catch (error) {
    if (!(error instanceof Refusal)) return undefined;
    // The node was started anew, and knows nothing of it.
    if (error.status === 404) return { received: 0, finishing: false, stored: null };
    throw error;
  }
}

/** `fetch` does not tell how much has gone. */
function send(
  query: string,
  body: Blob,
  signal: AbortSignal,
  sent: (bytes: number) => void,
): Promise<Stored> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    const abort = (): void => request.abort();
    request.open('POST', `/api/v1/blobs?${query}`);
    request.setRequestHeader('content-type', 'application/octet-stream');
    request.responseType = 'json';
    request.upload.addEventListener('progress', ({ loaded }) => sent(loaded));
    request.addEventListener('load', () =>
      request.status < 300
        ? resolve(request.response as Stored)
        : reject(refusalOf(request.status, request.response as ProblemJson | null)),
    );
    request.addEventListener('error', () => reject(new TypeError('The connection was lost')));
    request.addEventListener('abort', () =>
      reject(new DOMException('The upload was cancelled', 'AbortError')),
    );
    request.addEventListener('loadend', () => signal.removeEventListener('abort', abort));
    signal.addEventListener('abort', abort);
    request.send(body);
  });
}
