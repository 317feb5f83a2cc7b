/**
 * Assembles a WebAssembly module that applies the Salsa20 key stream to four blocks at a time. Each
 * of the 16 state words is a vector with one lane per block. See https://cr.yp.to/snuffle/spec.pdf.
 *
 * The module exports `memory` and `xor(block, end)`. The memory begins with the cipher's state, whose
 * counter words are ignored. `xor` changes the groups of four blocks from DATA_AT until it has
 * passed `end`. `block` is the number of the first block, and must be a multiple of four.
 */

const STATE_WORDS = 16;
export const BLOCK_BYTES = 64;
export const GROUP_BYTES = 4 * BLOCK_BYTES;
export const DATA_AT = 4 * STATE_WORDS;
export const MEMORY_BYTES = 64 * 1024;

/** The bytes of some instructions. An expression leaves its value on the stack. */
type Code = readonly number[];

const DOUBLE_ROUNDS = 10;
/** The state words of each quarter round: first the columns, then the rows. */
const QUARTER_ROUNDS = [
  [0, 4, 8, 12],
  [5, 9, 13, 1],
  [10, 14, 2, 6],
  [15, 3, 7, 11],
  [0, 1, 2, 3],
  [5, 6, 7, 4],
  [10, 11, 8, 9],
  [15, 12, 13, 14],
] as const;
const COUNTER_LOW_WORD = 8;
const COUNTER_HIGH_WORD = 9;

// ── WebAssembly's binary format ──

const TYPE = { i32: 0x7f, i64: 0x7e, f64: 0x7c, v128: 0x7b, function: 0x60, none: 0x40 };
const SECTION = { type: 1, function: 3, memory: 5, export: 7, code: 10 };
const EXPORT = { function: 0, memory: 2 };
const OP = {
  loop: 0x03,
  end: 0x0b,
  brIf: 0x0d,
  localGet: 0x20,
  localSet: 0x21,
  i32Const: 0x41,
  i64Const: 0x42,
  i32LtU: 0x49,
  i32Add: 0x6a,
  i32Sub: 0x6b,
  i64Add: 0x7c,
  i64ShrU: 0x88,
  i32WrapI64: 0xa7,
  i64TruncF64U: 0xb1,
  vectorPrefix: 0xfd,
};
const VECTOR_OP = {
  load: 0x00,
  load32Splat: 0x09,
  store: 0x0b,
  const: 0x0c,
  shuffle: 0x0d,
  i32Splat: 0x11,
  or: 0x50,
  xor: 0x51,
  i32Shl: 0xab,
  i32ShrU: 0xad,
  i32Add: 0xae,
};

/** Encodes a non-negative number as LEB128, in a form that is valid both signed and unsigned. */
const leb = (value: number): Code =>
  value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...leb(value >>> 7)];
const sized = (bytes: Code): Code => [...leb(bytes.length), ...bytes];
const list = (...items: Code[]): Code => [...leb(items.length), ...items.flat()];
const section = (id: number, ...items: Code[]): Code => [id, ...sized(list(...items))];
const name = (text: string): Code => sized([...Buffer.from(text)]);

const get = (local: number): Code => [OP.localGet, local];
const set = (local: number, value: Code): Code => [...value, OP.localSet, local];
const i32 = (value: number): Code => [OP.i32Const, ...leb(value)];
const i64 = (value: number): Code => [OP.i64Const, ...leb(value)];
const scalar = (op: number, ...operands: Code[]): Code => [...operands.flat(), op];
const vector = (op: number, ...operands: Code[]): Code => [
  ...operands.flat(),
  OP.vectorPrefix,
  ...(op < 0x80 ? [op] : leb(op)),
];
/** A load or store at a constant offset from its first operand, with no hint of alignment. */
const access = (op: number, offset: number, ...operands: Code[]): Code => [
  ...vector(op, ...operands),
  0,
  ...leb(offset),
];
const doWhile = (body: Code[], condition: Code): Code => [
  OP.loop,
  TYPE.none,
  ...body.flat(),
  ...condition,
  OP.brIf,
  0,
  OP.end,
];
/** Picks four words from two locals. Lanes 4 to 7 are those of the second. */
const pick = (a: number, b: number, lanes: Code): Code => [
  ...vector(VECTOR_OP.shuffle, get(a), get(b)),
  ...lanes.flatMap((lane) => [0, 1, 2, 3].map((byte) => 4 * lane + byte)),
];

// ── The function `xor` ──

/** The indexes of the locals, starting with the two parameters. */
const FIRST_BLOCK = 0;
const END = 1;
const AT = 2;
const ROUNDS_LEFT = 3;
const BLOCK = 4;
const TEMPORARY = 5;
const TEMPORARIES = 4;
const WORD = TEMPORARY + TEMPORARIES;

