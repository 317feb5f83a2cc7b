/**
 * Generator-based coroutines that let callback code read from top to bottom:
 *
 *     const room = yield* attempt<DiskRoom>((done) => store.room(done));
 *     if (room instanceof Error) return room;
 *
 * A flow resumes synchronously within its callback. With `await` it would resume later, in an order
 * that the simulator cannot control.
 */
import { assert } from '../core/lib/assert.ts';

type Step = (answered: (value: unknown) => void) => void;

/** A coroutine. Start it with `run`, or call it from another flow with `yield*`. */
export type Flow<T = void> = Generator<Step, T, unknown>;

/** Waits until `begin` calls `done`, and returns the value passed. */
export function* wait<T = void>(begin: (done: (value: T) => void) => void): Flow<T> {
  return (yield begin) as T;
}

/**
 * Waits for an error-first callback, and returns its value or its error. A thrown exception is a
 * bug and ends the process.
 */
export function* attempt<T = void>(
  begin: (done: (error: Error | undefined, value?: T) => void) => void,
): Flow<T | Error> {
  return (yield (answered) => begin((error, value) => answered(error ?? value))) as T | Error;
}

export interface RunOptions<T> {
  /** Called with the flow's return value. */
  readonly done?: (result: T) => void;
  /**
   * Checked each time the flow would resume. If it returns false, the flow is abandoned.
   * @default always true
   */
  readonly wanted?: () => boolean;
}

/** Starts a flow, running it synchronously up to its first wait. */
export function run<T>(flow: Flow<T>, { done, wanted = () => true }: RunOptions<T> = {}): void {
  const goOn = (value: unknown): void => {
    let answer: { readonly value: unknown } | undefined = { value };
    // Use a loop instead of recursion, because many consecutive steps may complete synchronously.
    while (answer !== undefined) {
      const next = flow.next(answer.value);
      if (next.done === true) return done?.(next.value);
      answer = begun(next.value);
    }
  };
  /** Starts a step, and returns its result if it completed synchronously. */
  const begun = (step: Step): { readonly value: unknown } | undefined => {
    let answer: { readonly value: unknown } | undefined;
    let waits = false;
    step((value) => {
      assert(answer === undefined, 'a flow step must call back only once');
      answer = { value };
      if (waits && wanted()) goOn(value);
    });
    waits = true;
    return answer !== undefined && wanted() ? answer : undefined;
  };
  goOn(undefined);
}

/** Adapts an error-first callback to a flow that returns errors as values. */
export function errorFirst<T>(
  done: (error: Error | undefined, value?: T) => void,
): (result: T | Error) => void {
  return (result) => (result instanceof Error ? done(result) : done(undefined, result));
}

/** Runs the flows concurrently, and returns their results in the same order. */
export function* all<T>(flows: readonly Flow<T>[]): Flow<T[]> {
  const results: T[] = [];
  let left = flows.length;
  if (left === 0) return results;
  yield* wait((done) => {
    for (const [at, flow] of flows.entries())
      run(flow, {
        done: (result) => {
          results[at] = result;
          if (--left === 0) done();
        },
      });
  });
  return results;
}
