/** Who needs a token for HTTP over TCP, and how that is said at the start. docs/usage.md has the table. */
import type { Socket } from 'node:net';
import type { HttpToken } from '../../key/http-token.ts';
import { PeerUsers, trustedUsers } from '../../peer-user.ts';

export interface HttpAccess {
  readonly token: string;
  readonly isTrusted: (socket: Socket) => Promise<boolean>;
  /** The system user of a connection within this machine, where the system tells. */
  readonly userOf: (socket: Socket) => Promise<number | undefined>;
  /** One line for the start: who gets in. */
  readonly shown: string;
  /** Set only when this start has made the token and somebody will need it: the one time it is shown. */
  readonly newToken?: string;
}

/** A token that the user set is asked of everybody, since a proxy of his own may rely on it. */
export async function httpAccess(token: HttpToken, host: string): Promise<HttpAccess> {
  const { text, source, path } = token;
  const users = new PeerUsers();
  const userOf = (socket: Socket): Promise<number | undefined> => users.userOf(socket);
  if (source === 'environment') {
    return {
      userOf,
      token: text,
      isTrusted: async () => false,
      shown: 'clients with the token in SKEIN_HTTP_TOKEN',
    };
  }
  const trusted = await trustedUsers();
  const isTrusted = async (socket: Socket): Promise<boolean> => {
    const uid = trusted.size === 0 ? undefined : await userOf(socket);
    return uid !== undefined && trusted.has(uid);
  };
  const isNeeded = trusted.size === 0 || !isLoopbackHost(host);
  return {
    token: text,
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
