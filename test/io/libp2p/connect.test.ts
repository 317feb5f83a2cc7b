/** Tests when a failed handshake is reported as a key mismatch, and how often it is logged. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { Connection, Libp2p } from '@libp2p/interface';
import { Connector } from '../../../src/io/libp2p/connect.ts';
import { Bootstrap } from '../../../src/io/libp2p/discovery/bootstrap.ts';
import { Neighbours } from '../../../src/io/libp2p/discovery/neighbours.ts';
import {
  DIAL_TIMEOUT_MS,
  KEY_PROVEN_MS,
  PROMPT_NONCE_MS,
  REJECTION_KEPT_MS,
  WARN_INTERVAL_MS,
} from '../../../src/io/libp2p/limits.ts';
import { TransportLog } from '../../../src/io/libp2p/transport-log.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { Note } from '../../../src/ports/observer.ts';

const ADDRESS = '/ip4/127.0.0.1/tcp/9000';
const PEER = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA';

const resetHandshake: Libp2p['dial'] = async (_address, options) => {
  options?.onProgress?.(new CustomEvent('upgrader:encrypt-outbound-connection') as never);
  throw new Error('read ECONNRESET');
};

test('does not report a key mismatch for a recently connected peer', async (t) => {
  const now = t.mock.method(performance, 'now', () => 0);
  const warn = t.mock.fn();
  const notes = { limited: () => undefined, warn } as unknown as TransportLog;
  const connector = new Connector({ dial: resetHandshake }, notes);
  const remoteAddr = `${ADDRESS}/p2p/${PEER}`;
  const connection = { remotePeer: PEER, remoteAddr, direction: 'outbound' };
  connector.noteConnection(connection as unknown as Connection);
  for (const [time, warnings] of [
    [KEY_PROVEN_MS - 1, 0],
    [KEY_PROVEN_MS, 2],
  ] as const) {
    now.mock.mockImplementation(() => time);
    for (const peer of [PEER, ''])
      assert.deepEqual(await connector.dial(ADDRESS, peer), { failure: 'key' });
    assert.equal(warn.mock.callCount(), warnings);
  }
});

test('does not report a key mismatch for a slow peer', async (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  for (const [message, nonceMs, failedMs, warnings] of [
    ['read ECONNRESET', 5, 10, 3],
    ['read ECONNRESET', 5, DIAL_TIMEOUT_MS, 0],
    ['This operation was aborted', 5, DIAL_TIMEOUT_MS, 2],
    ['This operation was aborted', PROMPT_NONCE_MS, DIAL_TIMEOUT_MS, 0],
  ] as const) {
    const dial: Libp2p['dial'] = async (_address, options) => {
      now += nonceMs;
      options?.onProgress?.(new CustomEvent('upgrader:encrypt-outbound-connection') as never);
      now += failedMs - nonceMs;
      throw new Error(message);
    };
    const warn = t.mock.fn();
    const notes = { limited: () => undefined, warn } as unknown as TransportLog;
    const connector = new Connector({ dial }, notes);
    for (let attempt = 0; attempt < 3; attempt += 1) await connector.dial(ADDRESS, PEER);
    assert.equal(warn.mock.callCount(), warnings, `${message}: ${nonceMs} and ${failedMs} ms`);
  }
});

test('a dial that keeps failing in the same way is logged once a minute', async () => {
  const logged: Note[] = [];
  let now = 0;
  let code = 'ECONNREFUSED';
  const clock = { now: () => now } as Clock;
  const connector = new Connector(
    { dial: () => Promise.reject(Object.assign(new Error(code), { code })) },
    new TransportLog({ notify: (note) => logged.push(note) }, clock),
  );
  const failuresLogged = async (address: string): Promise<unknown[]> => {
    for (let attempt = 0; attempt < 3; attempt += 1) await connector.dial(address, PEER);
    return logged.splice(0).map(({ data }) => data?.['failure']);
  };
  assert.deepEqual(await failuresLogged(ADDRESS), ['refused']);
  assert.deepEqual(await failuresLogged('/ip4/127.0.0.1/tcp/9001'), ['refused']);
  code = 'EHOSTUNREACH';
  assert.deepEqual(await failuresLogged(ADDRESS), ['unreachable']);
  now = WARN_INTERVAL_MS;
  assert.deepEqual(await failuresLogged(ADDRESS), ['unreachable']);
});

test('a rejected handshake is remembered until it expires or the address stops responding', async (t) => {
  const now = t.mock.method(performance, 'now', () => 0);
  const notes = { limited: () => undefined, warn: () => undefined } as unknown as TransportLog;
  const node = { dial: resetHandshake };
  const connector = new Connector(node, notes);
  await connector.dial(ADDRESS, PEER);
  assert.equal(connector.isRejectedAt(ADDRESS), true);
  now.mock.mockImplementation(() => REJECTION_KEPT_MS);
  assert.equal(connector.isRejectedAt(ADDRESS), false);
  await connector.dial(ADDRESS, PEER);
  node.dial = () => Promise.reject(new Error('EHOSTUNREACH'));
  await connector.dial(ADDRESS, PEER);
  assert.equal(connector.isRejectedAt(ADDRESS), false);
});

test('reports a key mismatch once for all addresses of a node', async () => {
  const logged: Note[] = [];
  const clock = { now: () => 0 } as Clock;
  const notes = new TransportLog({ notify: (note) => logged.push(note) }, clock);
  const connector = new Connector({ dial: resetHandshake }, notes, new Neighbours(clock));
  const otherNode = '/ip4/127.0.0.1/tcp/9001';
  await connector.dial(ADDRESS, '');
  await connector.dialAny([ADDRESS, '/ip6/::1/tcp/9000'], PEER);
  await connector.dial(otherNode, '');
  const warnings = logged.filter(({ event }) => event === 'key-mismatch');
  assert.deepEqual(
    warnings.map(({ data }) => data?.['address']),
    [ADDRESS, otherNode],
  );
});

test('a bootstrap address that rejects the handshake is not called unreachable', async (t) => {
  for (const isRejected of [true, false]) {
    const warn = t.mock.fn();
    const timers: (() => void)[] = [];
    new Bootstrap({
      entries: [ADDRESS],
      clock: {
        setTimer: (_ms: number, fire: () => void) => void timers.push(fire),
      } as unknown as Clock,
      notes: { warn } as unknown as TransportLog,
      connectedAt: () => undefined,
      isConnected: () => false,
      isRejectedAt: () => isRejected,
      dial: () => Promise.resolve({ failure: isRejected ? 'key' : 'refused' }),
    }).start();
    for (let attempt = 0; attempt < 4; attempt += 1) {
      timers.shift()!();
      await setImmediate();
    }
    assert.equal(warn.mock.callCount(), isRejected ? 0 : 1);
  }
});
