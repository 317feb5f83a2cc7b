/** Reads the frames of one segment, and distinguishes a torn tail from corruption. */
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import {
  decodePayload,
  findFrame,
  FRAME_HEADER_BYTES,
  payloadIsWhole,
  readHeader,
  type FramePayload,
} from './frame.ts';
import { CRC_BYTES_PER_STEP } from './snapshot-file.ts';

/** The `Slice` steps that decoding a frame takes, apart from its checksum. */
const FRAME_STEPS = 50;

export interface ScannedFrame {
  readonly offset: number;
  readonly sequence: number;
  readonly crc: number;
  readonly payload: FramePayload;
}

export interface ScanFault {
  readonly offset: number;
  readonly reason: string;
  /**
   * Whether this may be a write that a crash interrupted (a torn write). That is possible only if
   * no intact frame follows, because a frame is synced before the next is written.
   */
  readonly torn: boolean;
  /**
   * Set if the checksum is valid but the frame cannot be decoded, which means that another version
   * wrote it.
   */
  readonly foreign?: true;
  /** Set if the rest of the segment is zeros. In the last segment, this is unused padding. */
  readonly blank?: true;
}

export interface SegmentScan {
  readonly frames: readonly ScannedFrame[];
  /** The offset at which the last intact frame ends. */
  readonly end: number;
  readonly fault?: ScanFault;
}

/**
 * The sequence number that the next frame must have, and its expected `link` (the previous frame's
 * CRC).
 */
export interface Expected {
  readonly sequence: number;
  readonly link: number;
}

/**
 * Reads a segment's frames up to the first fault.
 * @param expected What the first frame must match; undefined if the previous segment was removed.
 */
export function scanSegment(bytes: Uint8Array, expected: Expected | undefined): SegmentScan {
  return runToCompletion((slice) => scanSegmentInSlices(bytes, expected, slice));
}

export function* scanSegmentInSlices(
  bytes: Uint8Array,
  expected: Expected | undefined,
  slice: Slice,
): Generator<undefined, SegmentScan> {
  const frames: ScannedFrame[] = [];
  let next = expected;
  let at = 0;
  while (at < bytes.length) {
    const frame = scanFrame(bytes, at, next);
    if ('reason' in frame) return { frames, end: at, fault: frame };
    frames.push(frame);
    at = frameEnd(bytes, at);
    next = { sequence: frame.sequence + 1, link: frame.crc };
    if (slice.spent(FRAME_STEPS + (at - frame.offset) / CRC_BYTES_PER_STEP)) yield undefined;
  }
  return { frames, end: at };
}

/** Returns the offset at which a segment's trailing zeros begin. A frame may end with zeros too. */
export function paddingStart(bytes: Uint8Array): number {
  return bytes.findLastIndex((byte) => byte !== 0) + 1;
}

function frameEnd(bytes: Uint8Array, offset: number): number {
  return offset + FRAME_HEADER_BYTES + (readHeader(bytes, offset)?.length ?? 0);
}

function scanFrame(
  bytes: Uint8Array,
  offset: number,
  expected: Expected | undefined,
): ScannedFrame | ScanFault {
  const header = readHeader(bytes, offset);
  if (header === undefined) {
    if (paddingStart(bytes) <= offset)
      return { offset, reason: 'frame header is blank', torn: true, blank: true };
    const follower = findFrame(
      bytes,
      offset + 1,
      expected === undefined ? 0 : expected.sequence - 1,
    );
    return { offset, reason: 'frame header is damaged', torn: follower === -1 };
  }
  const { sequence, link, crc } = header;
  if (expected !== undefined && (sequence !== expected.sequence || link !== expected.link)) {
    return {
      offset,
      reason: `frame ${sequence} does not follow the previous frame; expected ${expected.sequence}`,
      torn: false,
    };
  }
  if (!payloadIsWhole(bytes, offset, header)) {
    // Trust the header's length, so that payload bytes are not mistaken for a frame.
    const end = Math.min(frameEnd(bytes, offset), bytes.length);
    return {
      offset,
      reason: `frame ${sequence} is damaged`,
      torn: findFrame(bytes, end, sequence) === -1,
    };
  }
  try {
    return { offset, sequence, crc, payload: decodePayload(bytes, offset, header) };
  } catch (error) {
    if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
    const reason = `frame ${sequence} cannot be decoded: ${error.message}`;
    return { offset, reason, torn: false, foreign: true };
  }
}
