/** Writes segments, copies them to other members, and records them in the log. */
import { NO_PERIOD } from '../core/mark.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { HistorySegment } from '../core/segments.ts';
import type { StateBlobAccess } from '../../../runtime/blobs/state-blobs.ts';
import { wait, type Flow } from '../../../runtime/flow.ts';
import {
  copyToMembers,
  otherMembersOnline,
  type MemberCopiesInit,
} from '../../../runtime/member/member-copies.ts';
import { groupsOf } from './compaction.ts';
import { encodeSegmentInSlices, type EncodedSegment, type Row } from './format.ts';
import { inTurns } from '../../../runtime/turns.ts';

export interface SegmentWriterInit extends MemberCopiesInit {
  readonly store: StateBlobAccess;
  /** Called when the table has changed in a way that the count of copies should reflect. */
  auditSoon(): void;
}

type Change = Partial<Omit<CommandOf<'archive'>, 'type' | 'now' | 'write'>>;

export class SegmentWriter {
  readonly #init: SegmentWriterInit;

  constructor(init: SegmentWriterInit) {
    this.#init = init;
  }

  /** Stores rows in as many segments as they need, each with its synced copies. */
  *write(rows: readonly Row[]): Flow<HistorySegment[] | Error> {
    const { context, store } = this.#init;
    const segments: HistorySegment[] = [];
    for (const group of groupsOf(rows)) {
      const { bytes, ...facts } = yield* wait<EncodedSegment>((done) =>
        inTurns(
          context,
          (slice) => encodeSegmentInSlices(context.newWriteId(), group, slice),
          done,
        ),
      );
      const blob = yield* store.write(bytes);
      if (blob instanceof Error) return blob;
      const error = yield* copyToMembers(this.#init, blob);
      if (error !== undefined) return error;
      segments.push({ ...blob, ...facts });
    }
    return segments;
  }

  *record(change: Change): Flow<Error | undefined> {
    const { context, replica } = this.#init;
    const none = { added: [], removed: [], storedIndex: 0, purgedIndex: 0, dropped: NO_PERIOD };
    const fields = { ...none, ...change, now: replica.stamp(), write: context.newWriteId() };
    const isRecorded = yield* wait<boolean>((done) =>
      replica.propose({ type: 'archive', ...fields }, (answer) =>
        done(answer?.reply.type === 'ok'),
      ),
    );
    if (!isRecorded) return new Error('the log did not accept the change');
    if (otherMembersOnline(this.#init).length === 0) this.#init.auditSoon();
    return undefined;
  }
}
