/**
 * Reads typed values from a parsed JSON document and collects validation problems with their paths.
 */
import { PROBLEMS_MAX } from '../pipeline/limits.ts';
import { NOWHERE, Problems, quote, type ProblemDetail } from '../pipeline/text/problems.ts';
import { isRecord } from '../records/json.ts';
import { pathText, placesIn, syntaxErrorAt, type JsonPath } from './json-place.ts';

export type JsonMap = Readonly<Record<string, unknown>>;

export interface NumberBounds {
  readonly max: number;
  /** Describes the number in messages, for example "a number of seconds". */
  readonly unit: string;
}

export class JsonFields {
  readonly #file: string;
  readonly #text: string;
  readonly #faults: {
    readonly path: JsonPath;
    readonly message: string;
    readonly detail: ProblemDetail;
  }[] = [];
  #count = 0;

  constructor(file: string, text: string) {
    this.#file = file;
    this.#text = text;
  }

  /**
   * Parses the document.
   * @throws SkeinError PIPELINE_INVALID with the location of the syntax error.
   */
  parse(): unknown {
    try {
      return JSON.parse(this.#text);
    } catch (error) {
      const at = syntaxErrorAt(this.#text, error as Error);
      // An empty text has no first line to point at, so substitute a space.
      const problems = new Problems(this.#file, this.#text === '' ? ' ' : this.#text);
      if (at === undefined) problems.add(NOWHERE, `not valid JSON: ${(error as Error).message}`);
      else
        problems.add({ start: at, end: at + 1 }, 'not valid JSON', {
          found: at >= this.#text.length ? 'the end of the text' : quote(this.#text[at]!),
        });
      problems.throwIfAny();
      throw error;
    }
  }

  add(path: JsonPath, message: string, detail: ProblemDetail = {}): void {
    this.#count++;
    if (this.#faults.length < PROBLEMS_MAX) this.#faults.push({ path, message, detail });
  }

  get count(): number {
    return this.#count;
  }

  throwIfAny(): void {
    if (this.#count === 0) return;
    const problems = new Problems(this.#file, this.#text);
    const placeOf = placesIn(this.#text);
    for (const { path, message, detail } of this.#faults)
      problems.add(placeOf(path), message, detail);
    for (let rest = this.#faults.length; rest < this.#count; rest++)
      problems.add({ start: 0, end: 1 }, '');
    problems.throwIfAny();
  }

  map(value: unknown, path: JsonPath): JsonMap | undefined {
    if (isRecord(value)) return value;
    return this.#wrong(value, path, 'must be a map');
  }

  list(value: unknown, path: JsonPath): readonly unknown[] | undefined {
    return Array.isArray(value) ? (value as unknown[]) : this.#wrong(value, path, 'must be a list');
  }

  /** Reads an optional string. Returns undefined if the key is absent or null. */
  text(map: JsonMap, key: string, path: JsonPath): string | undefined {
    const value = map[key];
    if (value === undefined || value === null || typeof value === 'string')
      return value ?? undefined;
    return this.#wrong(value, [...path, key], 'must be a string');
  }

  texts(map: JsonMap, key: string, path: JsonPath): readonly string[] {
    const value = map[key];
    if (value === undefined || value === null) return [];
    const items = this.list(value, [...path, key]) ?? [];
    return items.filter(
      (item, i): item is string =>
        typeof item === 'string' ||
        this.#wrong(item, [...path, key, i], 'must be a string') !== undefined,
    );
  }

  /**
   * Reads an optional number between 0 and `max`. Returns undefined if the key is absent or null.
   */
  amount(
    map: JsonMap,
    key: string,
    path: JsonPath,
    { max, unit }: NumberBounds,
  ): number | undefined {
    const value = map[key];
    if (value === undefined || value === null) return undefined;
    if (typeof value === 'number' && value >= 0 && value <= max) return value;
    return this.#wrong(value, [...path, key], `must be ${unit}`, {
      allowed: `a number from 0 to ${max}`,
    });
  }

  #wrong(value: unknown, path: JsonPath, says: string, detail: ProblemDetail = {}): undefined {
    this.add(path, `${path.length === 0 ? 'the document' : quote(pathText(path))} ${says}`, {
      found: describe(value),
      ...detail,
    });
    return undefined;
  }
}

function describe(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  if (Array.isArray(value)) return `a list of ${value.length}`;
  return typeof value === 'object'
    ? 'a map'
    : `the ${typeof value} ${quote(JSON.stringify(value))}`;
}
