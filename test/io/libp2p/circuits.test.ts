/** Tests the node-wide limits of a relay. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Stream } from '@libp2p/interface';
import * as limits from '../../../src/io/libp2p/limits.ts';
import { Circuits } from '../../../src/io/libp2p/relay/circuits.ts';

/** A stream whose peer never reads. */
class StalledStream extends EventTarget {
  status = 'open';
  writeStatus = 'writable';
  writeBufferLength = 0;

  send({ byteLength }: Uint8Array): void {
    this.writeBufferLength += byteLength;
  }

  abort(): void {
    this.status = 'aborted';
    this.writeBufferLength = 0;
  }
}

/** Opens a circuit, sends `byteLength` bytes through it, and returns its target. */
function open(circuits: Circuits, byteLength = 0): StalledStream {
  const [source, target] = [new StalledStream(), new StalledStream()];
  circuits.join(source as unknown as Stream, target as unknown as Stream);
  source.dispatchEvent(Object.assign(new Event('message'), { data: { byteLength } }));
  return target;
}

test('a relay at its connection limit refuses new connections until one closes [full]', () => {
  const circuits = new Circuits();
  const all = Array.from({ length: limits.RELAY_CIRCUITS_MAX }, () => open(circuits));
  assert.equal(all.at(-1)!.status, 'open');
  assert.equal(open(circuits).status, 'aborted');
  all[0]!.dispatchEvent(new Event('close'));
  assert.equal(open(circuits).status, 'open');
});

test('a relay that exceeds its buffer limit closes the connections with the largest buffers', () => {
  const circuits = new Circuits();
  const small = open(circuits, 1);
  const size = limits.RELAY_BUFFER_BYTES_MAX;
  const fitting = limits.RELAY_TOTAL_BUFFER_BYTES_MAX / size - 1;
  const large = Array.from({ length: 2 * fitting }, () => open(circuits, size));
  assert.equal(large.filter(({ status }) => status === 'open').length, fitting);
  assert.equal(small.status, 'open');
});
