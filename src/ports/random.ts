/** The randomness port: real in production, seeded in the simulator. */
export interface Random {
  /** Returns a uniform random number in [0, 1). */
  float(): number;
  /** Returns `length` random bytes, which are unpredictable in production. */
  bytes(length: number): Uint8Array;
}
