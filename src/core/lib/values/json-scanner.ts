/**
 * Checks and sorts JSON text without building its value. It accepts only what `JSON.stringify`
 * writes for a value that has passed `jsonProblem`: no white space, no duplicate keys, and one
 * spelling for each number and string. Sizes and hashes thus follow from the text alone.
 */

const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const BACKSLASH = 0x5c;
const LOWER_E = 0x65;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_MAP = 0x7b;
const CLOSE_MAP = 0x7d;
const COLON = 0x3a;

/** A double keeps this many decimal digits, so a shorter number needs no conversion to check it. */
const EXACT_DIGITS = 15;
/** Sorting by insertion is faster for a map with at most this many keys. */
const INSERTION_SORT_MAX = 16;

const escape = /\\(?:["\\bfnrt]|u000[0-7bef]|u001[\da-f])/y;

/** Thrown for text that the scanner does not accept. */
export class IrregularJson extends Error {
  constructor(at: number) {
    super(`unexpected JSON text at position ${at}`);
  }
}

export class JsonScanner {
  readonly #text: string;
  /** The position of the next character. */
  at = 0;
  /** The number of UTF-8 bytes read so far, minus the number of characters. */
  extraBytes = 0;
  /** The number of maps read so far whose keys were not sorted. */
  unsortedMaps = 0;
  /** The number of keys read so far that JavaScript may move, because it puts indexes first. */
  movableKeys = 0;
  /** The keys of the maps that are being read, outermost first. Only `#keyCount` are in use. */
  readonly #keys: string[] = [];
  #keyCount = 0;
  #hasEscape = false;

  constructor(text: string) {
    this.#text = text;
  }

  /**
   * Reads one value.
   * @param depthMax The number of lists and maps that may be nested in each other.
   * @returns Its length if it is a list, and otherwise 0.
   */
  value(depthMax: number): number {
    const first = this.#text.charCodeAt(this.at);
    if (first === QUOTE) this.#string();
    else if (first <= NINE) this.#number();
    else if (first === OPEN_LIST) return this.#list(depthMax);
    else if (first === OPEN_MAP) this.#map(depthMax);
    else this.#word(first === 0x6e ? 'null' : first === 0x74 ? 'true' : 'false');
    return 0;
  }

  /** Reads a key and its colon. */
  key(): string {
    const start = this.at;
    if (this.#text.charCodeAt(start) !== QUOTE) throw new IrregularJson(start);
    this.#string();
    const end = this.at;
    this.#expect(COLON);
    return this.#hasEscape
      ? (JSON.parse(this.#text.slice(start, end)) as string)
      : this.#text.slice(start + 1, end - 1);
  }

  /** Reads the start of a list or map, and returns whether a member follows. */
  open(bracket: '[' | '{'): boolean {
    this.#expect(bracket === '[' ? OPEN_LIST : OPEN_MAP);
    return !this.#takes(bracket === '[' ? CLOSE_LIST : CLOSE_MAP);
  }

  /** Reads what follows a member of a list or map, and returns whether there is another one. */
  next(bracket: ']' | '}'): boolean {
    if (this.#takes(COMMA)) return true;
    this.#expect(bracket === ']' ? CLOSE_LIST : CLOSE_MAP);
    return false;
  }

  end(): void {
    if (this.at !== this.#text.length) throw new IrregularJson(this.at);
  }

  /** Reads one value that `value` has accepted before, and returns its text with sorted keys. */
  sorted(): string {
    const start = this.at;
    return this.#sortedContainer() ?? this.#text.slice(start, this.at);
  }

  /** Returns undefined if the value's text is sorted as it is. */
  #sortedContainer(): string | undefined {
    const first = this.#text.charCodeAt(this.at);
    if (first === OPEN_LIST) return this.#sortedList();
    if (first === OPEN_MAP) return this.#sortedMap();
    if (first <= NINE && first !== QUOTE) this.#skipNumber();
    else this.value(0);
    return undefined;
  }

  #sortedList(): string | undefined {
    let copied = this.at;
    let sorted: string | undefined;
    for (let more = this.open('['); more; more = this.next(']')) {
      const start = this.at;
      const element = this.#sortedContainer();
      if (element === undefined) continue;
      sorted = (sorted ?? '') + this.#text.slice(copied, start) + element;
      copied = this.at;
    }
    return sorted && sorted + this.#text.slice(copied, this.at);
  }

  #sortedMap(): string | undefined {
    const members: Member[] = [];
    let isSorted = true;
    for (let more = this.open('{'); more; more = this.next('}')) {
      const start = this.at;
      const key = this.key();
      const afterKey = this.at;
      const value = this.#sortedContainer();
      const text =
        value === undefined
          ? this.#text.slice(start, this.at)
          : this.#text.slice(start, afterKey) + value;
      isSorted &&= value === undefined && (members.length === 0 || members.at(-1)!.key < key);
      members.push({ key, text });
    }
    if (isSorted) return undefined;
    sortMembers(members);
    let text = `{${members[0]!.text}`;
    for (let at = 1; at < members.length; at++) text += `,${members[at]!.text}`;
    return `${text}}`;
  }

  #list(depthMax: number): number {
    if (depthMax <= 0) throw new IrregularJson(this.at);
    let length = 0;
    for (let more = this.open('['); more; more = this.next(']'), length++) this.value(depthMax - 1);
    return length;
  }

  #map(depthMax: number): void {
    if (depthMax <= 0) throw new IrregularJson(this.at);
    const keys = this.#keys;
    const first = this.#keyCount;
    let isSorted = true;
    for (let more = this.open('{'); more; more = this.next('}')) {
      const key = this.key();
      if (this.#keyCount > first) {
        const before = keys[this.#keyCount - 1]!;
        if (before >= key) isSorted = false;
        if (isDigit(key.charCodeAt(0)) && !areIndexesInOrder(before, key)) this.movableKeys++;
      }
      keys[this.#keyCount++] = key;
      this.value(depthMax - 1);
    }
    if (!isSorted) {
      if (hasDuplicate(keys, first, this.#keyCount)) throw new IrregularJson(this.at);
      this.unsortedMaps++;
    }
    this.#keyCount = first;
  }

  #string(): void {
    const text = this.#text;
    let at = this.at + 1;
    this.#hasEscape = false;
    for (let unit = text.charCodeAt(at); unit !== QUOTE; unit = text.charCodeAt(at)) {
      if (unit === BACKSLASH) {
        this.#hasEscape = true;
        at = afterEscape(text, at);
      } else if (unit >= 0x80) at = this.#afterWide(unit, at);
      else if (unit >= 0x20) at++;
      else throw new IrregularJson(at);
    }
    this.at = at + 1;
  }

  /** Counts the bytes of a character outside ASCII, and returns the position after it. */
  #afterWide(unit: number, at: number): number {
    this.extraBytes += unit < 0x800 ? 1 : 2;
    if (unit < 0xd800 || unit >= 0xe000) return at + 1;
    const low = this.#text.charCodeAt(at + 1);
    if (unit < 0xdc00 && low >= 0xdc00 && low < 0xe000) return at + 2;
    throw new IrregularJson(at);
  }

  #number(): void {
    const text = this.#text;
    const start = this.at;
    const first = text.charCodeAt(start) === MINUS ? start + 1 : start;
    const point = afterDigits(text, first);
    const end = text.charCodeAt(point) === DOT ? afterDigits(text, point + 1) : point;
    const isPlain =
      point > first &&
      end - first <= EXACT_DIGITS &&
      text.charCodeAt(end) !== LOWER_E &&
      (end === point || text.charCodeAt(end - 1) > ZERO) &&
      (text.charCodeAt(first) !== ZERO || end === start + 1 || isPlainFraction(text, first));
    this.at = end;
    if (isPlain) return;
    this.#skipNumber();
    const written = text.slice(start, this.at);
    if (String(Number(written)) !== written) throw new IrregularJson(start);
  }

  #skipNumber(): void {
    for (; ; this.at++) {
      const unit = this.#text.charCodeAt(this.at);
      if (!(isDigit(unit) || unit === DOT || unit === MINUS || unit === LOWER_E || unit === PLUS))
        return;
    }
  }

  #word(word: string): void {
    if (!this.#text.startsWith(word, this.at)) throw new IrregularJson(this.at);
    this.at += word.length;
  }

  #takes(unit: number): boolean {
    if (this.#text.charCodeAt(this.at) !== unit) return false;
    this.at++;
    return true;
  }

  #expect(unit: number): void {
    if (!this.#takes(unit)) throw new IrregularJson(this.at);
  }
}

interface Member {
  readonly key: string;
  /** The key and its value as JSON text. */
  readonly text: string;
}

function sortMembers(members: Member[]): void {
  if (members.length > INSERTION_SORT_MAX) {
    members.sort((a, b) => (a.key < b.key ? -1 : 1));
    return;
  }
  for (let from = 1; from < members.length; from++) {
    const member = members[from]!;
    let to = from;
    for (; to > 0 && members[to - 1]!.key > member.key; to--) members[to] = members[to - 1]!;
    members[to] = member;
  }
}

function hasDuplicate(keys: readonly string[], from: number, to: number): boolean {
  if (to - from > INSERTION_SORT_MAX) return new Set(keys.slice(from, to)).size < to - from;
  for (let one = from; one < to; one++)
    for (let other = one + 1; other < to; other++) if (keys[one] === keys[other]) return true;
  return false;
}

function areIndexesInOrder(before: string, key: string): boolean {
  return /^(?:0|[1-9]\d{0,8})$/.test(before) && Number(before) < Number(key);
}

function isDigit(unit: number): boolean {
  return unit >= ZERO && unit <= NINE;
}

function afterDigits(text: string, from: number): number {
  let at = from;
  while (isDigit(text.charCodeAt(at))) at++;
  return at;
}

/** Whether a number that starts with 0 is a fraction large enough to be written without exponent. */
function isPlainFraction(text: string, first: number): boolean {
  return text.charCodeAt(first + 1) === DOT && !text.startsWith('000000', first + 2);
}

function afterEscape(text: string, at: number): number {
  // Text that holds JSON is full of quotes, so they skip the regular expression.
  if (text.charCodeAt(at + 1) === QUOTE) return at + 2;
  escape.lastIndex = at;
  if (!escape.test(text)) throw new IrregularJson(at);
  return escape.lastIndex;
}
