/**
 * Detects a clone, which is another process with the same node key. libp2p rejects a connection to
 * a clone as "self" right after the handshake, just like a connection to this very process. The two
 * ends therefore first compare their boot IDs over the encrypted connection. Comparing addresses
 * would not work, because a node may reach itself through a proxy or a forwarded port.
 */
import type {
  ConnectionEncrypter,
  MessageStream,
  PeerId,
  SecuredConnection,
} from '@libp2p/interface';
import { CLONE_CHECK_MS, HELLO_BYTES_MAX } from '../limits.ts';

/** Identifies one process. */
export interface Boot {
  readonly bootId: string;
  /** When the process started, in ms since 1970. */
  readonly startedAt: number;
}

export interface CloneCheckInit {
  readonly boot: Boot;
  /**
   * Called when another process with this node's key is found.
   * @param address The multiaddr of that process.
   */
  readonly found: (other: Boot, address: string) => void;
}

/**
 * The error message for a connection to a clone. libp2p preserves only the message of the error.
 */
export const CLONE_ERROR = 'NODE_CLONED';

/**
 * Returns whether `own` started later than `other`, and so must stop. Both processes compare the
 * same values, so exactly one of them stops.
 */
export function isLaterBoot(own: Boot, other: Boot): boolean {
  return own.startedAt === other.startedAt
    ? own.bootId > other.bootId
    : own.startedAt > other.startedAt;
}

export function withCloneCheck<Encrypter extends ConnectionEncrypter>(
  encrypter: Encrypter,
  self: PeerId,
  { boot, found }: CloneCheckInit,
): Encrypter {
  for (const method of ['secureInbound', 'secureOutbound'] as const) {
    const secure = encrypter[method].bind(encrypter);
    encrypter[method] = async (stream, options): Promise<SecuredConnection> => {
      const secured = await secure(stream, options);
      if (!secured.remotePeer.equals(self)) return secured;
      const other = await exchange(secured.connection, boot);
      if (other === undefined || other.bootId === boot.bootId) return secured;
      found(other, 'remoteAddr' in stream ? String(stream.remoteAddr) : 'an unknown address');
      throw new Error(CLONE_ERROR);
    };
  }
  return encrypter;
}

/**
 * Exchanges boot IDs. Returns undefined if the other end does not respond, as with versions that
 * lack this check.
 */
async function exchange(stream: MessageStream, own: Boot): Promise<Boot | undefined> {
  const timer = setTimeout(
    () => stream.abort(new Error('timed out waiting for the boot ID')),
    CLONE_CHECK_MS,
  );
  try {
    stream.send(Buffer.from(`${own.bootId} ${own.startedAt}\n`));
    let text = '';
    for await (const chunk of stream) {
      text += Buffer.from(chunk.subarray()).toString();
      if (text.includes('\n') || text.length > HELLO_BYTES_MAX) break;
    }
    const [, bootId, startedAt] = /^(\S+) (\d+)[ \n]/.exec(text) ?? [];
    return bootId === undefined ? undefined : { bootId, startedAt: Number(startedAt) };
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
