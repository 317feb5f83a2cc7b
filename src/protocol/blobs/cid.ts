/**
 * Blob identifiers: CIDv1 with sha2-256, in base32. Each content has exactly one CID, and each CID
 * has one spelling.
 */
import { base32 } from 'multiformats/bases/base32';
import { assert } from '../../core/lib/assert.ts';
import { SkeinError } from '../../errors.ts';
import type { Cid } from '../../core/lib/ids.ts';

/** For `raw`, the digest covers the content. For `manifest`, it covers the encoded manifest. */
export type CidKind = 'raw' | 'manifest';

/** The multicodec codes of raw and dag-cbor. */
const CODES: Readonly<Record<CidKind, number>> = { raw: 0x55, manifest: 0x71 };
const CID_VERSION = 1;
const SHA2_256 = 0x12;
export const DIGEST_BYTES = 32;

/**
 * Builds a CID.
 * @param digest A 32-byte sha2-256 digest.
 */
export function cidOf(kind: CidKind, digest: Uint8Array): Cid {
  // An unparsable CID would stay in the log forever and prevent every node from starting.
  assert(
    digest.byteLength === DIGEST_BYTES,
    `cannot build a CID from a digest of ${digest.byteLength} bytes`,
  );
  const head = [CID_VERSION, CODES[kind], SHA2_256, DIGEST_BYTES];
  const bytes = new Uint8Array(head.length + DIGEST_BYTES);
  bytes.set(head);
  bytes.set(digest, head.length);
  return base32.encode(bytes) as Cid;
}

/**
 * Matches the base32 CIDs that `cidOf` produces. The fixed prefix encodes the version, codec, hash
 * function and digest length. The character after it holds only the first three bits of the digest,
 * hence `[a-h]`.
 */
const FORM = /^baf(k|y)rei[a-h][a-z2-7]{50}[aeimquy4]$/;

/** This is a class because an object literal with a getter takes far longer to create. */
class ParsedCid {
  readonly cid: Cid;
  readonly kind: CidKind;

  constructor(cid: Cid, kind: CidKind) {
    this.cid = cid;
    this.kind = kind;
  }

  get digest(): Uint8Array {
    return base32.decode(this.cid).slice(-DIGEST_BYTES);
  }
}

/**
 * Parses a CID. Every blob message contains one, so this uses a regular expression instead of a
 * general parser. Other bases and upper case are rejected because they would give the same file a
 * second name.
 * @returns undefined for any string that `cidOf` cannot produce.
 */
export function readCid(
  text: string,
): { readonly cid: Cid; readonly kind: CidKind; readonly digest: Uint8Array } | undefined {
  const codec = FORM.exec(text)?.[1];
  if (codec === undefined) return undefined;
  return new ParsedCid(text as Cid, codec === 'k' ? 'raw' : 'manifest');
}

/** @throws SkeinError BLOB_INVALID */
export function checkedCid(text: string): NonNullable<ReturnType<typeof readCid>> {
  const read = readCid(text);
  if (read !== undefined) return read;
  throw new SkeinError(
    'BLOB_INVALID',
    `${JSON.stringify(text.slice(0, 100))} is not a valid CID: expected a base32 CIDv1 with sha2-256, such as bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy`,
  );
}
