/** Uploads files to the node. An interrupted upload resumes when the node responds again. */
import { rateDelayMs } from '../../api/rate-limit.ts';
import { ApiError, apiErrorOf, get, urlOf, type AnswerOf, type Fields } from './api.ts';
import type { ProblemJson } from '../../http/views/common.ts';

const RETRY_MS = 1000;
/** An upload fails after this long without progress. */
const PATIENCE_MS = 60_000;

type Stored = Pick<AnswerOf<'POST', 'blobs'>, 'cid'>;
type UploadState = Pick<AnswerOf<'GET', 'uploads/{upload}'>, 'received' | 'finishing' | 'stored'>;

export interface UploadOptions {
  /** Called with the number of bytes sent so far. */
  readonly sent: (bytes: number) => void;
  readonly signal: AbortSignal;
}

/**
 * Uploads a file and returns its CID.
 * @throws ApiError on an error response, or TypeError if the upload makes no progress for
 * `PATIENCE_MS`.
 */
export async function upload(file: Blob, { sent, signal }: UploadOptions): Promise<Stored> {
  const key = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
  let most = 0;
  let end = Date.now() + PATIENCE_MS;
  for (let offset = 0; ;) {
    try {
      return await send({ upload: key, offset }, file.slice(offset), signal, (bytes) =>
        sent(offset + bytes),
      );
    } catch (error) {
      if (signal.aborted || error instanceof ApiError) throw error;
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

/** Returns the state of an upload on the node, or undefined if the node does not respond. */
async function stateOf(key: string): Promise<UploadState | undefined> {
  try {
    return await get('uploads/{upload}', { upload: key });
  } catch (error) {
    if (!(error instanceof ApiError)) return undefined;
    // The node has no record of the upload, for example after a restart, so start from the
    // beginning.
    if (error.status === 404) return { received: 0, finishing: false, stored: null };
    throw error;
  }
}

/** Sends the body with XMLHttpRequest, because `fetch` does not report upload progress. */
function send(
  query: Fields<'POST', 'blobs'>,
  body: Blob,
  signal: AbortSignal,
  sent: (bytes: number) => void,
): Promise<Stored> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const request = new XMLHttpRequest();
    const abort = (): void => request.abort();
    request.open('POST', urlOf('blobs', query));
    request.setRequestHeader('content-type', 'application/octet-stream');
    request.responseType = 'json';
    request.upload.addEventListener('progress', ({ loaded }) => sent(loaded));
    request.addEventListener('load', () => {
      const delayMs = rateDelayMs((name) => request.getResponseHeader(name));
      if (delayMs > 0) setTimeout(() => resolve(send(query, body, signal, sent)), delayMs);
      else if (request.status < 300) resolve(request.response as Stored);
      else reject(apiErrorOf(request.status, request.response as ProblemJson | null));
    });
    request.addEventListener('error', () => reject(new TypeError('The connection was lost')));
    request.addEventListener('abort', () =>
      reject(new DOMException('The upload was cancelled', 'AbortError')),
    );
    request.addEventListener('loadend', () => signal.removeEventListener('abort', abort));
    signal.addEventListener('abort', abort);
    request.send(body);
  });
}
