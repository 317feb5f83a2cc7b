/** Forwards the connections that this node relays, and bounds their number and their buffers. */
import type { Stream } from '@libp2p/interface';
import {
  RELAY_BUFFER_BYTES_MAX,
  RELAY_CIRCUITS_MAX,
  RELAY_TOTAL_BUFFER_BYTES_MAX,
} from '../limits.ts';
import { batchWindowUpdates } from '../tuning.ts';

type Circuit = readonly [source: Stream, target: Stream];

export class Circuits {
  readonly #open = new Set<Circuit>();
  /** The bytes forwarded since the buffers were last added up, which is too slow for each message. */
  #uncheckedBytes = 0;

  /** Joins two streams, or aborts them if this node already relays too many connections. */
  join(source: Stream, target: Stream): void {
    const circuit: Circuit = [source, target];
    if (this.#open.size >= RELAY_CIRCUITS_MAX || circuit.some(({ status }) => status !== 'open'))
      return this.#end(circuit);
    this.#open.add(circuit);
    this.#pipe(circuit, source, target);
    this.#pipe(circuit, target, source);
  }

  #pipe(circuit: Circuit, from: Stream, to: Stream): void {
    const end = (): void => this.#end(circuit);
    from.addEventListener('remoteCloseWrite', end);
    from.addEventListener('close', end);
    batchWindowUpdates(from);
    from.addEventListener('message', ({ data }) => {
      if (to.writeStatus !== 'writable' || to.writeBufferLength > RELAY_BUFFER_BYTES_MAX)
        return end();
      this.#uncheckedBytes += data.byteLength;
      to.send(data);
      if (this.#uncheckedBytes >= RELAY_BUFFER_BYTES_MAX) this.#limitBuffers();
    });
  }

  /** Ends the circuits with the largest buffers until the total is within its limit. */
  #limitBuffers(): void {
    this.#uncheckedBytes = 0;
    const circuits = [...this.#open];
    let total = circuits.reduce((sum, circuit) => sum + bufferedBytes(circuit), 0);
    if (total <= RELAY_TOTAL_BUFFER_BYTES_MAX) return;
    for (const circuit of circuits.toSorted((a, b) => bufferedBytes(b) - bufferedBytes(a))) {
      total -= bufferedBytes(circuit);
      this.#end(circuit);
      if (total <= RELAY_TOTAL_BUFFER_BYTES_MAX) return;
    }
  }

  #end(circuit: Circuit): void {
    this.#open.delete(circuit);
    for (const stream of circuit) stream.abort(new Error('the relayed connection ended'));
  }
}

function bufferedBytes([source, target]: Circuit): number {
  return source.writeBufferLength + target.writeBufferLength;
}
