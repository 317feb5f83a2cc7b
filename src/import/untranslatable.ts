/** The failure to translate an expression. */

/** Thrown if a pipeline has no exact equivalent of an expression. */
export class Untranslatable extends Error {
  readonly instead: string;

  constructor(reason: string, instead = 'rewrite the expression') {
    super(reason);
    this.instead = instead;
  }
}

/** Gives up a translation whose caller reports no reason. */
export function refuse(): never {
  throw new Untranslatable('it is not supported');
}

/** Returns undefined if the action throws the expected kind of error. */
export function attempt<T>(
  action: () => T,
  expected: new (...args: never[]) => Error = Untranslatable,
): T | undefined {
  try {
    return action();
  } catch (error) {
    if (error instanceof expected) return undefined;
    throw error;
  }
}
