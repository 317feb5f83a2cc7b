/** The families of built-in classes whose instances can be sent, by name. */

function byName<T extends { readonly name: string }>(classes: readonly T[]): Map<string, T> {
  return new Map(classes.map((one) => [one.name, one]));
}

export const viewClasses = byName<new (buffer: ArrayBuffer) => ArrayBufferView>([
  DataView,
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
]);

export const errorClasses = byName<new () => Error>([
  Error,
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
]);

/** The deepest nesting of a value. */
export const DEPTH_MAX = 500;
