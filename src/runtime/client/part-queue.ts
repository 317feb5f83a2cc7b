/**
 * Appends payloads that span many log entries (parts). Only a few parts are uncommitted at a time,
 * so that results and claims can be appended between them. Payloads are appended one after another,
 * because the reducer keeps incomplete payloads in memory and would mix up two with the same key.
 */
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import type { Leader } from '../leader/leader.ts';

/**
 * The maximum number of parts that are appended but not yet applied. A payload with at most this
 * many parts bypasses the queue and is appended whole.
 */
const PARTS_UNCOMMITTED_MAX = 8;

interface Entry {
  readonly leader: Pick<Leader, 'command'>;
  readonly commands: readonly Command[];
  readonly done: (reply: Reply | undefined) => void;
}

export class PartQueue {
  readonly #entries: Entry[] = [];

  /**
   * Appends the commands of one payload to the log.
   * @param done Receives the first reply that is not `ok`, or else the last reply; undefined if
   * leadership was lost.
   */
  append(leader: Entry['leader'], commands: readonly Command[], done: Entry['done']): void {
    if (commands.length <= PARTS_UNCOMMITTED_MAX) leader.command(commands, done);
    else if (this.#entries.push({ leader, commands, done }) === 1) this.#start();
  }

  #start(): void {
    const { leader, commands, done } = this.#entries[0]!;
    let appended = 0;
    let applied = 0;
    let hasEnded = false;
    const answered = (reply: Reply | undefined): void => {
      if (hasEnded) return;
      applied += 1;
      if (reply?.type === 'ok' && applied < commands.length) return fill();
      hasEnded = true;
      this.#entries.shift();
      if (this.#entries.length > 0) this.#start();
      done(reply);
    };
    const fill = (): void => {
      // The last part makes the payload take effect, so it waits until all others are confirmed to
      // be in the log.
      const last = commands.length - 1;
      const end =
        applied === last ? commands.length : Math.min(last, applied + PARTS_UNCOMMITTED_MAX);
      while (appended < end) leader.command([commands[appended++]!], answered);
    };
    fill();
  }
}
