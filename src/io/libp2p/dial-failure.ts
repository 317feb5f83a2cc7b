/** Classifies failed connection attempts from libp2p's errors. */
import { CLONE_ERROR } from './discovery/clone-check.ts';

export type DialFailure =
  /** The host refused the connection: nothing listens on that port. */
  | 'refused'
  /** The node at this address is not the expected peer. */
  | 'other-peer'
  /** The address belongs to this node. */
  | 'self'
  /** Another process with this node's key responded. */
  | 'clone'
  /**
   * The TCP connection and nonce exchange succeeded, but the data was unreadable: the cluster key
   * differs.
   */
  | 'key'
  /** The handshake timed out: the process is suspended or the cluster key differs. */
  | 'stuck'
  | 'unreachable'
  | 'stopped';

/**
 * @param encrypting Whether the private network's nonces were exchanged and the encrypted handshake
 * had begun.
 */
export function dialFailure(error: unknown, encrypting: boolean): DialFailure {
  const errors = flattened(error);
  const has = (test: (error: Error) => boolean): boolean => errors.some(test);
  if (has((e) => e.name === 'NotStartedError')) return 'stopped';
  if (has((e) => e.message.includes(CLONE_ERROR))) return 'clone';
  if (has((e) => /dial self/i.test(e.message))) return 'self';
  if (has((e) => /identity key/i.test(e.message) || e.name === 'UnexpectedPeerError'))
    return 'other-peer';
  if (has((e) => 'code' in e && e.code === 'ECONNREFUSED')) return 'refused';
  if (!encrypting) return 'unreachable';
  return has((e) => /abort|timeout|timed out/i.test(`${e.name} ${e.message}`)) ? 'stuck' : 'key';
}

function flattened(error: unknown): Error[] {
  if (error instanceof AggregateError) return error.errors.flatMap(flattened);
  return error instanceof Error ? [error] : [new Error(String(error))];
}
