/**
 * The cipher of the private network, computed with vector instructions. Every byte between nodes
 * passes through it twice, and the `xsalsa20` package computes one block at a time. The key stream
 * is the same, so a connection can switch at any position without telling its peer.
 */
import xsalsa20 from 'xsalsa20';
import { tryOr } from '../../../errors.ts';
import {
  BLOCK_BYTES,
  DATA_AT,
  GROUP_BYTES,
  MEMORY_BYTES,
  salsa20Module,
} from './salsa20-module.ts';

export interface StreamCipher {
  /** @param target Receives the result, and may be `bytes` itself. */
  update(bytes: Uint8Array, target?: Uint8Array): Uint8Array;
  final(): void;
}

/** The private fields of a cipher of the `xsalsa20` package. The first three are addresses. */
interface PackageState {
  /** The number of the current block, as 64 bits. */
  readonly _pointer: number;
  readonly _nonce: number;
  readonly _key: number;
  /** The position within the current block. */
  readonly _overflow: number;
  readonly _memory: Uint8Array;
}

interface Engine {
  readonly memory: Uint8Array;
  readonly xor: (block: number, end: number) => void;
}

/** The part of `WebAssembly` that is used here. Node.js's types do not declare it. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => {
    exports: Pick<Engine, 'xor'> & { memory: { buffer: ArrayBuffer } };
  };
};

const KEY_BYTES = 32;
const NONCE_BYTES = 24;
/** The number of bytes of the nonce from which the subkey is derived. */
const SUBKEY_NONCE_BYTES = 16;
/** The most that one call into the module covers. It is a whole number of groups. */
const STEP_BYTES = MEMORY_BYTES - GROUP_BYTES;

/** All connections share the engine. It is null if the processor lacks the instructions. */
let shared: Engine | null | undefined;

/**
 * Returns a cipher that continues the key stream of one from the `xsalsa20` package, and frees that
 * one. If its private fields are not as expected, or the processor is too old, it is returned itself.
 */
export function vectorized(cipher: StreamCipher): StreamCipher {
  if (shared === undefined) shared = tryOr(startEngine, null);
  const state = (cipher as { _xor?: Partial<PackageState> | null })._xor;
  if (shared === null || !isPackageState(state)) return cipher;
  const memory = Buffer.from(state._memory.buffer);
  const next = new VectorCipher(
    shared,
    memory.subarray(state._nonce, state._nonce + NONCE_BYTES),
    memory.subarray(state._key, state._key + KEY_BYTES),
    Number(memory.readBigUInt64LE(state._pointer)) * BLOCK_BYTES + state._overflow,
  );
  cipher.final();
  return next;
}

function startEngine(): Engine {
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(salsa20Module()));
  return { memory: new Uint8Array(exports.memory.buffer), xor: exports.xor };
}

function isPackageState(state: Partial<PackageState> | null | undefined): state is PackageState {
  const numbers = [state?._pointer, state?._nonce, state?._key, state?._overflow];
  return numbers.every(Number.isInteger) && (state?._memory?.byteLength ?? 0) > 0;
}

class VectorCipher implements StreamCipher {
  readonly #engine: Engine;
  readonly #state = new Uint8Array(BLOCK_BYTES);
  /** The number of the first block of the current group. */
  #block: number;
  /** The position within the current group. */
  #offset: number;

  /** @param position The number of bytes of the key stream that have been used. */
  constructor(engine: Engine, nonce: Uint8Array, key: Uint8Array, position: number) {
    this.#engine = engine;
    this.#offset = position % GROUP_BYTES;
    this.#block = (position - this.#offset) / BLOCK_BYTES;
    const subkey = new Uint8Array(KEY_BYTES);
    xsalsa20.core_hsalsa20(subkey, nonce, key, xsalsa20.SIGMA);
    // The constants are on the diagonal of the 4 by 4 words, around the key, nonce and counter.
    for (let word = 0; word < 4; word++)
      this.#state.set(xsalsa20.SIGMA.subarray(4 * word, 4 * word + 4), 4 * 5 * word);
    this.#state.set(subkey.subarray(0, KEY_BYTES / 2), 4 * 1);
    this.#state.set(nonce.subarray(SUBKEY_NONCE_BYTES), 4 * 6);
    this.#state.set(subkey.subarray(KEY_BYTES / 2), 4 * 11);
    subkey.fill(0);
  }

  update(bytes: Uint8Array, target: Uint8Array = new Uint8Array(bytes.length)): Uint8Array {
    const { memory, xor } = this.#engine;
    memory.set(this.#state);
    for (let at = 0; at < bytes.length;) {
      const length = Math.min(bytes.length - at, STEP_BYTES - this.#offset);
      const start = DATA_AT + this.#offset;
      memory.set(length === bytes.length ? bytes : bytes.subarray(at, at + length), start);
      xor(this.#block, start + length);
      target.set(memory.subarray(start, start + length), at);
      at += length;
      const used = this.#offset + length;
      this.#offset = used % GROUP_BYTES;
      this.#block += (used - this.#offset) / BLOCK_BYTES;
    }
    return target;
  }

  final(): void {
    this.#state.fill(0);
    this.#engine.memory.fill(0);
  }
}
