/** Shows the condition `older-state`, and keeps it on disk so that it outlasts a restart. */
import type { NodeContext } from '../context.ts';
import { OLDER_STATE_SHOWN_MS } from '../limits.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';

const FILE = 'older-state';

/** The text, and the wall-clock time at which it was reported. */
type Stored = readonly [text: string, reportedAt: number];

export class RestoreCondition {
  readonly #context: NodeContext;
  #unwritten: Stored | undefined;
  #isWriting = false;

  constructor(context: NodeContext) {
    this.#context = context;
    const { disk, clock } = context.ports;
    const stored = readSmall(disk, FILE) as Stored | undefined;
    if (stored === undefined) return;
    const [text, reportedAt] = stored;
    const leftMs = OLDER_STATE_SHOWN_MS - Math.abs(clock.wall() - reportedAt);
    if (leftMs > 0) context.troubles.report('older-state', text, leftMs);
  }

  show(text: string): void {
    this.#context.troubles.report('older-state', text, OLDER_STATE_SHOWN_MS);
    this.#unwritten = [text, this.#context.ports.clock.wall()];
    this.#write();
  }

  #write(): void {
    const stored = this.#unwritten;
    if (stored === undefined || this.#isWriting || this.#context.stopped) return;
    this.#unwritten = undefined;
    this.#isWriting = true;
    // An error is not reported, because the log has the same text.
    writeSmall(this.#context.ports.disk, FILE, stored, true, () => {
      this.#isWriting = false;
      this.#write();
    });
  }
}
