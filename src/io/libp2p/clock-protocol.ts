/** Lets a peer with the cluster key read this node's wall clock, for `skein doctor`. */
import type { Libp2p } from '@libp2p/interface';
import type { Clock } from '../../ports/clock.ts';

/** The peer sends any bytes. The node responds with its Unix time in ms, as decimal digits. */
export const CLOCK_PROTOCOL = '/skein/clock/1';

export function serveClock(node: Pick<Libp2p, 'handle'>, clock: Clock): Promise<void> {
  // libp2p aborts the stream if the handler rejects.
  return node.handle(CLOCK_PROTOCOL, async (stream) => {
    await stream[Symbol.asyncIterator]().next();
    stream.send(Buffer.from(String(Math.round(clock.wall()))));
    await stream.close();
  });
}
