/** Hashes a log prefix to one number, so that prefixes can be compared in O(1). */
import { Hasher } from '../../../src/core/lib/hash.ts';
import type { Entry } from '../../../src/core/raft/types.ts';

/** The prefix hash of the empty log. */
export const EMPTY_PREFIX = 0;

/** Returns a 53-bit hash of the previous prefix and this entry. */
export function extendPrefix(prefix: number, entry: Entry): number {
  const hasher = new Hasher()
    .number(prefix)
    .word(entry.index)
    .word(entry.term)
    .text(entry.kind)
    .bytes(entry.data);
  if (entry.config !== undefined) {
    const { voters, outgoing, standbys, removed } = entry.config;
    for (const list of [voters, outgoing, standbys, removed])
      hasher.word(list.length).text(list.join());
  }
  const [high, low] = hasher.digest();
  return (high & 0x1f_ffff) * 2 ** 32 + low;
}
