/** The codec for messages on the work channel. */
import { LEVEL } from '../core/cell/spec/level.ts';
import { atLevel } from '../records/level.ts';
import { encodeMessage, inKeyOrder } from './encoding/message-bytes.ts';
import { workMessage, type WorkMessage } from './messages.ts';
import { decodeMessage } from './encoding/reader.ts';
import { messageCodecOf } from './record-codec.ts';
import { readEntireList } from '../records/positional.ts';
import { checked } from './values-check.ts';

const codec = messageCodecOf(workMessage);

/**
 * Encodes a message without the fields that the recipient does not know.
 * @param level The recipient's protocol level (`Transport.levelOf`).
 */
export function encodeWork(message: WorkMessage, level: number): Uint8Array {
  const hasValues = message.type === 'results' || message.type === 'assign';
  return encodeMessage(
    codec.fields(atLevel(workMessage, level)(message)),
    hasValues ? inKeyOrder : undefined,
  );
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
