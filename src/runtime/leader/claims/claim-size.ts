/** Measures the inputs of a claim, and checks them against the limits of the node that gets it. */
import type { Outcome } from '../../../core/cell/spec/types.ts';
import { utf8Length } from '../../../core/lib/json-text.ts';
import { assignFields } from '../../../protocol/assign-codec.ts';
import { LARGE_MESSAGE_BYTES_MAX } from '../../../protocol/limits.ts';
import { encodeWire } from '../../../protocol/encoding/message-bytes.ts';
import type { AssignItem } from '../../../protocol/messages.ts';
import { INPUT_ARTIFACTS_MAX, INPUT_BYTES_MAX } from '../../limits.ts';
import { valueBytes } from '../../../core/lib/values/output-values.ts';

/** A claim that is estimated at more than this gets a message of its own. */
export const INPUT_BYTES_PER_MESSAGE = 512 * 1024;
/** The estimated encoded size of one file reference: a CID, a name and a few numbers. */
const REF_BYTES = 300;
/** The space in a message that is reserved for its other fields. */
const HEADER_BYTES = 1024;
/** An encoded claim is at most this many times its estimate. For example, `0.1,` takes nine bytes. */
const GROWTH_MAX = 3;

const ADVICE =
  'pass large values as artifacts, or list a dependency whose outputs are not needed in `after`';

/** Returns the estimated size of a claim in bytes, or why it is too large. */
export function claimBytes(item: AssignItem): number | string {
  const { needs, inputs, secrets } = item;
  const andSecrets = secrets === undefined ? '' : ' and its secrets';
  const givenBytes =
    needs.reduce((sum, values) => sum + bytesOf(values), 0) +
    (secrets === undefined ? 0 : JSON.stringify(secrets).length);
  const refs = inputs.reduce((sum, { length }) => sum + length, 0);
  const inputBytes = givenBytes + refs * REF_BYTES;
  if (givenBytes > INPUT_BYTES_MAX)
    return `the output values of its dependencies${andSecrets} total ${givenBytes} bytes; the limit for one module is ${INPUT_BYTES_MAX}: ${ADVICE}`;
  if (refs > INPUT_ARTIFACTS_MAX)
    return `its inputs consist of ${refs} artifacts; the limit for one module is ${INPUT_ARTIFACTS_MAX}: combine the files of each item into one output`;
  const bytes =
    inputBytes +
    failuresBytes(item) +
    (item.item === null ? 0 : utf8Length(item.item.text ?? JSON.stringify(item.item)));
  const encodedMax = LARGE_MESSAGE_BYTES_MAX - HEADER_BYTES;
  // Encoding a large claim is slow, so an upper bound is tried first.
  const mayExceed = GROWTH_MAX * (bytes - refs * REF_BYTES) + refsBytesMax(item) > encodedMax;
  const encoded = mayExceed ? encodeWire(assignFields(item)).length : 0;
  return encoded > encodedMax
    ? `its input values take ${encoded} bytes when encoded; the limit for one module is ${encodedMax}`
    : bytes;
}

function failuresBytes({ needEnds = [] }: AssignItem): number {
  let bytes = 0;
  for (const { failures } of needEnds) for (const text of failures) bytes += utf8Length(text);
  return bytes;
}

/** A UTF-16 unit of a name takes at most three bytes. */
function refsBytesMax({ inputs, inputItems = [] }: AssignItem): number {
  let bytes = 0;
  for (const refs of inputs) for (const { name } of refs) bytes += REF_BYTES + 3 * name.length;
  for (const names of inputItems) for (const name of names) bytes += 3 * name.length;
  return bytes;
}

/**
 * Caches the size of output values. The combined values of many items are passed to many modules,
 * and are measured only once.
 */
const sizes = new WeakMap<Outcome['values'], number>();

function bytesOf(values: Outcome['values']): number {
  const known = sizes.get(values);
  if (known !== undefined) return known;
  let bytes = 0;
  for (const key in values) bytes += utf8Length(key) + valueBytes(values[key]!);
  sizes.set(values, bytes);
  return bytes;
}
