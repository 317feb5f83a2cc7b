/** Real transports on loopback for tests. */
import { createServer, type Server } from 'node:net';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { PrivateKey } from '@libp2p/interface';
import { realClock } from '../../../src/io/clock.ts';
import { formatKey, loadClusterKey } from '../../../src/io/key/cluster-key.ts';
import {
  createLibp2pTransport,
  type Libp2pTransport,
  type Libp2pTransportInit,
} from '../../../src/io/libp2p/transport.ts';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { Note } from '../../../src/ports/observer.ts';
import type { RedialOutcome, Transport } from '../../../src/ports/transport.ts';
import type { ConformanceNode, ConformanceWorld } from '../../conformance/transport.ts';

const UNTIL_MS_MAX = 15_000;
const SETTLE_MS = 60;

export const testPsk = pskOf(1);

export function pskOf(seed: number): Uint8Array {
  return loadClusterKey({ key: formatKey(new Uint8Array(32).fill(seed)) }).psk;
}

export async function until(condition: () => boolean, what: string): Promise<void> {
  const end = performance.now() + UNTIL_MS_MAX;
  while (!condition()) {
    if (performance.now() > end) throw new Error(`never happened: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

let boots = 0;

export async function makeTransport(
  given: Partial<Libp2pTransportInit> = {},
  notes: Note[] = [],
): Promise<Libp2pTransport> {
  return await createLibp2pTransport({
    privateKey: given.privateKey ?? (await generateKeyPair('Ed25519')),
    psk: testPsk,
    clusterName: 'test',
    bootId: `boot-${++boots}`,
    version: '0.0.0',
    listen: { hosts: ['127.0.0.1'], port: 0, fixed: true },
    bootstrap: [],
    mdns: false,
    observer: { notify: (note) => notes.push(note) },
    clock: realClock(),
    ...given,
  });
}

/** Event handlers that do nothing. */
export const silence = {
  message() {},
  peerUp() {},
  peerDown() {},
  incompatiblePeer() {},
  gossip() {},
};

/** Stops transports when the test ends. */
export async function stopAll(transports: readonly Libp2pTransport[]): Promise<void> {
  for (const transport of transports) transport.stop();
  await Promise.all(transports.map((transport) => transport.stopped()));
}

interface Identity {
  readonly privateKey: PrivateKey;
  readonly port: number;
}

/**
 * Runs several real transports in this process. A crash is modelled as a stop, and lost contact as
 * a port that accepts but never responds.
 */
export async function libp2pWorld(
  usesWebSocket: (name: string) => boolean = () => false,
): Promise<ConformanceWorld> {
  const identities = new Map<string, Identity>();
  const transports: Libp2pTransport[] = [];
  const mute: Server[] = [];
  const boot = async (name: string, level?: number): Promise<ConformanceNode> => {
    const known = identities.get(name);
    const privateKey = known?.privateKey ?? (await generateKeyPair('Ed25519'));
    const transport = await makeTransport({
      privateKey,
      listen: {
        hosts: ['127.0.0.1'],
        port: known?.port ?? 0,
        fixed: true,
        webSocket: usesWebSocket(name),
      },
      ...(level === undefined ? {} : { level }),
    });
    identities.set(name, { privateKey, port: transport.port });
    transports.push(transport);
    const crash = (): Promise<void> => stopAll([transport]);
    return {
      transport,
      crash,
      loseContact: async () => {
        await crash();
        const server = createServer((socket) => socket.on('error', () => undefined));
        mute.push(server);
        await new Promise<void>((resolve) => server.listen(transport.port, '127.0.0.1', resolve));
      },
    };
  };
  return {
    boot,
    until,
    settle: () => new Promise((resolve) => setTimeout(resolve, SETTLE_MS)),
    close: async () => {
      for (const server of mute) server.close();
      await stopAll(transports);
    },
  };
}

export function redial(
  transport: Transport,
  peer: NodeId,
  lastBootId: string,
): Promise<RedialOutcome> {
  return new Promise((resolve) => transport.redial(peer, lastBootId, resolve));
}

/** Retries `redial` after a timeout, because the test host may be busy. */
export async function redialUntilReached(
  ...question: Parameters<typeof redial>
): Promise<RedialOutcome> {
  let outcome = await redial(...question);
  for (let left = 20; outcome === 'unreachable' && left > 0; left -= 1)
    outcome = await redial(...question);
  return outcome;
}
