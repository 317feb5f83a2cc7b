/**
 * Manages a node's on-disk Raft storage: one cell's log, the disk's member identity, and whether
 * the log holds runs that must not be lost. It creates and removes whole files; the caller decides
 * which cell they belong to.
 */
import { isMemberOf, memberId, type CellId, type MemberId } from '../core/lib/ids.ts';
import type { NodeContext } from './context.ts';
import { wait, type Flow } from './flow.ts';
import { describeDamage } from './member/describe-damage.ts';
import { DiskGuard } from './storage/disk-guard.ts';
import { wipeStorage, writeIdentity, type StorageIdentity } from './storage/identity.ts';
import { holdsRuns, inspectStorage, soleVoter } from './storage/inspect.ts';
import { LogStore } from './storage/log-store.ts';
import {
  finishSettingAside,
  isLeaving,
  keepDamaged,
  previousFiles,
  readPrevious,
  removePrevious,
  setAside,
  updatePrevious,
  type PreviousLog,
} from './storage/previous-log.ts';
import { recoverLog, type Damage, type Recovered } from './storage/recover.ts';
import { LogReserve } from './storage/reserve.ts';
import { damagedLogOf, type DamagedLog } from './cluster/damaged-log.ts';
import { salvageLog } from './member/salvage.ts';

type Identity = Omit<StorageIdentity, 'nodeId'>;