/** Returns a word of the initial states of the current four blocks. */
function initial(word: number): Code {
  const splat = (value: Code): Code => vector(VECTOR_OP.i32Splat, scalar(OP.i32WrapI64, value));
  if (word === COUNTER_HIGH_WORD) return splat(scalar(OP.i64ShrU, get(BLOCK), i64(32)));
  if (word !== COUNTER_LOW_WORD) return access(VECTOR_OP.load32Splat, 4 * word, i32(0));
  const lanes = [...vector(VECTOR_OP.const), ...[0, 1, 2, 3].flatMap((lane) => [lane, 0, 0, 0])];
  return vector(VECTOR_OP.i32Add, splat(get(BLOCK)), lanes);
}

/** Computes `target ^= (a + b) <<< bits`. */
function mix(target: number, a: number, b: number, bits: number): Code {
  const rotated = vector(
    VECTOR_OP.or,
    vector(VECTOR_OP.i32Shl, get(TEMPORARY), i32(bits)),
    vector(VECTOR_OP.i32ShrU, get(TEMPORARY), i32(32 - bits)),
  );
  return [
    ...set(TEMPORARY, vector(VECTOR_OP.i32Add, get(WORD + a), get(WORD + b))),
    ...set(WORD + target, vector(VECTOR_OP.xor, get(WORD + target), rotated)),
  ];
}

/** Transposes four words from `first` on, and applies them to the data of each block. */
function apply(first: number): Code[] {
  const word = WORD + first;
  const ofBlock = (block: number): Code => {
    const offset = block * BLOCK_BYTES + 4 * first;
    const pair = TEMPORARY + (block < 2 ? 0 : 2);
    const stream = pick(pair, pair + 1, block % 2 === 0 ? [0, 1, 4, 5] : [2, 3, 6, 7]);
    const data = access(VECTOR_OP.load, offset, get(AT));
    return access(VECTOR_OP.store, offset, get(AT), vector(VECTOR_OP.xor, data, stream));
  };
  return [
    set(TEMPORARY, pick(word, word + 1, [0, 4, 1, 5])),
    set(TEMPORARY + 1, pick(word + 2, word + 3, [0, 4, 1, 5])),
    set(TEMPORARY + 2, pick(word, word + 1, [2, 6, 3, 7])),
    set(TEMPORARY + 3, pick(word + 2, word + 3, [2, 6, 3, 7])),
    ...[0, 1, 2, 3].map(ofBlock),
  ];
}

function xorFunction(): Code {
  const words = Array.from({ length: STATE_WORDS }, (_, word) => word);
  const doubleRound = QUARTER_ROUNDS.flatMap(([a, b, c, d]) => [
    mix(b, a, d, 7),
    mix(c, b, a, 9),
    mix(d, c, b, 13),
    mix(a, d, c, 18),
  ]);
  const group = [
    ...words.map((word) => set(WORD + word, initial(word))),
    set(ROUNDS_LEFT, i32(DOUBLE_ROUNDS)),
    doWhile(
      [...doubleRound, set(ROUNDS_LEFT, scalar(OP.i32Sub, get(ROUNDS_LEFT), i32(1)))],
      get(ROUNDS_LEFT),
    ),
    ...words.map((word) =>
      set(WORD + word, vector(VECTOR_OP.i32Add, get(WORD + word), initial(word))),
    ),
    ...[0, 4, 8, 12].flatMap(apply),
    set(BLOCK, scalar(OP.i64Add, get(BLOCK), i64(GROUP_BYTES / BLOCK_BYTES))),
    set(AT, scalar(OP.i32Add, get(AT), i32(GROUP_BYTES))),
  ];
  return [
    ...list([2, TYPE.i32], [1, TYPE.i64], [TEMPORARIES + STATE_WORDS, TYPE.v128]),
    ...set(BLOCK, scalar(OP.i64TruncF64U, get(FIRST_BLOCK))),
    ...set(AT, i32(DATA_AT)),
    ...doWhile(group, scalar(OP.i32LtU, get(AT), get(END))),
    OP.end,
  ];
}

export function salsa20Module(): Uint8Array<ArrayBuffer> {
  return Uint8Array.from([
    ...Buffer.from('\0asm\x01\0\0\0'),
    ...section(SECTION.type, [TYPE.function, ...list([TYPE.f64], [TYPE.i32]), ...list()]),
    ...section(SECTION.function, [0]),
    // The memory has one page, and no maximum.
    ...section(SECTION.memory, [0, 1]),
    ...section(
      SECTION.export,
      [...name('xor'), EXPORT.function, 0],
      [...name('memory'), EXPORT.memory, 0],
    ),
    ...section(SECTION.code, sized(xorFunction())),
  ]);
}
