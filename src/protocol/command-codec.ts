/**
 * The wire format of log commands. Claims and results occur once per module, so they are encoded by
 * hand as flat lists of small integers.
 */
import {
  commandShape,
  type Command,
  type ResultItem,
  type RunningClaim,
} from '../core/cell/spec/commands.ts';
import { HOLDERS_MAX, UNABLE_MAX } from '../core/cell/spec/limits.ts';
import type { NodeId } from '../core/lib/ids.ts';
import { readEntireList } from '../records/positional.ts';
import {
  ENTRY_DATA_BYTES_MAX,
  LIST_LENGTH_MAX,
  BLOB_CHUNK_BYTES,
  SUBMIT_PART_BYTES,
} from './limits.ts';
import { encodeWire, inKeyOrder } from './encoding/message-bytes.ts';
import { decodeWire, invalid, type Reader } from './encoding/reader.ts';
import { customCodec, codecOf } from './record-codec.ts';
import {
  capabilitiesCodec,
  decodeSpec,
  encodeSpec,
  filesRefFields,
  outcomeFields,
  readFilesRef,
  readOutcome,
} from './spec-codec.ts';
import { checked } from './values-check.ts';
import { atLevel } from '../records/level.ts';

const shape = commandShape({
  bytes: customCodec(
    (bytes) => bytes,
    (reader) => reader.bytes(ENTRY_DATA_BYTES_MAX),
  ),
  // Do not check for trailing fields, because a later version may have appended some.
  capabilities: customCodec(capabilitiesCodec.fields, (reader) =>
    capabilitiesCodec.read(reader.sub()),
  ),
  claim: customCodec((claim) => runningFields([claim]), readOne),
  claims: customCodec(
    (claims) => claims.flatMap(({ run, module, session }) => [run, module, session]),
    (reader) => triples(reader, (run, module, session) => ({ run, module, session })),
  ),
  files: customCodec(filesRefFields, (reader) => readFilesRef(reader.sub())),
  lost: customCodec(
    (items) => items.flatMap(({ run, module, generation }) => [run, module, generation]),
    (reader) => triples(reader, (run, module, generation) => ({ run, module, generation })),
  ),
  results: customCodec(
    (items) => items.map(resultFields),
    (reader) => reader.list(readResult),
  ),
  running: customCodec(runningFields, readRunning),
  packText: customCodec(
    (text: string) => text,
    (reader) => reader.string(BLOB_CHUNK_BYTES),
  ),
  spec: customCodec(encodeSpec, (reader) => decodeSpec(reader.bytes(ENTRY_DATA_BYTES_MAX))),
});
const codec = codecOf(shape);
export const commandVariants = shape.variants;
const types = Object.keys(shape.variants) as Command['type'][];

/** Removes the fields of a command that a cell's log may not contain at this level. */
export function commandAtLevel(command: Command, level: number): Command {
  return atLevel(shape, level)(command);
}

export function encodeCommand(command: Command): Uint8Array {
  const keepsOrder =
    command.type === 'results' && command.items.some(({ outcome }) => outcome.keepsOrder);
  return encodeWire(codec.fields(command), keepsOrder ? inKeyOrder : undefined);
}

/** @throws SkeinError FRAME_INVALID */
export function decodeCommand(bytes: Uint8Array): Command {
  return checked(readEntireList(codec, decodeWire(bytes)));
}

/**
 * Returns the type of an encoded command from its first bytes, or undefined if this version does
 * not know the type.
 */
export function commandType(bytes: Uint8Array): Command['type'] | undefined {
  // A command is a short CBOR array whose first element is the type as a small integer.
  const [, first = 0, second = 0] = bytes;
  return types[first < 24 ? first : second];
}

export function runningFields(claims: readonly RunningClaim[]): number[] {
  return claims.flatMap((claim) => [claim.run, claim.module, claim.fence]);
}

export function readRunning(reader: Reader): RunningClaim[] {
  return triples(reader, (run, module, fence) => ({ run, module, fence }));
}

/** @throws SkeinError FRAME_INVALID */
export function readOne(reader: Reader): RunningClaim {
  const [claim, ...more] = readRunning(reader);
  if (claim === undefined || more.length > 0) throw invalid('expected exactly one claim');
  return claim;
}

function triples<T>(reader: Reader, make: (a: number, b: number, c: number) => T): T[] {
  const numbers = reader.ints(3 * LIST_LENGTH_MAX);
  if (numbers.length % 3 !== 0)
    throw invalid('the length of a list of triples is not a multiple of 3');
  const out: T[] = [];
  for (let i = 0; i < numbers.length; i += 3)
    out.push(make(numbers[i]!, numbers[i + 1]!, numbers[i + 2]!));
  return out;
}

export function resultFields(item: ResultItem): unknown[] {
  const { holders = [], unable = [] } = item;
  const fields: unknown[] = [
    item.run,
    item.module,
    item.generation,
    item.fence,
    item.inputsHash,
    outcomeFields(item.outcome),
  ];
  if (holders.length > 0 || unable.length > 0) fields.push(holders, unable);
  return fields;
}

export function readResult(reader: Reader): ResultItem {
  const item: ResultItem = {
    run: reader.int(),
    module: reader.int(),
    generation: reader.int(),
    fence: reader.int(),
    inputsHash: reader.string(),
    outcome: readOutcome(reader.sub()),
  };
  if (reader.remaining === 0) return item;
  const holders = reader.strings(HOLDERS_MAX) as NodeId[];
  const unable = reader.strings(UNABLE_MAX) as NodeId[];
  reader.end();
  return {
    ...item,
    ...(holders.length > 0 ? { holders } : {}),
    ...(unable.length > 0 ? { unable } : {}),
  };
}

/** Splits bytes into parts that each fit into a log entry. */
export function partsOf(
  bytes: Uint8Array,
): Array<{ readonly part: number; readonly parts: number; readonly bytes: Uint8Array }> {
  const parts = Math.max(1, Math.ceil(bytes.length / SUBMIT_PART_BYTES));
  return Array.from({ length: parts }, (_, part) => ({
    part,
    parts,
    bytes: bytes.subarray(part * SUBMIT_PART_BYTES, (part + 1) * SUBMIT_PART_BYTES),
  }));
}
