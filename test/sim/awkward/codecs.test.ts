/** Whatever a declaration allows is read back as it was written. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { awkwardRecord, type Supplier } from '../../../sim/awkward/records.ts';
import { awkwardFileName, awkwardJson, awkwardMarks } from '../../../sim/awkward/values.ts';
import type { Prng } from '../../../sim/kernel/prng.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { FILES_BYTES_MAX } from '../../../src/core/cell/spec/limits.ts';
import { decodeValue, encodeValue } from '../../../src/core/cell/tables/values.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { isOpaque } from '../../../src/core/lib/values/opaque-json.ts';
import {
  decodeBlob,
  encodeBlob,
  listedBlobMessage,
} from '../../../src/protocol/blobs/blob-codec.ts';
import { decodeBulk, encodeBulk } from '../../../src/protocol/bulk-codec.ts';
import { decodeCommand, encodeCommand } from '../../../src/protocol/command-codec.ts';
import {
  decodeDetailsInSlices,
  encodeDetailsInSlices,
} from '../../../src/protocol/blobs/details-codec.ts';
import { bulkMessage, workMessage } from '../../../src/protocol/messages.ts';
import { byPath, decodeTree, encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import { isRecord } from '../../../src/records/json.ts';
import { list, whole, type UnionShape } from '../../../src/records/shape.ts';
import { tableNames, tables } from '../../../src/records/tables.ts';
import { byTier } from '../../support/tiers.ts';
import {
  anyCommand,
  awkwardAssignment,
  awkwardBytes,
  awkwardFiles,
  awkwardResult,
  cid,
  claim,
  commandParts,
  forSeeds,
} from './parts.ts';

const SEEDS = byTier(10, 100);

function messageParts(random: Prng, type: string): Supplier {
  const config = { voters: ['a'], outgoing: [], standbys: [], removed: [] };
  const parts: Readonly<Record<string, () => unknown>> = {
    answer: () => cid,
    argument: () => awkwardJson(random),
    beacon: () => awkwardBytes(random),
    bytes: () => awkwardBytes(random),
    chunks: () => random.pick([null, awkwardBytes(random)]),
    cid: () => cid,
    claim: () => awkwardRecord(random, claim),
    claims: () => awkwardRecord(random, list(claim, 3)),
    files: () => awkwardFiles(random),
    fraction: () => random.pick([null, 0, Number.MIN_VALUE, 1]),
    items: () => [type === 'assign' ? awkwardAssignment(random) : awkwardResult(random)],
    meta: () => ({ index: Number.MAX_SAFE_INTEGER, term: 1, config }),
    question: () => cid,
    running: () => awkwardRecord(random, list(claim, 3)),
  };
  return (field, { kind }) => {
    // A request for a pack must name a blob.
    if (field === 'cids') return [cid];
    return kind === 'byHand' ? parts[field]?.() : undefined;
  };
}

/** Replaces large values with their text, because `deepEqual` does not see private fields. */
function comparable(value: unknown): unknown {
  if (isOpaque(value)) return { opaque: value.text };
  if (Array.isArray(value)) return value.map(comparable);
  if (!isRecord(value) || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, comparable(one)]));
}

function checkEachVariant<T>(
  { variants }: UnionShape<T>,
  partsOf: (random: Prng, type: string) => Supplier,
  readBack: (value: T) => unknown,
): void {
  for (const [type, variant] of Object.entries(variants))
    forSeeds(SEEDS, (seeded) => {
      const random = seeded.fork(type);
      const shape: UnionShape<T> = { kind: 'union', variants: { [type]: variant } };
      const value = awkwardRecord(random, shape, partsOf(random, type));
      assert.deepEqual(comparable(readBack(value)), comparable(value));
    });
}

test('every command keeps its awkward values [both]', () => {
  checkEachVariant(anyCommand, commandParts, (command) => decodeCommand(encodeCommand(command)));
});

test('every message keeps its awkward values [both]', () => {
  checkEachVariant(workMessage, messageParts, (message) => decodeWork(encodeWork(message, LEVEL)));
  checkEachVariant(bulkMessage, messageParts, (message) => decodeBulk(encodeBulk(message)));
  checkEachVariant(listedBlobMessage, messageParts, (message) => decodeBlob(encodeBlob(message)));
});

test('a row of every table keeps its awkward values [both]', () => {
  forSeeds(SEEDS, (random) => {
    for (const table of tableNames) {
      const value = awkwardRecord(random, tables[table].value);
      assert.deepEqual(
        { table, value: decodeValue(table, encodeValue(table, value)) },
        { table, value },
      );
    }
  });
});

test('a file list keeps awkward names, links, dates and sizes [both]', () => {
  forSeeds(5 * SEEDS, (random) => {
    const directory = awkwardFileName(random);
    const names = new Set(Array.from({ length: 3 }, () => awkwardFileName(random)));
    const paths = [...names].map((name) =>
      name === directory || random.chance(0.5) ? `${directory}/${name}` : name,
    );
    const files = paths.map((path, at) => ({
      path,
      cid,
      size: awkwardRecord(random, whole(0, FILES_BYTES_MAX)),
      executable: random.chance(0.5),
      marks: awkwardMarks(random),
      ...(at === 2 && { link: paths[0]! }),
    }));
    const tree = {
      files: files.toSorted(byPath),
      folders: [{ path: directory, marks: awkwardMarks(random) }],
    };
    const listed = decodeTree(encodeTree(files));
    const { bytes } = runToCompletion((slice) => encodeDetailsInSlices(tree, slice))!;
    // Older Windows nodes gave every entry this mode, so the decoder repairs such a directory.
    const isFromWindows = [...files, ...tree.folders].every(({ marks }) => marks.mode === 0o644);
    const repaired = { path: directory, marks: { ...tree.folders[0]!.marks, mode: 0o755 } };
    assert.deepEqual(
      runToCompletion((slice) => decodeDetailsInSlices(bytes, listed, slice)),
      isFromWindows ? { ...tree, folders: [repaired] } : tree,
    );
  });
});
