/** Computes the raw CID of a text. With `cidOf`, this step would take a third of a listing's time. */
import { hash } from 'node:crypto';
import type { Cid } from '../../../../core/lib/ids.ts';

const BASE32 = Buffer.from('abcdefghijklmnopqrstuvwxyz234567');
/** CIDv1, raw, sha2-256 and the digest's length, followed by the digest and a byte of padding. */
const bytes = Buffer.concat([Buffer.of(1, 0x55, 0x12, 32)], 37);
const letters = Buffer.alloc(59, 'b');

export function cidOfText(text: string): Cid {
  bytes.write(hash('sha256', text), 4, 'hex');
  for (let at = 1, bit = 0; at < letters.length; at++, bit += 5)
    letters[at] = BASE32[(bytes.readUInt16BE(bit >> 3) >> (11 - (bit & 7))) & 31]!;
  return letters.toString('latin1') as Cid;
}
