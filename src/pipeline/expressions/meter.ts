/** Limits the work of evaluating expressions and the size of the values that they build. */
import { EXPRESSION_STEPS_MAX, EXPRESSION_VALUE_LENGTH_MAX } from '../limits.ts';
import { chargePipeline } from '../work-limit.ts';

/** Reading or writing this many characters costs one step. */
export const CHARACTERS_PER_STEP = 8;

export class Meter {
  #steps = 0;
  #stepsAtStart = 0;
  readonly #measureInput: () => number;
  #inputLength: number | undefined;

  /** @param measureInput returns the length of the input, by which the limits grow. It is called only once a limit is reached. */
  constructor(measureInput: () => number = () => 0) {
    this.#measureInput = measureInput;
  }

  /** The steps of all evaluations so far. */
  get steps(): number {
    return this.#steps;
  }

  /** Starts another evaluation, which may use the whole limit again. */
  restart(): void {
    this.#stepsAtStart = this.#steps;
  }

  /** @throws Error if the evaluation is over its limit. */
  charge(steps: number): void {
    this.#steps += steps;
    chargePipeline(steps, 'evaluating its expressions');
    const used = this.#steps - this.#stepsAtStart;
    if (used <= EXPRESSION_STEPS_MAX) return;
    const limit = EXPRESSION_STEPS_MAX + this.#input();
    if (used > limit)
      throw new Error(
        `the evaluation exceeds the limit of ${limit.toLocaleString('en')} steps; process this data in a command instead`,
      );
  }

  chargeText(length: number): void {
    this.charge(length / CHARACTERS_PER_STEP);
  }

  /** Call this before building text of that length. @throws Error if it is too long. */
  checkLength(length: number): void {
    if (length <= EXPRESSION_VALUE_LENGTH_MAX) return;
    const limit = EXPRESSION_VALUE_LENGTH_MAX + 2 * this.#input();
    if (length > limit)
      throw new Error(
        `a value exceeds the size limit of ${limit.toLocaleString('en')} characters; pass large data as a file instead`,
      );
  }

  /** Joins texts if the result is within the size limit. */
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
