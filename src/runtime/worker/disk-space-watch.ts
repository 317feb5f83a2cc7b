/**
 * Monitors this node's free disk space. When it is low, the node accepts no modules, removes
 * unneeded blobs and reports the condition. If even the Raft log cannot be written, the execution
 * that uses the most disk space is requeued.
 */
import { isDiskLow, QUOTA_ADVICE, shortageText, type DiskSpace } from '../../ports/disk.ts';
import type { NodeContext } from '../context.ts';

/** The interval between checks. */
const LOOK_EVERY_MS = 1000;
/** The interval between attempts to remove unneeded blobs. */
const FREE_EVERY_MS = 60_000;
/**
 * If the Raft log is blocked on disk space for this many consecutive checks, the execution that
 * uses the most space is requeued.
 */
const LOG_WAITS_MAX = 2;

export interface DiskSpaceWatchHooks {
  /** Whether a write to the Raft log is waiting for disk space. */
  logWaits(): boolean;
  /** Called when disk space becomes too low, or sufficient again. */
  changed(): void;
  /** Called at every check that finds too little space. */
  isShort?(): void;
  free(): void;
  endLargest(): void;
}

export class DiskSpaceWatch {
  readonly #context: NodeContext;
  readonly #hooks: DiskSpaceWatchHooks;
  #short = false;
  #freedAt = -Infinity;
  #logWaits = 0;

  constructor(context: NodeContext, hooks: DiskSpaceWatchHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** Whether disk space is too low to run modules. */
  get short(): boolean {
    return this.#short;
  }

  start(): void {
    const look = (): void =>
      this.#context.ports.disk.space((_error, room) => {
        if (!this.#context.stopped && room !== undefined) this.#judge(room);
      });
    look();
    this.#context.poll(LOOK_EVERY_MS, look);
  }

  #judge(room: DiskSpace): void {
    const logWaits = this.#hooks.logWaits();
    // A shortage ends only when free space reaches twice the threshold, so that the state does not
    // flap with each module.
    const short = logWaits || isDiskLow(room, this.#short ? 2 : 1);
    if (short) this.#say(room, logWaits);
    else this.#context.troubles.clear('disk-full');
    if (short) this.#hooks.isShort?.();
    if (short !== this.#short) {
      this.#short = short;
      this.#hooks.changed();
    }
    const now = this.#context.now();
    if (short && now - this.#freedAt >= FREE_EVERY_MS) {
      this.#freedAt = now;
      this.#hooks.free();
    }
    this.#logWaits = logWaits ? this.#logWaits + 1 : 0;
    if (this.#logWaits < LOG_WAITS_MAX) return;
    this.#logWaits = 0;
    this.#hooks.endLargest();
  }

  #say(room: DiskSpace, logWaits: boolean): void {
    // Only a quota refuses writes on a disk that has free space.
    const isQuota = logWaits && !isDiskLow(room, 2);
    const left = isQuota
      ? 'its disk quota is exceeded'
      : `its disk is full (${shortageText(room)})`;
    const advice = isQuota ? `; ${QUOTA_ADVICE}` : '';
    this.#context.troubles.report(
      'disk-full',
      logWaits
        ? `${left}: it accepts no modules, and writes to its Raft log are blocked until space is freed${advice}`
        : `${left}: it accepts no modules until space is freed`,
    );
  }
}
