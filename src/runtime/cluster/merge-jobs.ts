/** Sends the stored jobs of a merge source. See src/core/cell/backlog/DESIGN.md. */
import type { StoredJob } from '../../core/cell/state/backlog/lane.ts';
import { jobChunk, keyChunks, remainingChunks } from '../../core/cell/merge/stored-jobs.ts';
import { provisionalTermsChunk, senderOf, type Sender } from '../../core/cell/merge/chunks.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { EncodedValue } from '../../core/lib/encoded-value.ts';
import { type LogIndex, type RunNumber } from '../../core/lib/ids.ts';
import { encodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import { wait, type Flow } from '../flow.ts';
import type { Replica } from '../member/replica.ts';
import { supports } from '../../core/cell/spec/level.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { lastNumber, lastNumberAt } from '../../core/cell/state/lineage/run-numbers.ts';

/** The limits on the number and total size of jobs in transit. */
const IN_FLIGHT_MAX = 128;
const IN_FLIGHT_BYTES_MAX = 2 ** 20;

/** `more` is called instead of `done` if the target asks for the chunk again. */
export type SendChunk = (
  key: string,
  bytes: Uint8Array,
  done: (isAccepted: boolean) => void,
  more?: () => void,
) => void;

/** Remembers what one merge target has got, also across failed attempts. */
export class JobSender {
  /** The target has all stored jobs up to this number. */
  #sentUpTo: RunNumber = 0;
  /** The target knows which jobs remained after this entry. */
  #listedAt: LogIndex = -1;
  /** The target has the keys that were kept up to this entry. */
  #keysUpTo: LogIndex = 0;
  /** The target has the jobs that were demoted up to this entry. */
  #demotedUpTo: LogIndex = 0;
  /** The target has the terms in which the jobs up to this number were accepted. */
  #termsUpTo: RunNumber = 0;

  /** Records that the target has the same entries up to this index. */
  skipUpTo(state: CellState, index: LogIndex): void {
    this.#sentUpTo = Math.max(this.#sentUpTo, lastNumberAt(state.lineage.shifts, index));
    this.#keysUpTo = Math.max(this.#keysUpTo, index);
    this.#demotedUpTo = Math.max(this.#demotedUpTo, index);
  }

  isBehind({ backlog, sharedRevision }: CellState): boolean {
    if (!backlog.isUsed) return false;
    // The removal of a run changes the tables, and leaves the backlog alone.
    const changedAt = Math.max(backlog.revision, sharedRevision);
    if (changedAt > this.#listedAt || (backlog.jobs.last?.number ?? 0) > this.#sentUpTo)
      return true;
    return backlog.revision > this.#demotedUpTo && backlog.postponedLanes().length > 0;
  }

  /** Sends what the target lacks, and returns whether it has accepted everything. */
  *send(replica: Replica, send: SendChunk, progress: (left: number) => void): Flow<boolean> {
    if (!this.isBehind(replica.state)) return true;
    return (
      (yield* this.#sendRemaining(replica, send)) &&
      (yield* this.#sendDemoted(replica, send)) &&
      (yield* this.#sendJobs(replica, send, progress))
    );
  }

  /**
   * Makes sure that the target has the terms up to a job, and returns whether it does. No job may be
   * sent before that, as a record or as a run. This cell could otherwise be restored from an image
   * without anyone noticing, and would then claim to have seen and dropped the job.
   */
  *sendTermsUpTo(job: RunNumber, replica: Replica, send: SendChunk): Flow<boolean> {
    const { state } = replica;
    if (job <= this.#termsUpTo || !supports(state.level, 'provisionalTerms')) return true;
    if (mutant(state.hooks, 'job-sent-before-terms')) return true;
    const last = lastNumber(state);
    const bytes = encodeSnapshotValue(provisionalTermsChunk(senderAt(replica), state));
    const isAccepted = yield* wait<boolean>((done) => send(`terms/${last}`, bytes, done));
    if (isAccepted) this.#termsUpTo = last;
    return isAccepted;
  }

  /** Sends the kept keys, and the list of the remaining jobs. */
  *#sendRemaining(replica: Replica, send: SendChunk): Flow<boolean> {
    const after = this.#keysUpTo;
    const [index, chunks] = yield* wait<[LogIndex, (() => EncodedValue)[]]>((done) =>
      replica.betweenEntries(function* (state, at, slice) {
        const keys = yield* keyChunks(state, senderAt(replica), after, slice);
        const remaining = yield* remainingChunks(state, senderAt(replica), slice);
        done([at, [...keys, ...remaining.map((chunk) => () => chunk)]]);
      }),
    );
    for (const [at, chunk] of chunks.entries()) {
      const bytes = encodeSnapshotValue(chunk());
      const isAccepted = yield* wait<boolean>((done) => {
        const repeat = (): void => send(`remaining/${index}/${at}`, bytes, done, repeat);
        repeat();
      });
      if (!isAccepted) return false;
    }
    this.#listedAt = this.#keysUpTo = index;
    return true;
  }

  /** Sends the postponed jobs that `#sendJobs` has passed, or that the target had before the split. */
  *#sendDemoted(replica: Replica, send: SendChunk): Flow<boolean> {
    const { backlog, appliedIndex } = replica.state;
    const isNews = ({ number, extras }: StoredJob): boolean =>
      number <= this.#sentUpTo && extras!.postponement!.storedAt > this.#demotedUpTo;
    const jobs = backlog.postponedLanes().flatMap((lane) => [...lane.jobs.from()].filter(isNews));
    for (const left = jobs.values(); ;) {
      const batch = batchOf(left);
      if (batch.length === 0) break;
      const stored = batch.flatMap(({ number }) => replica.state.backlog.get(number) ?? []);
      if (!(yield* wait<boolean>((done) => sendBatch(replica, stored, send, done)))) return false;
    }
    this.#demotedUpTo = appliedIndex;
    return true;
  }

  /** Sends the jobs that were stored when it began. One that has left since is a run, or is gone. */
  *#sendJobs(replica: Replica, send: SendChunk, progress: (left: number) => void): Flow<boolean> {
    const last = replica.state.backlog.jobs.last?.number ?? 0;
    while (this.#sentUpTo < last) {
      const { state } = replica;
      const { jobs } = state.backlog;
      const isSent = ({ number }: StoredJob): boolean => number <= this.#sentUpTo;
      progress(jobs.size - jobs.countBefore(isSent));
      const batch = batchOf(jobs.from(isSent));
      if (!(yield* this.sendTermsUpTo(batch.at(-1)?.number ?? 0, replica, send))) return false;
      const stored = batch.flatMap(({ number }) => replica.state.backlog.get(number) ?? []);
      if (!(yield* wait<boolean>((done) => sendBatch(replica, stored, send, done)))) return false;
      this.#sentUpTo = batch.at(-1)?.number ?? last;
    }
    return true;
  }
}

/** Takes as many jobs as may be in transit. */
function batchOf(jobs: Iterable<StoredJob>): StoredJob[] {
  const batch: StoredJob[] = [];
  let bytes = 0;
  for (const job of jobs) {
    bytes += job.input?.length ?? 0;
    if (batch.push(job) >= IN_FLIGHT_MAX || bytes >= IN_FLIGHT_BYTES_MAX) break;
  }
  return batch;
}

function sendBatch(
  replica: Replica,
  batch: readonly StoredJob[],
  send: SendChunk,
  done: (isAccepted: boolean) => void,
): void {
  let [left, areAccepted] = [batch.length, true];
  if (left === 0) return done(true);
  const answered = (isAccepted: boolean): void => {
    areAccepted &&= isAccepted;
    if (--left === 0) done(areAccepted);
  };
  const encode = (job: StoredJob, withTemplate: boolean): Uint8Array =>
    encodeSnapshotValue(jobChunk(replica.state, senderAt(replica), job, withTemplate));
  for (const job of batch)
    send(`job/${job.number}`, encode(job, false), answered, () =>
      send(`job/${job.number}+template`, encode(job, true), answered),
    );
}

function senderAt(replica: Replica): Sender {
  return senderOf(replica.state, Math.floor(replica.stamp()));
}
