/**
 * Mutants (deliberate bugs) that are implemented in the simulated disk and executor, so that the
 * production code needs no flags for them. For example, a disk that skips a sync has the same
 * effect as a node that never requests it.
 */
import type { Clock } from '../../src/ports/clock.ts';
import { storeInSteps, type Disk, type DiskDone, type DiskSpace } from '../../src/ports/disk.ts';
import { decodePayload, readHeader } from '../../src/runtime/storage/frame.ts';
import { IDENTITY_FILE, TEMPORARY_SUFFIX } from '../../src/runtime/storage/names.ts';

export const portMutants = [
  {
    name: 'frame-unsynced',
    rule: 'fsync (c)',
    breaks: 'A frame with entries counts as durable once it is written, before it is synced.',
  },
  {
    name: 'hard-state-unsynced',
    rule: 'fsync (a), (b)',
    breaks: 'A frame that holds only a term and a vote is not synced.',
  },
  {
    name: 'segment-name-unsynced',
    rule: 'fsync (c)',
    breaks:
      'A new segment’s directory entry is not synced, so a power loss removes the whole file.',
  },
  {
    name: 'snapshot-unsynced',
    rule: 'fsync (d)',
    breaks: 'A snapshot takes effect before its bytes are synced.',
  },
  {
    name: 'snapshot-name-unsynced',
    rule: 'fsync (d)',
    breaks: 'A snapshot takes effect before its rename is durable.',
  },
  {
    name: 'recovered-unsynced',
    rule: 'fsync (a) to (c)',
    breaks:
      'After a process crash, the node acknowledges data that it read from the page cache without syncing it first.',
  },
  {
    name: 'identity-unsynced',
    rule: 'raft: identity',
    breaks:
      'A new disk’s ID is used before it is durable, so a power loss turns the voter into an unknown member.',
  },
  {
    name: 'damage-cut',
    rule: 'raft: damage',
    breaks:
      'A log that is damaged in the middle is silently truncated, and its member continues without the lost entries.',
  },
  {
    name: 'full-disk-is-broken',
    rule: 'raft: full disk',
    breaks: 'A write to a full disk is treated as a disk failure.',
  },
  {
    name: 'orphans-live',
    rule: 'leases: fencing',
    breaks:
      'Neither the supervisor nor the next process kills the modules of a node whose process has died.',
  },
] as const;

export type PortMutant = (typeof portMutants)[number]['name'];

/** Matches log segment files, as named in names.ts. */
const SEGMENT = /^log-/;

/**
 * A disk that skips the syncs selected by the mutants. Those syncs complete immediately and make
 * nothing durable.
 */
export class ForgetfulDisk implements Disk {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #mutants: ReadonlySet<string>;
  /** Whether this process has written anything yet. */
  #wrote = false;
  /** Whether the last frame written contains entries. */
  #entries = false;
  /** The file last synced or renamed. The next directory sync is assumed to be for this file. */
  #last = '';

  constructor(disk: Disk, clock: Clock, mutants: ReadonlySet<string>) {
    this.#disk = disk;
    this.#clock = clock;
    this.#mutants = mutants;
  }

  list(): string[] {
    return this.#disk.list();
  }

  read(name: string): Uint8Array {
    return this.#disk.read(name);
  }

  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    // Recovery first rewrites the recovered data under another name, which does not count as a new
    // write.
    if (!isRenewal(name)) {
      this.#wrote = true;
      if (isSegment(name)) this.#entries = hasEntries(bytes);
    }
    const broken: DiskDone = (error) => done(error && new Error(error.message));
    this.#disk.writeAt(name, offset, bytes, this.#has('full-disk-is-broken') ? broken : done);
  }

  truncate(name: string, length: number, done: DiskDone): void {
    this.#disk.truncate(name, length, done);
  }

  sync(name: string, done: DiskDone): void {
    this.#last = name;
    if (this.#forgets(name)) this.#clock.setTimer(0, () => done(undefined));
    else this.#disk.sync(name, done);
  }

  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    storeInSteps(this, name, offset, bytes, done);
  }

  rename(from: string, to: string, done: DiskDone): void {
    this.#last = to;
    this.#disk.rename(from, to, done);
  }

  remove(name: string, done: DiskDone): void {
    this.#last = '';
    this.#disk.remove(name, done);
  }

  syncFolder(done: DiskDone): void {
    if (this.#forgetsFolder()) this.#clock.setTimer(0, () => done(undefined));
    else this.#disk.syncFolder(done);
  }

  space(done: (error?: Error, room?: DiskSpace) => void): void {
    this.#disk.space(done);
  }

  #has(mutant: PortMutant): boolean {
    return this.#mutants.has(mutant);
  }

  #forgets(name: string): boolean {
    if (name.startsWith(IDENTITY_FILE)) return this.#has('identity-unsynced');
    if (!isSegment(name)) return name.endsWith(TEMPORARY_SUFFIX) && this.#has('snapshot-unsynced');
    if (!this.#wrote) return this.#has('recovered-unsynced');
    return this.#has(this.#entries ? 'frame-unsynced' : 'hard-state-unsynced');
  }

  #forgetsFolder(): boolean {
    if (this.#last === IDENTITY_FILE) return this.#has('identity-unsynced');
    if (this.#last === '') return false;
    if (!isSegment(this.#last)) return this.#has('snapshot-name-unsynced');
    return this.#has(this.#wrote ? 'segment-name-unsynced' : 'recovered-unsynced');
  }
}

function isRenewal(name: string): boolean {
  return isSegment(name) && name.endsWith(TEMPORARY_SUFFIX);
}

function isSegment(name: string): boolean {
  return SEGMENT.test(name);
}

function hasEntries(bytes: Uint8Array): boolean {
  const header = readHeader(bytes, 0);
  return header !== undefined && decodePayload(bytes, 0, header).entries.length > 0;
}
