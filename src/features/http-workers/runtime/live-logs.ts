/**
 * The logs of the executions of HTTP workers, on the leader. The state has the size and the end of
 * each log, so offsets stay valid under a new leader, which has lost only what came before that end.
 */
import { lastCharacters } from '../../../core/cell/state/files/execution-log.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { utf8Length } from '../../../core/lib/json-text.ts';
import { utf8 } from '../../../protocol/encoding/bytes.ts';
import { LOG_PIECE_BYTES } from '../../../runtime/logs/limits.ts';
import { wholeCharacters } from '../../../runtime/logs/stored.ts';
import type { KeptLog } from './calls.ts';
import { LOG_KEPT_LENGTH_MAX, LOGS_KEPT_LENGTH_MAX } from './limits.ts';

interface Remembered {
  readonly fence: number;
  readonly text: string;
  /** The size of the whole log when `text` was its end. */
  readonly bytes: number;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class LiveLogs {
  readonly #logs = new Map<ModuleRecord, Remembered>();
  #length = 0;

  /** Returns the known part of the log of a module's last claim. */
  of(module: ModuleRecord): KeptLog {
    const { logBytes = 0, logTail = '' } = module.workerClaim ?? {};
    const known = this.#logs.get(module);
    const text = known?.fence === module.fence && known.bytes === logBytes ? known.text : logTail;
    return { cut: Math.max(0, logBytes - utf8Length(text)), text };
  }

  /** Returns at most one piece of the log, from `offset` or from the first known byte after it. */
  read(module: ModuleRecord, offset: number): KeptLog {
    if (offset >= (module.workerClaim?.logBytes ?? 0)) return { cut: offset, text: '' };
    const { cut, text } = this.of(module);
    if (offset < cut) return { cut, text: '' };
    const piece = utf8(text).subarray(offset - cut, offset - cut + LOG_PIECE_BYTES);
    return { cut: offset, text: decoder.decode(piece.subarray(0, wholeCharacters(piece))) };
  }

  /**
   * Remembers text that the state has appended to a log.
   * @param before The log as it was when the text was proposed.
   */
  appended(module: ModuleRecord, before: KeptLog, added: string): void {
    const known = this.#logs.get(module);
    const start =
      known?.fence === module.fence
        ? known
        : { text: before.text, bytes: before.cut + utf8Length(before.text) };
    this.#forget(module);
    const text = lastCharacters(start.text + added, LOG_KEPT_LENGTH_MAX);
    const bytes = start.bytes + utf8Length(added);
    if (bytes > (module.workerClaim?.logBytes ?? 0)) return;
    if (this.#length + text.length > LOGS_KEPT_LENGTH_MAX) return;
    this.#logs.set(module, { fence: module.fence, text, bytes });
    this.#length += text.length;
  }

  forgetEnded(state: CellState): void {
    for (const [module, { fence }] of this.#logs) {
      const isOpen = module.workerClaim !== null && module.fence === fence;
      if (!isOpen || state.runs.get(module.run.number) !== module.run) this.#forget(module);
    }
  }

  #forget(module: ModuleRecord): void {
    this.#length -= this.#logs.get(module)?.text.length ?? 0;
    this.#logs.delete(module);
  }
}
