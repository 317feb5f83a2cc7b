/**
 * Signals open and close blob streams. They travel on libp2p's `blob` channel, in order with its
 * messages. A signal is a marker, a type (one byte), the stream's ID and an argument.
 */

export const ID_BYTES = 16;
export const SECRET_BYTES = 32;
const COUNT_BYTES = 6;
/** No blob message begins like this: 0xfd is reserved in CBOR, and is not the marker of a piece. */
const MARKER = Buffer.from('\xfdblob-stream', 'latin1');
const ID_AT = MARKER.length + 1;
const ARGUMENT_AT = ID_AT + ID_BYTES;

/** The pre-shared key of one TLS connection. The ID is hexadecimal, and is not secret. */
export interface StreamKey {
  readonly id: string;
  readonly secret: Uint8Array;
}

export type Signal =
  /** The sender's next messages will be on a stream with this key. */
  | ({ readonly type: 'offer' } & StreamKey)
  /** The receiver is ready to be dialled. */
  | { readonly type: 'listening'; readonly id: string }
  /** The receiver has declined or lost the stream. */
  | { readonly type: 'closed'; readonly id: string }
  /** The sender continues on libp2p, and repeats all but the stream's first `acknowledged` messages. */
  | { readonly type: 'resume'; readonly id: string; readonly acknowledged: number };

/** A type is sent as its position in this list. */
const TYPES = ['offer', 'listening', 'closed', 'resume'] as const;
const ARGUMENT_BYTES: Readonly<Record<Signal['type'], number>> = {
  offer: SECRET_BYTES,
  listening: 0,
  closed: 0,
  resume: COUNT_BYTES,
};

export function encodeSignal(signal: Signal): Uint8Array {
  const bytes = Buffer.alloc(ARGUMENT_AT + ARGUMENT_BYTES[signal.type]);
  bytes.set(MARKER);
  bytes[MARKER.length] = TYPES.indexOf(signal.type);
  bytes.write(signal.id, ID_AT, 'hex');
  if (signal.type === 'offer') bytes.set(signal.secret, ARGUMENT_AT);
  if (signal.type === 'resume') bytes.writeUIntBE(signal.acknowledged, ARGUMENT_AT, COUNT_BYTES);
  return bytes;
}

/** Returns undefined for any message that is not a well-formed signal. */
export function decodeSignal(message: Uint8Array): Signal | undefined {
  if (message[0] !== MARKER[0] || !MARKER.equals(message.subarray(0, MARKER.length)))
    return undefined;
  const type = TYPES[message[MARKER.length]!];
  if (type === undefined || message.length !== ARGUMENT_AT + ARGUMENT_BYTES[type]) return undefined;
  // The message is copied, because its buffer is reused.
  const bytes = Buffer.from(message);
  const id = bytes.toString('hex', ID_AT, ARGUMENT_AT);
  switch (type) {
    case 'offer':
      return { type, id, secret: bytes.subarray(ARGUMENT_AT) };
    case 'resume':
      return { type, id, acknowledged: bytes.readUIntBE(ARGUMENT_AT, COUNT_BYTES) };
    default:
      return { type, id };
  }
}
