/**
 * Encodes a run as a merge chunk. A large run is encoded over many event loop turns, because one
 * long turn would cost this node its leadership.
 */
import { runChunk, senderOf } from '../../core/cell/merge/chunks.ts';
import { originsOf } from '../../core/cell/state/lineage/lineage.ts';
import { sectionOf } from '../../core/cell/snapshot/snapshot.ts';
import type { RunRecord } from '../../core/cell/state/state.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import type { EncodedValue } from '../../core/lib/encoded-value.ts';
import { encodeSnapshotValueInSlices } from '../../protocol/snapshot-value-codec.ts';
import { LARGE_REQUEST_BYTES, revisionKey } from '../client/large-requests.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { inTurns } from '../turns.ts';

/** A run with more modules than this is read in slices, while log application is paused. */
const MODULES_AT_ONCE_MAX = 1000;

export interface RunChunk {
  readonly key: string;
  /** The revision of the run that was encoded. */
  readonly revision: LogIndex;
  readonly bytes: Uint8Array;
}

/**
 * Encodes one run for the merge target.
 * @param done Called synchronously if the run is small. It is never called if the replica stops
 * first.
 */
export function encodeRunChunk(
  context: NodeContext,
  replica: Replica,
  run: RunRecord,
  done: (chunk: RunChunk) => void,
): void {
  const encode = (section: EncodedValue): void => {
    const { number, revision } = run;
    const { state } = replica;
    const sender = senderOf(state, Math.floor(replica.stamp()));
    const encoded = runChunk(sender, originsOf(state, number), section);
    inTurns(
      context,
      (slice) => encodeSnapshotValueInSlices(encoded, slice, 1),
      (bytes) => {
        const isLarge = bytes.length >= LARGE_REQUEST_BYTES;
        done({ key: isLarge ? revisionKey(number, revision) : String(number), revision, bytes });
      },
    );
  };
  if (run.modules.length <= MODULES_AT_ONCE_MAX) return encode(sectionOf(run).encode());
  replica.betweenEntries(function* (_state, _index, slice) {
    encode(yield* sectionOf(run).encodeInSlices(slice));
  });
}
