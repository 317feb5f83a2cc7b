/** Limits the work of evaluating expressions and the size of the values that they build. */
import { grouped } from '../../core/text/count.ts';
import { EXPRESSION_STEPS_MAX, EXPRESSION_VALUE_LENGTH_MAX } from '../limits.ts';
import { chargePipeline } from '../work-limit.ts';

/** Reading or writing this many characters costs one step. */
export const CHARACTERS_PER_STEP = 8;

export class Meter {
  #steps = 0;
  #stepsAtStart = 0;
  readonly #measureInput: () => number;
  readonly #inputLengthMin: number;
  #inputLength: number | undefined;

  /**
   * @param measureInput Returns the length of the evaluation's input. The step and size limits are
   * raised in proportion to it. It is called only when a base limit is exceeded.
   * @param inputLengthMin A lower bound of that length. Measuring a large input is slow.
   */
  constructor(measureInput: () => number = () => 0, inputLengthMin = 0) {
    this.#inputLengthMin = inputLengthMin;
    this.#measureInput = measureInput;
  }

  /** The total number of steps that all evaluations have used so far. */
  get steps(): number {
    return this.#steps;
  }

  /** Starts a new evaluation with a full step budget. */
  restart(): void {
    this.#stepsAtStart = this.#steps;
  }

  /**
   * Adds `steps` to the current evaluation.
   * @throws Error if the evaluation exceeds its step limit.
   */
  charge(steps: number): void {
    this.#steps += steps;
    chargePipeline(steps, 'evaluating its expressions');
    const used = this.#steps - this.#stepsAtStart;
    if (used <= EXPRESSION_STEPS_MAX + this.#inputLengthMin) return;
    const limit = EXPRESSION_STEPS_MAX + this.#input();
    if (used > limit)
      throw new Error(
        `the evaluation exceeds the limit of ${grouped(limit)} steps; process this data in a command instead`,
      );
  }

  chargeText(length: number): void {
    this.charge(length / CHARACTERS_PER_STEP);
  }

  /**
   * Checks a string's length against the size limit. Call it before building the string.
   * @throws Error if the string would be too long.
   */
  checkLength(length: number): void {
    if (length <= EXPRESSION_VALUE_LENGTH_MAX + 2 * this.#inputLengthMin) return;
    const limit = EXPRESSION_VALUE_LENGTH_MAX + 2 * this.#input();
    if (length > limit)
      throw new Error(
        `a value exceeds the size limit of ${grouped(limit)} characters; pass large data as a file instead`,
      );
  }

  /**
   * Joins the strings.
   * @throws Error if the result would exceed the size limit.
   */
  join(texts: readonly string[], separator = ''): string {
    this.charge(texts.length);
    this.checkLength(
      texts.reduce((sum, { length }) => sum + length + separator.length, -separator.length),
    );
    return texts.join(separator);
  }

  #input(): number {
    return (this.#inputLength ??= this.#measureInput());
  }
}
