/**
 * Limits the total work of loading, compiling or importing one pipeline. A short file can multiply its own size through
 * matrices, aliases, expressions and other files, so all of these are charged to one total before they are expanded.
 *
 * Work is counted in steps of roughly 50 ns, so the same pipeline is accepted or refused on every machine.
 */
import { grouped } from '../core/text/count.ts';
import { PIPELINE_STEPS_MAX } from './limits.ts';
import { NOWHERE, Problems } from './text/problems.ts';

/**
 * Thrown to abort processing immediately when a pipeline exceeds a size or work limit. Other
 * problems are collected and reported together, but continuing after this one would take too long.
 */
export class PipelineTooLarge extends Error {}

/**
 * The `WorkLimit` whose `run` method is currently executing, if any. The work is synchronous, so
 * steps of different pipelines cannot be mixed up.
 */
let active: WorkLimit | undefined;

export class WorkLimit {
  #left = PIPELINE_STEPS_MAX;

  /**
   * Charges the synchronous `work` to this limit. A nested call stays under the outer limit.
   * @throws SkeinError PIPELINE_INVALID
   */
  run<T>(file: string, work: () => T): T {
    if (active !== undefined) return work();
    // oxlint-disable-next-line typescript/no-this-alias -- `chargePipeline` finds the limit through this variable.
    active = this;
    try {
      return work();
    } catch (error) {
      if (error instanceof PipelineTooLarge) {
        const problems = new Problems(file, '');
        problems.add(NOWHERE, error.message, {
          hint: 'simplify the pipeline, or split it into several runs',
        });
        problems.throwIfAny();
      }
      throw error;
    } finally {
      active = undefined;
    }
  }

  charge(steps: number, activity: string): void {
    this.#left -= steps;
    if (this.#left < 0)
      throw new PipelineTooLarge(
        `the pipeline exceeds the limit of ${grouped(PIPELINE_STEPS_MAX)} steps while ${activity}`,
      );
  }
}

/**
 * Charges steps to the active `WorkLimit`, if there is one.
 * @param activity A phrase for the error message, such as "expanding its matrices".
 * @throws PipelineTooLarge
 */
export function chargePipeline(steps: number, activity: string): void {
  active?.charge(steps, activity);
}

/**
 * The steps charged for each key of each matrix combination. The value accounts for memory use as
 * well as time.
 */
const STEPS_PER_FIELD = 25;

export function chargeMatrix(fields: number, comparisons: number): void {
  chargePipeline(fields * STEPS_PER_FIELD + comparisons, 'expanding its matrices');
}
