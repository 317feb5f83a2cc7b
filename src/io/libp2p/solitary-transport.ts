/** The transport of a node that never has a peer. It opens no port, and starts no libp2p node. */
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { nodeId } from '../../core/lib/ids.ts';
import type { Libp2pTransport, Libp2pTransportInit } from './transport.ts';

export async function createSolitaryTransport({
  privateKey,
  bootId,
}: Libp2pTransportInit): Promise<Libp2pTransport> {
  return {
    self: nodeId(peerIdFromPrivateKey(privateKey).toString()),
    bootId,
    port: 0,
    start: ignore,
    stop: ignore,
    stopped: () => Promise.resolve(),
    send: () => false,
    publish: ignore,
    queued: () => 0,
    peers: () => [],
    isConnected: () => false,
    levelOf: () => 0,
    learn: ignore,
    dialOnce: () => Promise.resolve(undefined),
    forget: ignore,
    setSeeking: ignore,
    addresses: () => [],
    addressesOf: () => [],
    joinAddresses: () => [],
    redial: (_peer, _lastBootId, done) => queueMicrotask(() => done('unreachable')),
    listens: (_peer, done) => queueMicrotask(() => done(false)),
    isRejectedBy: () => false,
    isLockedOut: () => false,
    neighbours: () => [],
    keys: {
      serve: ignore,
      peers: () => [],
      request: () => Promise.resolve('unreachable'),
      setKeys: ignore,
      disconnectAllBut: ignore,
    },
    links: { measure: () => Promise.resolve({ status: 'unreachable' }) },
  };
}

function ignore(): void {
  // Only a peer would notice the call.
}
