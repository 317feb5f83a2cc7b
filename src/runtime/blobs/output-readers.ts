/**
 * Learns which node reads a run's artifacts, usually because a client downloads them through it.
 * Sending the second copies to that node saves a third transfer of each file. This serves the runs
 * without a usable `readerNode`.
 */
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { Cid, NodeId, RunNumber } from '../../core/lib/ids.ts';
import { READER_COPIES_MAX, READER_OUTPUTS_MAX, READER_RUNS_MAX } from './limits.ts';

export class OutputReaders {
  /** The outputs that were copied most recently, oldest first. */
  readonly #outputs = new Map<Cid, { readonly run: RunNumber; readonly holder: NodeId }>();
  /**
   * Each run's reader, with the number of copies that it may still get. The number is limited,
   * because a node that gets every copy requests nothing, even if it has stopped reading.
   */
  readonly #readers = new Map<RunNumber, { readonly node: NodeId; left: number }>();

  of(run: RunNumber): NodeId | undefined {
    return this.#readers.get(run)?.node;
  }

  /** Notes that a node is asked to store a copy of a result's files. */
  copying(run: RunNumber, refs: readonly BlobRef[], holder: NodeId): void {
    for (const { cid } of refs) setNewest(this.#outputs, cid, { run, holder }, READER_OUTPUTS_MAX);
    const reader = this.#readers.get(run);
    if (reader?.node === holder && --reader.left === 0) this.#readers.delete(run);
  }

  /** Notes that a node is looking for a blob or requests it. */
  requested(node: NodeId, cid: Cid): void {
    const output = this.#outputs.get(cid);
    if (output === undefined || output.holder === node) return;
    setNewest(this.#readers, output.run, { node, left: READER_COPIES_MAX }, READER_RUNS_MAX);
  }
}

function setNewest<K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  trimOldest(map, sizeMax);
}
