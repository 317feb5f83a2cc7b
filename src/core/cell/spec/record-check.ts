/**
 * Validates the lengths, ranges and counts of declared records (`src/records`) for the reducer.
 * Rules that involve several fields are checked where the record is used. Each shape is compiled
 * once into a closure.
 */
import type { ErrorCode } from '../../../errors.ts';
import { jsonProblem } from '../../lib/json-text.ts';
import type {
  AnyShape,
  FieldsShape,
  Infer,
  NumberShape,
  StructShape,
  TextMapShape,
  TextShape,
} from '../../../records/shape.ts';
import { NAME_LENGTH_MAX, SPEC_TEXT_LENGTH_MAX } from './limits.ts';

/** An error that prevents a spec from becoming a run. */
export class Problem extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Validates each text of a spec, and limits their total length. */
export class TextCheck {
  /** The total number of characters checked so far. */
  length = 0;

  /** @throws Problem */
  text(value: string, lengthMax: number, what: string, of = ''): void {
    if (value.length > lengthMax)
      throw new Problem(
        'REQUEST_TOO_LARGE',
        `${what}${of} has ${value.length} characters; the limit is ${lengthMax}`,
      );
    if (!value.isWellFormed())
      throw new Problem(
        'PIPELINE_INVALID',
        `${what}${of} is not valid Unicode: it contains an unpaired surrogate`,
      );
    this.count(value.length);
  }

  /** @throws Problem */
  count(characters: number): void {
    this.length += characters;
    if (this.length > SPEC_TEXT_LENGTH_MAX)
      throw new Problem(
        'REQUEST_TOO_LARGE',
        `the run has more than ${SPEC_TEXT_LENGTH_MAX} characters of text`,
      );
  }
}

/**
 * Validates one record.
 * @param of A suffix for messages, such as ` of module NAME`.
 * @throws Problem
 */
export type RecordCheck<T> = (value: T, texts: TextCheck, of: string) => void;

/**
 * Compiles the check for a shape.
 * @param path The record's name in messages, or '' if its field names are enough.
 */
export function checkOf<S extends FieldsShape>(shape: S, path = ''): RecordCheck<Infer<S>> {
  return compile(shape, path) as RecordCheck<Infer<S>>;
}

/** Compiles a function that returns whether a record is valid for a shape, instead of throwing. */
export function fitOf<S extends FieldsShape>(shape: S): (value: Infer<S>) => boolean {
  const check = checkOf(shape);
  return (value) => {
    try {
      check(value, new TextCheck(), '');
      return true;
    } catch (error) {
      if (error instanceof Problem) return false;
      throw error;
    }
  };
}

/**
 * Maps a field name to the key that users write in a pipeline file, where the two differ. '' marks
 * a wrapper field that users never write.
 */
const written: Readonly<Record<string, string>> = {
  action: '',
  files: '',
  hedgeFactor: 'hedge.factor',
  parallelMax: 'max-parallel',
  policy: '',
  source: '',
};

/** Appends a field to a path, spelled as users write it: `retry.backoff`, not `retry.backoffMs`. */
function inside(path: string, name: string): string {
  const word = written[name] ?? name.replace(/Ms$/, '');
  return path === '' || word === '' ? path + word : `${path}.${word}`;
}

