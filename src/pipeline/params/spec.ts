/** The declaration of a pipeline's parameters, and the values that a run gives them. */
import type { Json } from '../../records/json.ts';
import { valueFault } from '../text/map-reader.ts';
import { isLargeInteger } from '../../core/lib/spelled-numbers.ts';
import type { TableSpec } from './table-spec.ts';

/** `file` is one file from the submitter's machine. `files` is any number of files with paths. */
export type ParamType = 'string' | 'integer' | 'number' | 'boolean' | 'file' | 'files';
export type ParamValue = string | number | boolean;
export type Params = Readonly<Record<string, Json>>;
export type ParamSpecs = Readonly<Record<string, ParamSpec>>;

export interface ParamSpec {
  readonly type: ParamType;
  /** Set for `type: table`, which is a `file` whose rows a `foreach` iterates over. */
  readonly table?: TableSpec;
  /** Whether files on a share are identified by their content. */
  readonly checksum?: true;
  readonly description: string;
  /** Whether a run without this parameter is refused. A required parameter has no default. */
  readonly required: boolean;
  /**
   * The default value, or null if there is none. For a file parameter, it is a path or a pattern
   * relative to the pipeline file.
   */
  readonly default: ParamValue | null;
  /**
   * The `default` as written, if it has expressions over `git` or `params`. Such a parameter counts
   * as required until the compiler has found its value (`compile/params/computed-defaults.ts`).
   */
  readonly computed?: string;
  /** Why `computed` has no value, for the error message. */
  readonly whyRequired?: UnknownDefault;
  /** The text of a numeric default that JavaScript would print differently, such as `3.10`. */
  readonly written?: string;
  /** The inclusive bounds of an `integer` or a `number`. */
  readonly min: number | null;
  readonly max: number | null;
  /** The allowed values. An empty list allows any value. */
  readonly enum: readonly ParamValue[];
}

export interface UnknownDefault {
  /** The reason, as a clause. */
  readonly unknown: string;
  /** Whether the default only lacks the value of another parameter. */
  readonly isIndirect?: true;
}

/** In a default, `params.NAME.given` tells whether NAME was given explicitly. */
export const GIVEN = 'given';

export function isGiven(given: Params, name: string): boolean {
  return Object.hasOwn(given, name) && given[name] !== null;
}

export interface GivenParams {
  readonly params: Params;
  /** Placeholders for required parameters that are missing because the run is only previewed. */
  readonly standIns: Params;
  /** Receives warnings about values that are valid but probably a mistake. */
  readonly onDoubt?: ((doubt: string) => void) | undefined;
}

/** The parameter values that are available when a pipeline's reusable pipelines are expanded. */
export interface KnownParams extends GivenParams {
  /** Parameters whose value is a module's output, and so is unknown until that module has run. */
  readonly fromOutputs: Readonly<Record<string, Json>>;
  /**
   * True for the trial expansion with default values that happens when the file is loaded. Errors
   * caused by those values are ignored.
   */
  readonly isOnlySeen: boolean;
}

/** Python refuses to parse longer integers. */
const INTEGER_DIGITS_MAX = 4300;

/**
 * Returns the value of an `integer` parameter that a number cannot hold, as a string of digits. It
 * is undefined for any other text, and outside the parameter's bounds.
 */
export function largeInteger(text: string, { type, min, max }: ParamSpec): string | undefined {
  if (type !== 'integer' || text.length > INTEGER_DIGITS_MAX || !isLargeInteger(text))
    return undefined;
  // Bounds are safe integers, so any bound on the same side excludes the value.
  return (text.startsWith('-') ? min : max) === null ? String(BigInt(text)) : undefined;
}

/**
 * Checks a value against the parameter's `min`, `max` and `enum`. Returns a message fragment such
 * as "must be at least 1", or undefined if the value is valid.
 */
export function paramFault(
  value: ParamValue,
  { min, max, enum: values }: ParamSpec,
): string | undefined {
  if (typeof value === 'number') {
    if (min !== null && value < min) return `must be at least ${min}`;
    if (max !== null && value > max) return `must be at most ${max}`;
  }
  if (values.length > 0 && !values.includes(value))
    return `must be one of ${values.map(String).join(', ')}`;
  return typeof value === 'string' ? valueFault(value) : undefined;
}
