/**
 * Work that waits for callbacks, written from top to bottom:
 *
 *     const room = yield* attempt<DiskRoom>((done) => store.room(done));
 *     if (room instanceof Error) return room;
 *
 * A flow goes on within the turn that calls it back. After an `await` it would go on in a later one, in an order that the
 * simulator does not decide.
 */
import { assert } from '../core/lib/assert.ts';

type Step = (answered: (value: unknown) => void) => void;

/** Begins with `run`, or as a part of another one with `yield*`. */
export type Flow<T = void> = Generator<Step, T, unknown>;

/** Waits until `begin` calls back. @returns what it says then */
export function* wait<T = void>(begin: (done: (value: T) => void) => void): Flow<T> {
  return (yield begin) as T;
}

/** As `wait`, for callbacks that are given an error first. A failure is a value: what is thrown is a bug, and ends the process. */
export function* attempt<T = void>(
  begin: (done: (error: Error | undefined, value?: T) => void) => void,
): Flow<T | Error> {
  return (yield (answered) => begin((error, value) => answered(error ?? value))) as T | Error;
}

export interface RunOptions<T> {
  /** Called with what the flow returns. */
  readonly done?: (result: T) => void;
  /** Asked each time the flow is called back: once nobody wants it any more it ends where it waits. @default always wanted */
  readonly wanted?: () => boolean;
}

/** Runs the flow up to its first wait before it returns. */
export function run<T>(flow: Flow<T>, { done, wanted = () => true }: RunOptions<T> = {}): void {
  const goOn = (value: unknown): void => {
    let answer: { readonly value: unknown } | undefined = { value };
    // A loop, since many steps in a row may be answered at once.
    while (answer !== undefined) {
      const next = flow.next(answer.value);
      if (next.done === true) return done?.(next.value);
      answer = begun(next.value);
    }
  };
  /** @returns the answer if it came at once. */
  const begun = (step: Step): { readonly value: unknown } | undefined => {
    let answer: { readonly value: unknown } | undefined;
    let waits = false;
    step((value) => {
      assert(answer === undefined, 'a step is answered once');
      answer = { value };
      if (waits && wanted()) goOn(value);
    });
    waits = true;
    return answer !== undefined && wanted() ? answer : undefined;
  };
  goOn(undefined);
}

/** For a flow that fails with a value: tells whoever wants to be given the error first. */
export function errorFirst<T>(
  done: (error: Error | undefined, value?: T) => void,
): (result: T | Error) => void {
  return (result) => (result instanceof Error ? done(result) : done(undefined, result));
}

/** Runs the flows side by side. @returns their results, in the same order. */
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
