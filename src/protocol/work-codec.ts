/** The codec for messages on the work channel. */
import { LEVEL, supports } from '../core/cell/spec/level.ts';
import { atLevel } from '../records/level.ts';
import {
  messageAtLevel0,
  beforeLevel3,
  withoutPackages,
  withoutFinalFlags,
  withoutIdempotencyKeys,
  withoutLogDetails,
  withoutMarks,
  withoutNeedEnds,
  withoutLargeValues,
  withoutValueTypes,
  withPlainValues,
} from './downgrade.ts';
import { encodeMessage, inKeyOrder } from './encoding/message-bytes.ts';
import { workMessage, type WorkMessage } from './messages.ts';
import { decodeLeniently, decodeMessage } from './encoding/reader.ts';
import { messageCodecOf } from './record-codec.ts';
import { readEntireList } from '../records/positional.ts';
import { checked } from './values-check.ts';
import { storableResult } from './read-back.ts';

const codec = messageCodecOf(workMessage);
/**
 * For each earlier protocol level, a function that removes the message fields added after that
 * level.
 */
const known = Array.from({ length: LEVEL }, (_, level) => atLevel(workMessage, level));

/**
 * Encodes a message without the fields that the recipient would reject.
 * @param level The recipient's protocol level (`Transport.levelOf`).
 */
export function encodeWork(given: WorkMessage, level: number): Uint8Array {
  const retried = supports(level, 'finalFailures') ? given : withoutFinalFlags(given);
  const marked = supports(level, 'opaqueValues') ? retried : withPlainValues(retried);
  const parsed = supports(level, 'oneForm') ? marked : withoutMarks(marked);
  const message = supports(level, 'packs') ? parsed : withoutLargeValues(parsed);
  const keyed = level >= 5 ? message : withoutIdempotencyKeys(withoutLogDetails(message));
  const plain = level >= 6 ? keyed : withoutValueTypes(withoutPackages(keyed));
  const latest = level >= 3 ? plain : beforeLevel3(plain);
  const recent = level >= 2 ? latest : withoutNeedEnds(latest);
  const said = level >= 1 ? recent : messageAtLevel0(recent);
  const hasValues = said.type === 'results' || said.type === 'assign';
  const options = hasValues && supports(level, 'keyOrder') ? inKeyOrder : undefined;
  return encodeMessage(codec.fields(known[level]?.(said) ?? said), options);
}

/**
 * The messages of a worker whose texts or file details can reach the log. Results are not among
 * them, because `storableResult` has already read each one back.
 */
const RECORDED: ReadonlySet<WorkMessage['type']> = new Set(['sessionOpen', 'checkpoint', 'pin']);

/** Returns a message that a node sends to itself, as another node would decode it. */
export function readBackOwnWork(message: WorkMessage): WorkMessage {
  if (!RECORDED.has(message.type)) return message;
  try {
    return decodeWork(encodeWork(message, LEVEL));
  } catch {
    // The leader refuses what cannot be stored, and names the field. A dropped message would not.
    return message;
  }
}

/** @throws SkeinError FRAME_INVALID */
export function decodeWork(bytes: Uint8Array): WorkMessage {
  return checked(decodeWorkUnchecked(bytes));
}

/**
 * Decodes a message, whose `opaqueValuesIn` the caller must pass to `checkValues`.
 * @throws SkeinError FRAME_INVALID
 */
export function decodeWorkUnchecked(bytes: Uint8Array): WorkMessage {
  return readEntireList(codec, decodeMessage(bytes));
}

/**
 * Like `decodeWorkUnchecked`, for a node below level 8. Such a node may send a result that cannot be
 * stored, and would resend it forever if it were dropped.
 * @throws SkeinError FRAME_INVALID
 */
export function decodeOlderWork(bytes: Uint8Array): WorkMessage {
  try {
    return decodeWorkUnchecked(bytes);
  } catch (error) {
    const message = readEntireList(codec, decodeLeniently(bytes));
    // Encoding the message again clamps the times of its files.
    if (message.type === 'checkpoint') return decodeWorkUnchecked(encodeWork(message, LEVEL));
    if (message.type !== 'results') throw error;
    const items = message.items.map(storableResult);
    return decodeWorkUnchecked(encodeWork({ ...message, items }, LEVEL));
  }
}
