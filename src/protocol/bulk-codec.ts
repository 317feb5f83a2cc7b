/** Codecs for snapshot transfer messages and beacons. */
import { readEntireList } from '../records/positional.ts';
import { encodeMessage } from './encoding/message-bytes.ts';
import { BEACON_BYTES_MAX } from './limits.ts';
import { beaconShape, bulkMessage, type Beacon, type BulkMessage } from './messages.ts';
import { decodeMessage, invalid } from './encoding/reader.ts';
import { messageCodecOf } from './record-codec.ts';

const bulkCodec = messageCodecOf(bulkMessage);
const beaconCodec = messageCodecOf(beaconShape);

export function encodeBulk(message: BulkMessage): Uint8Array {
  return encodeMessage(bulkCodec.fields(message));
}

/** @throws SkeinError FRAME_INVALID */
export function decodeBulk(frame: Uint8Array): BulkMessage {
  return readEntireList(bulkCodec, decodeMessage(frame));
}

export function encodeBeacon(beacon: Beacon): Uint8Array {
  const { troubles, room, merges, gpusUsed, build, link, ...others } = beacon;
  const capabilities = {
    ...beacon.capabilities,
    troubles,
    ...(room && { room }),
    ...(merges && { merges }),
    ...(gpusUsed && { gpusUsed }),
    ...(build && { build }),
    ...(link && { link }),
  };
  const bytes = encodeMessage(beaconCodec.fields({ ...others, capabilities }));
  if (bytes.length > BEACON_BYTES_MAX)
    throw invalid(`beacon of ${bytes.length} bytes exceeds the limit of ${BEACON_BYTES_MAX}`);
  return bytes;
}

/** @throws SkeinError FRAME_INVALID */
export function decodeBeacon(bytes: Uint8Array): Beacon {
  if (bytes.length > BEACON_BYTES_MAX)
    throw invalid(`beacon of ${bytes.length} bytes exceeds the limit of ${BEACON_BYTES_MAX}`);
  const beacon = readEntireList(beaconCodec, decodeMessage(bytes));
  const { troubles, room, merges, gpusUsed, build, link, ...capabilities } = beacon.capabilities;
  return {
    ...beacon,
    capabilities,
    troubles,
    ...(room && { room }),
    ...(merges && { merges }),
    ...(gpusUsed && { gpusUsed }),
    ...(build && { build }),
    ...(link && { link }),
  };
}
