/** Counts the bytes between nodes with the kernel's counters, whichever protocol carries them. */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

/** The nodes count as quiet once they exchange less than `QUIET_BYTES_MAX` in this time. */
const QUIET_MS = 3000;
const QUIET_BYTES_MAX = 200_000;

export class Traffic {
  readonly #pids: readonly number[];
  /** The bytes received by each TCP socket. A socket that has closed keeps its last reading. */
  readonly #received = new Map<string, number>();
  readonly #before: number;

  constructor(pids: readonly number[]) {
    this.#pids = pids;
    this.#before = this.#read();
  }

  /** Returns the bytes that the nodes have received since this object was created. */
  bytes(): number {
    return this.#read() - this.#before;
  }

  /** Waits for the copies that the nodes make after a run has ended. */
  async quiet(): Promise<void> {
    for (;;) {
      const before = this.#read();
      await sleep(QUIET_MS);
      if (this.#read() - before < QUIET_BYTES_MAX) return;
    }
  }

  #read(): number {
    // `ss` prints each socket's counters on an indented line below it.
    for (const socket of execFileSync('ss', ['-tinpH'], { encoding: 'utf8' }).split(/\n(?=\S)/)) {
      if (!this.#pids.some((pid) => socket.includes(`pid=${pid},`))) continue;
      const [, , , local, peer] = socket.split(/\s+/);
      this.#received.set(`${local} ${peer}`, Number(/bytes_received:(\d+)/.exec(socket)?.[1] ?? 0));
    }
    return [...this.#received.values()].reduce((sum, bytes) => sum + bytes, 0);
  }
}
