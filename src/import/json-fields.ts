/** Reads typed values from a JSON document, and reports problems at their place in its text. */
import { PROBLEMS_MAX } from '../pipeline/limits.ts';
import { NOWHERE, Problems, quote, type ProblemDetail } from '../pipeline/text/problems.ts';
import { isRecord } from '../records/json.ts';
import { pathText, placesIn, syntaxErrorAt, type JsonPath } from './json-place.ts';

type Report = (path: JsonPath, message: string, detail: ProblemDetail) => void;

/** @throws SkeinError PIPELINE_INVALID with the location of the syntax error. */
export function parseJson(file: string, text: string): { root: JsonField; problems: Problems } {
  // An empty text has no first line to point at, so substitute a space.
  const problems = new Problems(file, text || ' ');
  let placeOf: ReturnType<typeof placesIn> | undefined;
  const report: Report = (path, message, detail) =>
    problems.add(
      problems.count < PROBLEMS_MAX ? (placeOf ??= placesIn(text))(path) : NOWHERE,
      message,
      detail,
    );
  try {
    return { root: new JsonField(JSON.parse(text), [], report), problems };
  } catch (error) {
    const at = syntaxErrorAt(text, error as Error);
    if (at === undefined) problems.add(NOWHERE, `not valid JSON: ${(error as Error).message}`);
    else
      problems.add({ start: at, end: at + 1 }, 'not valid JSON', {
        found: at >= text.length ? 'the end of the text' : quote(text[at]!),
      });
    problems.throwIfAny();
    throw error;
  }
}

/** A value and its place in the document. */
export class JsonField {
  /** Undefined if the value is absent or null. */
  readonly value: unknown;
  readonly #path: JsonPath;
  readonly #report: Report;

  constructor(value: unknown, path: JsonPath, report: Report) {
    this.value = value ?? undefined;
    this.#path = path;
    this.#report = report;
  }

  get label(): string {
    return this.#path.length === 0 ? 'the document' : quote(pathText(this.#path));
  }

  at(key: string | number): JsonField {
    const value = (this.value as Record<string, unknown> | undefined)?.[key];
    return new JsonField(value, [...this.#path, key], this.#report);
  }

  optional(key: string): JsonField | undefined {
    const field = this.at(key);
    return field.value === undefined ? undefined : field;
  }

  report(message: string, detail: ProblemDetail): undefined {
    this.#report(this.#path, message, detail);
    return undefined;
  }

  map(): this | undefined {
    return isRecord(this.value) ? this : this.#wrong('a map');
  }

  list(): readonly unknown[] | undefined {
    return Array.isArray(this.value) ? this.value : this.#wrong('a list');
  }

  text(): string | undefined {
    return typeof this.value === 'string' ? this.value : this.#wrong('a string');
  }

  amount(unit: string, max: number): number | undefined {
    if (typeof this.value === 'number' && this.value >= 0 && this.value <= max) return this.value;
    return this.#wrong(`a number of ${unit}`, `a number from 0 to ${max}`);
  }

  #wrong(kind: string, allowed = ''): undefined {
    return this.report(`${this.label} must be ${kind}`, { found: describe(this.value), allowed });
  }
}

function describe(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (Array.isArray(value)) return `a list of ${value.length}`;
  return isRecord(value) ? 'a map' : `the ${typeof value} ${quote(JSON.stringify(value))}`;
}
