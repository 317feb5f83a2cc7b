/** Decides which TCP clients need a token, and describes that policy for the start banner. */
import type { Socket } from 'node:net';
import type { HttpToken } from '../../io/key/http-token.ts';
import { PeerUsers, trustedUsers } from '../../io/peer-user.ts';

export interface HttpAccess {
  readonly token: string;
  /** The file that holds the token, or '' if it came from the environment. */
  readonly tokenFile: string;
  readonly isTrusted: (socket: Socket) => Promise<boolean>;
  /** Returns the uid of a local client, if the operating system reveals it. */
  readonly userOf: (socket: Socket) => Promise<number | undefined>;
  /** A one-line description of who has access, for the start banner. */
  readonly shown: string;
  /**
   * The token to show to the user once. It is set only if the token was just created and some
   * client will need it.
   */
  readonly newToken?: string;
}

/**
 * Returns the access policy for HTTP over TCP. If the token comes from SKEIN_HTTP_TOKEN, even local
 * clients must send it, because the user may run a proxy that relies on this check.
 * @param trustsLocal False if local programs need a token too (`--no-local-trust`).
 */
export async function httpAccess(
  token: HttpToken,
  host: string,
  trustsLocal = true,
): Promise<HttpAccess> {
  const { text, source, path } = token;
  const users = new PeerUsers();
  const userOf = (socket: Socket): Promise<number | undefined> => users.userOf(socket);
  if (source === 'environment') {
    return {
      userOf,
      token: text,
      tokenFile: path,
      isTrusted: async () => false,
      shown: 'clients with the token in SKEIN_HTTP_TOKEN',
    };
  }
  if (!trustsLocal)
    return {
      userOf,
      token: text,
      tokenFile: path,
      isTrusted: async () => false,
      shown: `clients with the token in ${path}; log in to the web UI with \`skein open\``,
    };
  const trusted = await trustedUsers();
  const isTrusted = async (socket: Socket): Promise<boolean> => {
    const uid = trusted.size === 0 ? undefined : await userOf(socket);
    return uid !== undefined && trusted.has(uid);
  };
  const isNeeded = trusted.size === 0 || !isLoopbackHost(host);
  return {
    token: text,
    tokenFile: path,
    isTrusted,
    userOf,
    shown:
      trusted.size === 0
        ? `clients with the token in ${path} (local users cannot be identified on this system)`
        : `local programs of this user or root; other clients need the token in ${path}`,
    ...(source === 'created' && isNeeded ? { newToken: text } : {}),
  };
}

function isLoopbackHost(host: string): boolean {
  return /^(?:127\.|localhost$|::1$)/.test(host);
}
