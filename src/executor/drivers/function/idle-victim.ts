/**
 * Makes an idle pooled process the OOM killer's first choice. No reservation covers its memory, so
 * it must not cost a module that is within its limit.
 */
import { textOf } from '../../../io/process-limits.ts';
import { OOM_SCORE_MAX } from '../../process/cgroups/limits.ts';
import { setOomScore } from '../../process/module-spawner.ts';

/** A shorter pause is only the gap between two calls of a batch. */
const IDLE_MS = 100;

export class IdleVictim {
  readonly #pid: number;
  #timer: NodeJS.Timeout | undefined;
  /** The score to restore for the next call. */
  #busyScore: number | undefined;

  constructor(pid: number) {
    this.#pid = pid;
  }

  onIdle(): void {
    this.#timer = setTimeout(() => {
      this.#busyScore = Number(textOf(`/proc/${this.#pid}/oom_score_adj`));
      setOomScore(OOM_SCORE_MAX, this.#pid);
    }, IDLE_MS).unref();
  }

  onBusy(): void {
    this.stop();
    if (this.#busyScore !== undefined) setOomScore(this.#busyScore, this.#pid);
    this.#busyScore = undefined;
  }

  /** Call this when the process has exited, because its ID may be reused. */
  stop(): void {
    clearTimeout(this.#timer);
  }
}