export class CellDisk {
  readonly #context: NodeContext;
  readonly #guard: DiskGuard;
  readonly #reserve: LogReserve;
  #identity: Identity = { storageId: '', cellId: '' };
  /**
   * Whether the identity file is missing and must be rewritten before this member sends any
   * message.
   */
  #identityLost = false;
  /** Set if the log is corrupt. `damageText` is the description shown to the operator. */
  #damaged:
    | { readonly damage: Damage; readonly damageText: string; readonly log: DamagedLog }
    | undefined;
  #keepsRuns = false;
  #previous: PreviousLog | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#guard = new DiskGuard((error) => context.ports.fatal(error), {
      setTimer: (delayMs, callback) => context.after(delayMs, callback),
    });
    this.#reserve = new LogReserve(context.ports.disk, context.ports.clock, this.#guard);
  }

  get cell(): CellId | '' {
    return this.#identity.cellId;
  }

  /**
   * This disk's Raft member ID; '' if the disk has no identity yet, its log is corrupt, or the node
   * does not vote.
   */
  get member(): MemberId | '' {
    const { storageId } = this.#identity;
    return storageId === '' || this.#damaged !== undefined || !this.#context.init.vote
      ? ''
      : memberId(this.#context.self, storageId);
  }

  /** Whether the disk has neither an identity nor a log worth keeping. */
  get isBlank(): boolean {
    return this.#identity.storageId === '' && this.#damaged === undefined;
  }

  get damaged(): Damage | undefined {
    return this.#damaged?.damage;
  }

  get damagedLog(): DamagedLog | undefined {
    return this.#damaged?.log;
  }

  /** Describes what is corrupt, what is still readable and what to do; '' if nothing is corrupt. */
  get damageText(): string {
    return this.#damaged?.damageText ?? '';
  }

  /**
   * Whether the disk has a log that contains runs but is not open, for example because it is
   * corrupt.
   */
  get keepsRuns(): boolean {
    return this.#keepsRuns;
  }

  /** The log that this node had before it started joining another cell, if it is still kept. */
  get previous(): PreviousLog | undefined {
    return this.#previous;
  }

  /** Whether a write is waiting for disk space. */
  get waitsForSpace(): boolean {
    return this.#guard.waits;
  }

  /** Maintains the disk space reserved for the log. Call this periodically. */
  keepReserve(): void {
    this.#reserve.keep();
  }

  /**
   * Inspects the storage left by an earlier process.
   * @returns The log to open, if there is one.
   * @throws SkeinError LOG_NEWER or DISK_FAILED, without having changed anything.
   */
  recover(read?: Recovered): Recovered | undefined {
    const { self, ports, init } = this.#context;
    const found = inspectStorage(self, ports.disk, read);
    this.#previous = readPrevious(ports.disk);
    if (found.type === 'blank') {
      if (found.reason !== '')
        this.#context.note(
          'info',
          'log-renewed',
          `Starting a new Raft log, because the old log's identity file is unusable (${found.reason}). The old log contained no runs`,
        );
      return undefined;
    }
    if (found.type === 'damaged') {
      this.#identity = { storageId: '', cellId: found.cellId };
      this.markDamaged(found.damage, !found.empty);
      return undefined;
    }
    const { identity, recovered } = found;
    this.#identity = identity;
    this.#identityLost = found.identityLost;
    if (this.#identityLost)
      this.#context.note(
        'warn',
        'identity-renewed',
        'the `identity` file next to the Raft log is missing; recreating it from the log, which is intact',
      );
    if (recovered.torn)
      this.#context.note(
        'warn',
        'log-cut',
        'Discarded an incomplete write at the end of the Raft log. This is expected after a power failure, and the write was never acknowledged. If there was no power failure, check the disk',
      );
    if (recovered.empty) return undefined;
    if (init.vote) return recovered;
    this.#setAside(recovered);
    return undefined;
  }

  /** Leaves the existing log on disk unopened, because the node was restarted with `--no-vote`. */
  #setAside(recovered: Recovered): void {
    this.#keepsRuns = holdsRuns(recovered);
    const voter = soleVoter(recovered);
    if (this.#keepsRuns && voter !== undefined && isMemberOf(voter, this.#context.self))
      this.#context.note(
        'warn',
        'log-unused',
        'The Raft log in this data directory contains runs, and this node is its only voter, so no leader can be elected. Restart the node without --no-vote, or use another data directory',
      );
  }

  /**
   * Marks the log as unusable.
   * @param keepsRuns Whether runs may have been accepted in it.
   */
  markDamaged(damage: Damage, keepsRuns: boolean): void {
    this.#keepsRuns = keepsRuns;
    const salvaged = salvageLog(this.#context.ports.disk, this.cell, this.#context.self);
    const trouble = describeDamage(damage, this.#context, salvaged);
    this.#damaged = { damage, damageText: trouble, log: damagedLogOf(salvaged, this.cell) };
    this.#context.note('error', 'log-damaged', trouble, { ...damage });
  }

  /** @param recovered The log's existing contents, as returned by recovery. */
  openLog(recovered: Recovered): LogStore {
    const { ports, init } = this.#context;
    const segmentBytes = init.storage?.segmentBytes;
    return new LogStore({
      disk: ports.disk,
      clock: ports.clock,
      recovered,
      fatal: (error) => ports.fatal(error),
      reserve: this.#reserve,
      ...(segmentBytes === undefined ? {} : { segmentBytes }),
    });
  }

  readLog(): Recovered {
    return recoverLog(this.#context.ports.disk);
  }

  readPreviousLog(): Recovered {
    return recoverLog(previousFiles(this.#context.ports.disk));
  }

  /** Sets the current log aside as the previous log. The caller must call `renew` next. */
  *keepAsPrevious(previous: PreviousLog): Flow {
    yield* setAside(this.#context.ports.disk, this.#guard, previous);
    this.#previous = previous;
  }

  /** Moves a damaged log out of the way. The caller must call `renew` next. */
  *keepDamaged(): Flow {
    yield* keepDamaged(this.#context.ports.disk, this.#guard);
  }

  *updatePrevious(previous: PreviousLog): Flow {
    yield* updatePrevious(this.#context.ports.disk, this.#guard, previous);
    this.#previous = previous;
  }

  /** Stops using an unreadable previous log. Its files stay on disk. */
  ignorePrevious(): void {
    this.#previous = undefined;
  }

  *removePrevious(): Flow {
    this.#previous = undefined;
    yield* removePrevious(this.#context.ports.disk, this.#guard);
  }

  /**
   * Completes any interrupted operation on the previous log, and rewrites the identity file if it
   * was lost.
   */
  *completePending(): Flow {
    const { disk } = this.#context.ports;
    if (isLeaving(disk)) yield* finishSettingAside(disk, this.#guard);
    else if (this.#previous === undefined) yield* removePrevious(disk, this.#guard);
    if (this.#identityLost) yield* this.#write(this.#identity);
  }

  /** Records that this disk now holds the log of the given cell. */
  *joinCell(cellId: CellId): Flow {
    yield* this.#setIdentity({ storageId: this.#identity.storageId, cellId });
  }

  /** Removes the current log and the identity, making this disk a new, empty member. */
  *renew(): Flow {
    const { disk, random } = this.#context.ports;
    yield* wait((done) => wipeStorage(disk, this.#guard, done));
    this.#damaged = undefined;
    this.#keepsRuns = false;
    this.#identity = { storageId: '', cellId: '' };
    yield* this.#setIdentity({ storageId: hex(random.bytes(8)), cellId: '' });
  }

  *#setIdentity(identity: Identity): Flow {
    yield* this.#write(identity);
    this.#identity = identity;
  }

  *#write(identity: Identity): Flow {
    const { self, ports } = this.#context;
    yield* wait((done) =>
      writeIdentity(ports.disk, this.#guard, { nodeId: self, ...identity }, done),
    );
  }
}

export function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
