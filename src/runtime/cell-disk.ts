/**
 * What lies on this node's disk: the log of one cell, who this disk is in it, and whether anybody would miss what is there.
 * Files are written and removed as a whole; which cell they belong to is decided elsewhere.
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
  previousFiles,
  readPrevious,
  removePrevious,
  setAside,
  updatePrevious,
  type PreviousLog,
} from './storage/previous-log.ts';
import { recoverLog, type Damage, type Recovered } from './storage/recover.ts';
import { LogReserve } from './storage/reserve.ts';

type Identity = Omit<StorageIdentity, 'nodeId'>;

export class CellDisk {
  readonly #context: NodeContext;
  readonly #guard: DiskGuard;
  readonly #reserve: LogReserve;
  #identity: Identity = { storageId: '', cellId: '' };
  /** The identity has to be written before this member says anything. */
  #identityLost = false;
  /** `trouble`: what people are told of it. */
  #damaged: { readonly damage: Damage; readonly trouble: string } | undefined;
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

  /** '' while this disk may not hold a log. */
  get member(): MemberId | '' {
    const { storageId } = this.#identity;
    return storageId === '' || this.#damaged !== undefined || !this.#context.init.vote
      ? ''
      : memberId(this.#context.self, storageId);
  }

  /** Whether it has neither an identity nor a log that anybody would miss. */
  get isBlank(): boolean {
    return this.#identity.storageId === '' && this.#damaged === undefined;
  }

  get damaged(): Damage | undefined {
    return this.#damaged?.damage;
  }

  /** In a sentence: what is damaged, what can be read, what to do. '' = nothing is. */
  get trouble(): string {
    return this.#damaged?.trouble ?? '';
  }

  /** Whether there is a log that is not open, and runs were accepted in it. */
  get keepsRuns(): boolean {
    return this.#keepsRuns;
  }

  /** The log that this node had before it began to join a cell, while it is kept. */
  get previous(): PreviousLog | undefined {
    return this.#previous;
  }

  /** Whether something waits for room. */
  get waitsForRoom(): boolean {
    return this.#guard.waits;
  }

  /** To be called again and again: sets room aside for the log. */
  keepReserve(): void {
    this.#reserve.keep();
  }

  /**
   * Looks at what an earlier process left.
   * @returns the log that is to be opened.
   * @throws SkeinError LOG_NEWER, DISK_FAILED: then nothing was changed.
   */
  recover(): Recovered | undefined {
    const { self, ports, init } = this.#context;
    const found = inspectStorage(self, ports.disk);
    this.#previous = readPrevious(ports.disk);
    if (found.type === 'blank') {
      if (found.reason !== '')
        this.#context.note(
          'info',
          'log-renewed',
          `The log on this disk, in which no run was ever accepted, is begun anew: its identity cannot be used (${found.reason})`,
        );
      return undefined;
    }
    if (found.type === 'damaged') {
      this.#identity = { storageId: '', cellId: found.cellId };
      this.condemn(found.damage, !found.empty);
      return undefined;
    }
    const { identity, recovered } = found;
    this.#identity = identity;
    this.#identityLost = found.identityLost;
    if (this.#identityLost)
      this.#context.note(
        'warn',
        'identity-renewed',
        'the file `identity` beside the log was lost: it is made again from the log, which is whole',
      );
    if (recovered.torn)
      this.#context.note(
        'warn',
        'log-cut',
        'The last write in the log is not whole and is cut off: what a power cut leaves of a write that nobody was told of. If there was none, check the disk',
      );
    if (recovered.empty) return undefined;
    if (init.vote) return recovered;
    this.#setAside(recovered);
    return undefined;
  }

  /** The log of a node that does not vote any more is kept, and not opened. */
  #setAside(recovered: Recovered): void {
    this.#keepsRuns = holdsRuns(recovered);
    const voter = soleVoter(recovered);
    if (this.#keepsRuns && voter !== undefined && isMemberOf(voter, this.#context.self))
      this.#context.note(
        'warn',
        'log-unused',
        'Runs were accepted in the log on this disk, and no other node votes on them: this one waits for somebody to lead them. Start it without --no-vote, or on another data directory',
      );
  }

  /** The log cannot be used. @param keepsRuns whether runs may have been accepted in it */
  condemn(damage: Damage, keepsRuns: boolean): void {
    this.#keepsRuns = keepsRuns;
    const trouble = describeDamage(damage, this.#context, this.#identity.cellId);
    this.#damaged = { damage, trouble };
    this.#context.note('error', 'log-damaged', trouble, { ...damage });
  }

  /** @param recovered what is there, as far as it is known already */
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

  /** Keeps the current log as the previous one. `renew` must follow. */
  *keepAsPrevious(previous: PreviousLog): Flow {
    yield* setAside(this.#context.ports.disk, this.#guard, previous);
    this.#previous = previous;
  }

  *updatePrevious(previous: PreviousLog): Flow {
    yield* updatePrevious(this.#context.ports.disk, this.#guard, previous);
    this.#previous = previous;
  }

  /** Stops using a previous log that cannot be read. Its files stay on the disk. */
  ignorePrevious(): void {
    this.#previous = undefined;
  }

  *removePrevious(): Flow {
    this.#previous = undefined;
    yield* removePrevious(this.#context.ports.disk, this.#guard);
  }

  /** Finishes what the last process was doing to the previous log, and writes the identity again if it was lost. */
  *mend(): Flow {
    const { disk } = this.#context.ports;
    if (isLeaving(disk)) yield* finishSettingAside(disk, this.#guard);
    else if (this.#previous === undefined) yield* removePrevious(disk, this.#guard);
    if (this.#identityLost) yield* this.#write(this.#identity);
  }

  /** This disk holds the log of that cell from now on. */
  *joinCell(cellId: CellId): Flow {
    yield* this.#setIdentity({ storageId: this.#identity.storageId, cellId });
  }

  /** Removes the current log and the identity: this disk is a new, empty member from now on. */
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
