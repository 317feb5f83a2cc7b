/**
 * Appends payloads that take many log entries, with back-pressure from the commit. Only a window of parts is uncommitted at
 * a time, so results and claims get into the log between them. Payloads go one after the other, because the reducer holds
 * the parts of every incomplete payload in memory, and would mix those of two payloads with the same key.
 */
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import type { Leader } from '../leader/leader.ts';

/** Parts that are appended and not yet applied. A payload of at most this many parts is appended in one piece. */
const PARTS_UNCOMMITTED_MAX = 8;

interface Entry {
  readonly leader: Pick<Leader, 'command'>;
  readonly commands: readonly Command[];
  readonly done: (reply: Reply | undefined) => void;
}

export class PartQueue {
  readonly #entries: Entry[] = [];

  /** @param done gets the first reply that is not `ok`, or else the last reply; undefined when leadership was lost. */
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
      // The last part makes the payload take effect, so it waits until all others are known to be in the log.
      const last = commands.length - 1;
      const end =
        applied === last ? commands.length : Math.min(last, applied + PARTS_UNCOMMITTED_MAX);
      while (appended < end) leader.command([commands[appended++]!], answered);
    };
    fill();
  }
}
