/** Validates the values that a user or program gave and turns them into the parameters of a run. */
import type { Json } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { valueFault } from '../text/map-reader.ts';
import { didYouMean, quote } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { filesForm, isFileType, readGivenFiles } from './given-files.ts';
import {
  paramFault,
  type ParamSpec,
  type ParamSpecs,
  type ParamValue,
  largeInteger,
} from './spec.ts';

/**
 * Checks parameter names, converts text such as `-p crf=23` to the declared types, and fills in
 * defaults. A missing optional parameter without a default becomes null. File parameters are
 * checked only for their form.
 *
 * @throws SkeinError PARAM_INVALID. `data.problems` lists `{ param, message, hint }` for each
 * problem.
 */
export function resolveParams(
  pipeline: { readonly name: string; readonly params: ParamSpecs },
  given: Readonly<Record<string, Json>>,
): Record<string, Json> {
  const problems: { param: string; message: string; hint: string }[] = [];
  const add = (param: string, message: string, hint = ''): void =>
    void problems.push({ param, message, hint });
  const names = Object.keys(pipeline.params);
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(pipeline.params, name)) continue;
    const hint =
      didYouMean(suggest(name, names)) ??
      (names.length === 0
        ? 'this pipeline has no parameters'
        : `available parameters: ${names.join(', ')}`);
    add(name, `unknown parameter ${quote(name)}`, hint);
  }
  const values: Record<string, Json> = {};
  for (const [name, spec] of Object.entries(pipeline.params)) {
    const value = Object.hasOwn(given, name) ? given[name] : undefined;
    if (value !== undefined && value !== null) {
      const converted = convert(value, spec);
      if (converted.fault === undefined) values[name] = converted.value;
      else add(name, `parameter ${quote(name)} ${converted.fault}`, `given: ${shown(value)}`);
    } else if (spec.required) {
      // The parameter that the default reads is declared earlier, and has been reported.
      if (spec.whyRequired?.isIndirect === true && problems.length > 0) continue;
      const why = spec.whyRequired === undefined ? '' : `: ${spec.whyRequired.unknown}`;
      add(
        name,
        `parameter ${quote(name)} is missing${why}`,
        `set it with -p ${name}=${example(spec)}`,
      );
    } else {
      values[name] = spec.default;
    }
  }
  if (problems.length > 0) {
    const lines = problems.map(({ message, hint }) =>
      hint === '' ? message : `${message} (${hint})`,
    );
    const message =
      lines.length === 1
        ? (lines[0] ?? '')
        : `${lines.length} problems with the parameters of ${pipeline.name}\n${lines.map((line) => `  ${line}`).join('\n')}`;
    throw new SkeinError('PARAM_INVALID', message, { problems });
  }
  return values;
}

/** Returns the value that a run would have, or undefined if it is missing or invalid. */
export function paramValue(spec: ParamSpec, given: Json): Json | undefined {
  if (given === null) return spec.required ? undefined : spec.default;
  const converted = convert(given, spec);
  return converted.fault === undefined ? converted.value : undefined;
}

type Converted = { readonly value: Json; readonly fault?: undefined } | { readonly fault: string };

function convert(given: Json, spec: ParamSpec): Converted {
  if (isFileType(spec.type))
    return readGivenFiles(given, spec.type) === undefined
      ? { fault: `must be ${filesForm(spec.type)}` }
      : { value: given };
  if (Array.isArray(given) && given.length > 1)
    return { fault: `takes one value, not ${given.length}; pass a list as a JSON string` };
  const value = toType(given, spec);
  if (value === undefined) return { fault: `must be ${expected(spec)}` };
  const fault =
    paramFault(value, spec) ?? (typeof value === 'string' ? valueFault(value) : undefined);
  return fault === undefined ? { value } : { fault };
}

/** Matches decimal numbers and YAML's hex and octal forms, such as `0x1F` and `0o17`. */
const numeral = /^(?:[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i;

function toType(given: Json, spec: ParamSpec): ParamValue | undefined {
  const { type } = spec;
  if (type === 'string')
    return typeof given === 'string'
      ? given
      : typeof given === 'number' || typeof given === 'boolean'
        ? String(given)
        : undefined;
  if (type === 'boolean') {
    if (typeof given === 'boolean') return given;
    const found = /^(?:(true|True|TRUE)|false|False|FALSE)$/.exec(given as string);
    return found === null ? undefined : found[1] !== undefined;
  }
  const large = typeof given === 'string' ? largeInteger(given.trim(), spec) : undefined;
  if (large !== undefined) return large;
  const value = typeof given === 'string' && numeral.test(given.trim()) ? Number(given) : given;
  if (typeof value !== 'number' || !Number.isFinite(value)) return undefined;
  return type === 'number' || Number.isSafeInteger(value) ? value : undefined;
}

function expected({ type, min, max, enum: values }: ParamSpec): string {
  if (values.length > 0) return `one of ${values.map(String).join(', ')}`;
  if (type === 'boolean') return 'true or false';
  if (type === 'string') return 'a string';
  const noun = type === 'integer' ? 'a whole number' : 'a number';
  if (min !== null && max !== null) return `${noun} from ${min} to ${max}`;
  if (min !== null) return `${noun}, at least ${min}`;
  return max === null ? noun : `${noun}, at most ${max}`;
}

function example({ type, min, max, enum: values }: ParamSpec): string {
  const [first] = values;
  if (first !== undefined) return String(first);
  if (type === 'boolean') return 'true';
  if (isFileType(type)) return 'PATH';
  return type === 'string' ? 'TEXT' : String(min ?? max ?? 1);
}

function shown(value: Json): string {
  return quote(typeof value === 'string' ? value : JSON.stringify(value));
}