function compile(shape: AnyShape, path: string): RecordCheck<any> {
  switch (shape.kind) {
    case 'text':
      return textCheck(shape, path);
    case 'number':
      return numberCheck(shape, path);
    case 'flag':
    case 'mark':
      return () => {};
    case 'choice':
      return (value, _texts, of) => {
        if (!shape.words.includes(value))
          throw new Problem(
            'PIPELINE_INVALID',
            `${path}${of} must be one of ${shape.words.join(', ')}`,
          );
      };
    case 'jsonList':
      return (value: readonly unknown[], texts, of) => {
        countCheck(value.length, shape.countMax, path, of);
        const problem = jsonProblem(value);
        if (problem !== undefined)
          throw new Problem('PIPELINE_INVALID', `${path}${of}: ${problem}`);
        // Only the length counts, and the order of keys does not change that.
        texts.text(JSON.stringify(value), SPEC_TEXT_LENGTH_MAX, path, of);
      };
    case 'textMap':
      return textMapCheck(shape, path);
    case 'byHand':
      throw new TypeError(`${path} has only a wire encoding`);
    case 'values':
    case 'list': {
      const item = compile(shape.item, path);
      return (value: readonly unknown[], texts, of) => {
        countCheck(value.length, shape.countMax, path, of);
        for (const one of value) item(one, texts, of);
      };
    }
    case 'optional':
    case 'added': {
      const inner = compile(shape.shape, path);
      return (value, texts, of) => {
        if (value !== undefined && value !== null) inner(value, texts, of);
      };
    }
    case 'struct':
      return structCheck(shape, path);
    case 'union': {
      const variants = new Map(
        Object.entries(shape.variants).map(([type, variant]) => [type, compile(variant, path)]),
      );
      return (value, texts, of) => {
        const check = variants.get(value.type);
        if (check === undefined)
          throw new Problem('PIPELINE_INVALID', `${path}${of} has an unknown type`);
        check(value, texts, of);
      };
    }
    case 'either': {
      const [first, second] = [compile(shape.shapes[0], path), compile(shape.shapes[1], path)];
      return (value, texts, of) =>
        shape.key in value ? first(value, texts, of) : second(value, texts, of);
    }
  }
}

function structCheck(shape: StructShape, path: string): RecordCheck<Record<string, unknown>> {
  const declared = Object.entries(shape.fields);
  const names = declared.map(([name]) => name);
  const checks = declared.map(([name, field]) => compile(field, inside(path, name)));
  const positions = new Map(names.map((name, position) => [name, position]));
  const lastOriginal = declared.findLastIndex(([, { kind }]) => kind !== 'added');
  return (value, texts, of) => {
    // Most added fields are absent, and looking up an absent property is slow.
    let last = lastOriginal;
    if (last < names.length - 1)
      for (const name in value) last = Math.max(last, positions.get(name) ?? -1);
    for (let i = 0; i <= last; i += 1) checks[i]!(value[names[i]!], texts, of);
  };
}

function countCheck(count: number, countMax: number, path: string, of: string): void {
  if (count > countMax)
    throw new Problem(
      'LIMIT_EXCEEDED',
      `${path}${of} has ${count} entries; the limit is ${countMax}`,
    );
}

function textCheck({ min, max, pattern }: TextShape, path: string): RecordCheck<string> {
  return (value, texts, of) => {
    if (value.length < min) throw new Problem('PIPELINE_INVALID', `${path}${of} is empty`);
    texts.text(value, max, path, of);
    if (pattern !== undefined && !pattern.test(value))
      throw new Problem(
        'PIPELINE_INVALID',
        `${path}${of} is ${JSON.stringify(value)}, which does not match ${pattern.source}`,
      );
  };
}

function numberCheck(shape: NumberShape, path: string): RecordCheck<number> {
  const { min, max, whole, or } = shape;
  return (value, _texts, of) => {
    if (value === or) return;
    // The negated comparison also rejects NaN.
    if (!(value >= min && value <= max))
      throw new Problem(
        'PIPELINE_INVALID',
        `${path}${of} is ${value}, but must be ${or === undefined ? '' : `${or} or `}between ${min} and ${max}`,
      );
    if (whole && !Number.isInteger(value))
      throw new Problem('PIPELINE_INVALID', `${path}${of} is not a whole number`);
  };
}

function textMapCheck(
  { value, countMax, nameMin }: TextMapShape,
  path: string,
): RecordCheck<Readonly<Record<string, string>>> {
  const check = textCheck(value, path);
  const name = textCheck({ kind: 'text', min: nameMin, max: NAME_LENGTH_MAX }, `a name in ${path}`);
  return (record, texts, of) => {
    const keys = Object.keys(record);
    countCheck(keys.length, countMax, path, of);
    for (const key of keys) {
      name(key, texts, of);
      check(record[key]!, texts, ` ${key}${of}`);
    }
  };
}
