/** Collects the signs that the disk was full while one execution ran, and judges its outcome. */
import type { Outcome } from '../../core/cell/spec/types.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { sizeText } from '../../core/text/size.ts';
import type { FullDiskReport } from '../../ports/executor.ts';
import { blamingFullDisk, distrustingFiles, STORE_WAS_FULL } from '../blobs/full-disk.ts';
import type { NodeContext } from '../context.ts';

export interface FullDiskHooks {
  /** Whether the blob store has run out of space since this monotonic time. */
  fullDiskSince?(time: number): boolean;
  /** Returns when the disk last refused a write of the blob store, in monotonic ms. */
  writeFailedAt?(): number;
}

export class FullDiskWitness {
  readonly #context: NodeContext;
  readonly #hooks: FullDiskHooks;
  readonly #startedAt: number;
  #report: FullDiskReport | undefined;
  /** The result of `writeFailedAt` when the execution's processes had ended. */
  #writeFailedAt: number | undefined;

  constructor(context: NodeContext, hooks: FullDiskHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#startedAt = context.now();
  }

  readonly onFullDisk = (report: FullDiskReport): void => {
    this.#report = report;
  };

  readonly whyDiskFull = (outcome: Outcome): string => this.#whyFull(outcome);

  /** The space that the execution had taken, if the executor has found the disk full. */
  get usedBytes(): number | undefined {
    return this.#report?.usedBytes;
  }

  exited(): void {
    this.#writeFailedAt ??= this.#hooks.writeFailedAt?.() ?? -Infinity;
  }

  judge(outcome: Outcome, isEffectful: boolean): Outcome {
    if (mutant(this.#context.init, 'full-disk-trusted')) return outcome;
    const judged = this.#withUsedSize(
      distrustingFiles(outcome, this.#whyFull(outcome), isEffectful),
    );
    // An effectful module is never requeued for a lack of resources.
    if (isEffectful) return judged;
    return blamingFullDisk(judged, this.#hooks.fullDiskSince?.(this.#startedAt) === true);
  }

  #withUsedSize(outcome: Outcome): Outcome {
    const { error } = outcome;
    if (this.#report === undefined || error?.code !== 'NODE_EXHAUSTED') return outcome;
    const message = `${error.message}; its working directory had ${sizeText(this.#report.usedBytes)}`;
    return { ...outcome, error: { ...error, message } };
  }

  #whyFull({ beginning }: Outcome): string {
    this.exited();
    // A write that failed while the inputs were fetched has not harmed the module.
    const ranFrom = this.#startedAt + (beginning?.filesMs ?? 0);
    return this.#report?.why ?? (this.#writeFailedAt! > ranFrom ? STORE_WAS_FULL : '');
  }
}
