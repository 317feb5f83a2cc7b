/** Reads the rows of the table `tokens`. */
import type { TokenValue } from '../../../records/access.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { Row, Version } from '../tables/table.ts';
import { decodeValue } from '../tables/values.ts';

const decoded = new WeakMap<Version, TokenValue>();

/** Returns the value of a token's row. Each version is decoded only once. */
export function tokenValueOf({ versions: [version] }: Row): TokenValue {
  return getOrCreate(decoded, version, () => decodeValue('tokens', version.value)!);
}
