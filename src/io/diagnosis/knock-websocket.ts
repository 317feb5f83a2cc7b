/** Finds out whether a WebSocket can be opened at a URL, without the cluster key. */
import { openWebSocket } from '../libp2p/websocket/sockets.ts';
import { KNOCK_MS, type KnockFailure } from './knock.ts';
import { ProxyError } from '../../proxy/proxy-error.ts';

const failures: Readonly<Record<string, KnockFailure>> = {
  ENOTFOUND: 'unresolved',
  EAI_AGAIN: 'unresolved',
  EHOSTUNREACH: 'no-host',
  ENETUNREACH: 'no-host',
  ECONNREFUSED: 'refused',
  EPERM: 'forbidden',
  ABORT_ERR: 'silent',
};

export async function knockWebSocket(url: string): Promise<KnockFailure | ProxyError | undefined> {
  try {
    (await openWebSocket(url, AbortSignal.timeout(KNOCK_MS))).terminate();
    return undefined;
  } catch (error) {
    if (error instanceof ProxyError) return error;
    const { code = '', status = 0 } = error as { code?: string; status?: number };
    if (/CERT|UNABLE_TO_VERIFY/.test(code)) return 'certificate';
    return failures[code] ?? (status >= 500 ? 'bad-gateway' : 'no-websocket');
  }
}
