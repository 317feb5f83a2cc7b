/**
 * Watches how much room the disk of this node has. With too little the node takes no modules, frees
 * what nobody needs, and reports it. When not even the log finds room any more, the execution that
 * has most on the disk is handed back.
 */
import { isDiskShort, shortageText, type DiskRoom } from '../../ports/disk.ts';
import type { NodeContext } from '../context.ts';

/** Time between two looks. */
const LOOK_EVERY_MS = 1000;
/** Time between two tries to free what nobody needs. */
const FREE_EVERY_MS = 60_000;
/** How many looks in a row the log may wait for room before an execution has to go. */
const LOG_WAITS_MAX = 2;

export interface RoomWatchHooks {
  /** Whether something of the log cannot be written for lack of room. */
  logWaits(): boolean;
  /** Called when there is too little room, or enough again. */
  changed(): void;
  free(): void;
  endLargest(): void;
}

export class RoomWatch {
  readonly #context: NodeContext;
  readonly #hooks: RoomWatchHooks;
  #short = false;
  #freedAt = -Infinity;
  #logWaits = 0;

  constructor(context: NodeContext, hooks: RoomWatchHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** Whether there is too little room for modules. */
  get short(): boolean {
    return this.#short;
  }

  start(): void {
    const look = (): void =>
      this.#context.ports.disk.room((_error, room) => {
        if (!this.#context.stopped && room !== undefined) this.#judge(room);
      });
    look();
    this.#context.every(() => LOOK_EVERY_MS, look);
  }

  #judge(room: DiskRoom): void {
    const logWaits = this.#hooks.logWaits();
    // Twice as much room is needed to end the shortage, so that not every module that ends begins
    // it anew.
    const short = logWaits || isDiskShort(room, this.#short ? 2 : 1);
    if (short) this.#say(room, logWaits);
    else this.#context.troubles.clear('disk-full');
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

  #say(room: DiskRoom, logWaits: boolean): void {
    const left = `its disk is full (${shortageText(room)})`;
    this.#context.troubles.report(
      'disk-full',
      logWaits
        ? `${left}: it takes no modules, and its log waits for room`
        : `${left}: it takes no modules until there is room`,
    );
  }
}
