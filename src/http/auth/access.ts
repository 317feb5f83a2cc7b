/** Decides which TCP clients need a token, and describes that policy for the start banner. */
import type { Socket } from 'node:net';
import {
  followHttpToken,
  replaceHttpToken,
  type CurrentToken,
  type HttpToken,
} from '../../io/key/http-token.ts';
import { PeerUsers, trustedUsers } from '../../io/peer-user.ts';

export interface HttpAccess {
  readonly token: CurrentToken;
  /** The file that holds the token, or '' if it came from the environment. */
  readonly tokenFile: string;
  /** Replaces a generated token, and returns false for a supplied one. Throws file system errors. */
  readonly replaceToken: () => boolean;
  readonly isTrusted: (socket: Socket) => Promise<boolean>;
  /** Returns the uid of a local client, if the operating system reveals it. */
  readonly userOf: (socket: Socket) => Promise<number | undefined>;
  /** A one-line description of who has access, for the start banner. */
  readonly shown: string;
}

/**
 * Returns the access policy for HTTP over TCP. If the token comes from SKEIN_HTTP_TOKEN, even local
 * clients must send it, because the user may run a proxy that relies on this check.
 * @param trustsLocal Whether programs of this user and root need no token (`--local-trust`).
 * @param isNamed Whether the user has named the token's file, and so manages it.
 */
export async function httpAccess(
  token: HttpToken,
  trustsLocal: boolean,
  isNamed = false,
): Promise<HttpAccess> {
  const { source, path } = token;
  const users = new PeerUsers();
  const userOf = (socket: Socket): Promise<number | undefined> => users.userOf(socket);
  const trusted: ReadonlySet<number | undefined> =
    trustsLocal && source !== 'environment' ? await trustedUsers() : new Set();
  const place = source === 'environment' ? 'SKEIN_HTTP_TOKEN' : path;
  const current = followHttpToken(token);
  return {
    token: current,
    tokenFile: path,
    replaceToken: () => {
      const isReplaced = replaceHttpToken(path, isNamed);
      current(true);
      return isReplaced;
    },
    userOf,
    isTrusted: async (socket) => trusted.size > 0 && trusted.has(await userOf(socket)),
    shown:
      trusted.size === 0
        ? `log in with \`skein open\`, or use the token in ${place}`
        : `local programs of this user or root; other clients need the token in ${place}`,
  };
}
