/**
 * A large output value, held as its JSON text. Nodes measure, hash, store and forward the text, and
 * parse it only for code that reads the value. See src/core/lib/values/DESIGN.md.
 */
import type { Json } from '../../../records/json.ts';
import type { Slice } from '../slice.ts';
import { IrregularJson, JsonScanner } from './json-scanner.ts';

/** A value whose JSON text has at least this many characters is held as text. */
export const OPAQUE_LENGTH_MIN = 256;
/** The deepest nesting of a value that is held as text. Messages allow other values no more. */
export const OPAQUE_DEPTH_MAX = 32;
/** The number of characters that are scanned, parsed or written per `Slice` step. */
export const VALUE_LENGTH_PER_STEP = 4;
/** Only a gathered list can be longer. Its elements are parsed one by one, as they are read. */
const WHOLE_LENGTH_MAX = 1024 * 1024;

export type OutputValue = Json | OpaqueJson;

interface Facts {
  readonly bytes: number;
  readonly listLength: number;
  readonly isSorted: boolean;
  readonly elements?: readonly OutputValue[];
}

const sources = new WeakMap<object, OpaqueJson>();

export class OpaqueJson {
  /** What `JSON.stringify` writes for the value. */
  readonly text: string;
  /** It is undefined until the text has been checked. */
  #facts: Facts | undefined;
  #sorted: string | undefined;
  /** The parsed value is kept only until memory is needed, because it is several times larger. */
  #parsed: WeakRef<object> | undefined;

  private constructor(text: string, facts?: Facts) {
    this.text = text;
    this.#facts = facts;
  }

  /**
   * Reads the next value of `text`. A short one is parsed.
   * @throws IrregularJson
   */
  static read(scanner: JsonScanner, text: string): OutputValue {
    const { at, extraBytes, unsortedMaps, movableKeys } = scanner;
    const listLength = scanner.value(OPAQUE_DEPTH_MAX);
    const own = text.slice(at, scanner.at);
    if (own.length < OPAQUE_LENGTH_MIN) return JSON.parse(own) as Json;
    const bytes = own.length + scanner.extraBytes - extraBytes;
    // Text from Python or from a snapshot gets the key order that the parsed value would have.
    if (scanner.movableKeys > movableKeys)
      return new OpaqueJson(JSON.stringify(JSON.parse(own)), {
        bytes,
        listLength,
        isSorted: false,
      });
    const isSorted = scanner.unsortedMaps === unsortedMaps;
    return new OpaqueJson(own, { bytes, listLength, isSorted });
  }

  /** Wraps text from another node. Nothing else may be done with it until `check` has finished. */
  static unchecked(text: string): OpaqueJson {
    return new OpaqueJson(text);
  }

  /** Wraps a list whose text and size the caller has derived from valid elements. */
  static list(elements: readonly OutputValue[], text: string, bytes: number): OpaqueJson {
    return new OpaqueJson(text, { bytes, listLength: elements.length, isSorted: false, elements });
  }

  /**
   * Checks text from another node.
   * @param isGathered Whether it may be a list of values, which is one level deeper than they are.
   * @throws IrregularJson
   */
  *check(isGathered: boolean, slice: Slice): Generator<undefined, void> {
    const { text } = this;
    const scanner = new JsonScanner(text);
    let elements: OutputValue[] | undefined;
    let listLength: number;
    if (isGathered && text.length > WHOLE_LENGTH_MAX && text.startsWith('[')) {
      elements = [];
      for (let more = scanner.open('['); more; more = scanner.next(']')) {
        const { at } = scanner;
        elements.push(OpaqueJson.read(scanner, text));
        if (slice.spent((scanner.at - at) / VALUE_LENGTH_PER_STEP)) yield undefined;
      }
      listLength = elements.length;
    } else {
      if (slice.spent(text.length / VALUE_LENGTH_PER_STEP)) yield undefined;
      listLength = scanner.value(OPAQUE_DEPTH_MAX + (isGathered ? 1 : 0));
    }
    scanner.end();
    if (text.length < OPAQUE_LENGTH_MIN) throw new IrregularJson(0);
    const bytes = text.length + scanner.extraBytes;
    const isSorted = scanner.unsortedMaps === 0;
    this.#facts = { bytes, listLength, isSorted, ...(elements && { elements }) };
  }

  /** The size of the text in UTF-8. */
  get bytes(): number {
    return this.#facts!.bytes;
  }

  /** The number of elements, or 0 if the value is not a list. */
  get listLength(): number {
    return this.#facts!.listLength;
  }

  /** The elements of a gathered list, if they are held apart. */
  get elements(): readonly OutputValue[] | undefined {
    return this.#facts!.elements;
  }

  /** The text with sorted keys, which is what `jsonText` returns for the parsed value. */
  get sorted(): string {
    if (this.#facts!.isSorted) return this.text;
    if (this.#sorted === undefined) {
      const { elements } = this;
      this.#sorted = elements?.some(isOpaque)
        ? `[${elements.map(sortedText).join()}]`
        : new JsonScanner(this.text).sorted();
      // Reading a character makes V8 join the pieces of the string, and release them.
      this.#sorted.charCodeAt(0);
    }
    return this.#sorted;
  }

  /** Returns the value. Other callers may get the same object, so it must not be changed. */
  parse(): Json {
    const known = this.#parsed?.deref();
    if (known !== undefined) return known as Json;
    const value = JSON.parse(this.text) as Json;
    if (typeof value !== 'object' || value === null) return value;
    this.#parsed = new WeakRef(value);
    sources.set(value, this);
    return value;
  }

  /** Lets `JSON.stringify` write the value. `stringify` does that without parsing it. */
  toJSON(): Json {
    return this.parse();
  }
}

export function isOpaque(value: unknown): value is OpaqueJson {
  return value instanceof OpaqueJson;
}

/** Returns the opaque value that this list or map is, or was parsed from. */
export function opaqueFormOf(value: object): OpaqueJson | undefined {
  return isOpaque(value) ? value : sources.get(value);
}

function sortedText(value: OutputValue): string {
  return isOpaque(value) ? value.sorted : new JsonScanner(JSON.stringify(value)).sorted();
}
