/**
 * Tests that file metadata round-trips, and that no input decodes to a path outside its directory.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { FILES_COUNT_MAX } from '../../../src/core/cell/spec/limits.ts';
import type { BlobFile, FileTree } from '../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import {
  decodeDetailsInSlices,
  encodeDetailsInSlices,
  type EncodedDetails,
} from '../../../src/protocol/blobs/details-codec.ts';
import { encodeWire } from '../../../src/protocol/encoding/message-bytes.ts';
import { isSafePath } from '../../../src/protocol/blobs/tree-codec.ts';

const cid = cidOf('raw', new Uint8Array(32));
const file = (path: string, more: Partial<BlobFile> = {}): BlobFile => ({
  path,
  cid,
  size: 1,
  executable: false,
  ...more,
});
const marks = (mode: number, changedUs = 5): { mode: number; changedUs: number } => ({
  mode,
  changedUs,
});
const encode = (tree: FileTree): EncodedDetails | undefined =>
  runToCompletion((slice) => encodeDetailsInSlices(tree, slice));
const decode = (bytes: Uint8Array, files: readonly BlobFile[]): FileTree =>
  runToCompletion((slice) => decodeDetailsInSlices(bytes, files, slice));
const bare = (files: readonly BlobFile[]): BlobFile[] => files.map(({ path }) => file(path));

const tree: FileTree = {
  files: [
    file('a', { marks: marks(0o600, 1_717_200_000_123_456) }),
    file('b/c', { marks: marks(0o444, 0), link: 'a' }),
    file('b/d'),
  ],
  folders: [
    { path: 'b', marks: marks(0o555) },
    { path: 'e', marks: marks(0o755), link: 'b' },
  ],
};

test('file attributes, symlinks and directories are encoded identically in any input order', () => {
  const { bytes } = encode(tree)!;
  assert.deepEqual(decode(bytes, bare(tree.files)), tree);
  const turned = { files: tree.files.toReversed(), folders: tree.folders.toReversed() };
  assert.deepEqual(encode(turned), encode(tree));
  assert.equal(encode({ files: [file('a')], folders: [] }), undefined, 'nothing is known');
});

test('directories that older Windows nodes stored can be entered, and others keep their mode', () => {
  const folderMode = (fileMode: number, mode: number): number => {
    const files = [file('b/a', { marks: marks(fileMode) })];
    const { bytes } = encode({ files, folders: [{ path: 'b', marks: marks(mode) }] })!;
    return decode(bytes, bare(files)).folders[0]!.marks.mode;
  };
  assert.equal(folderMode(0o644, 0o644), 0o755);
  assert.equal(folderMode(0o600, 0o644), 0o644);
  assert.equal(folderMode(0o644, 0o700), 0o700);
});

test('the file metadata digest ignores timestamps, and is omitted if no file has special attributes', () => {
  const digest = (files: readonly BlobFile[], folders: FileTree['folders'] = []): string =>
    encode({ files, folders })!.digest;
  const usual = [
    file('b/a', { marks: marks(0o644, 1) }),
    file('b/x', { executable: true, marks: marks(0o755, 2) }),
  ];
  assert.equal(digest(usual, [{ path: 'b', marks: marks(0o755) }]), '');
  const special = [
    digest([file('a', { marks: marks(0o600) })]),
    digest([file('a', { marks: marks(0o640) })]),
    digest([file('a', { marks: marks(0o644), link: 'b' })]),
    digest([file('a', { marks: marks(0o644) })], [{ path: 'b', marks: marks(0o755) }]),
    digest([file('b/a', { marks: marks(0o644) })], [{ path: 'b', marks: marks(0o700) }]),
    digest([file('a', { marks: marks(0o644) })], [{ path: 'b', marks: marks(0o755), link: 'c' }]),
  ];
  assert.equal(new Set([...special, '']).size, 7);
  assert.equal(digest([file('a', { marks: marks(0o600, 77) })]), special[0]);
});

test('encodes file metadata with the maximum number of entries', () => {
  const files = Array.from({ length: FILES_COUNT_MAX }, (_, i) =>
    file(`f/${i}`, { marks: marks(0o664, 1_717_200_000_000_000 + i) }),
  );
  const { bytes } = encode({ files, folders: [] })!;
  assert.ok(bytes.byteLength < 15 * FILES_COUNT_MAX);
  const sorted = files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  assert.deepEqual(decode(bytes, bare(sorted)).files, sorted);
});

test('rejects invalid file metadata', () => {
  const isInvalid = (error: unknown): boolean => isSkeinError(error, 'BLOB_INVALID');
  const files = [file('a')];
  for (const [known, folders] of [
    [[], []],
    [[[0o1000, 0]], []],
    [[[-1, 0]], []],
    [[[0o644, 0, '../x']], []],
    [[[0o644, 0, '/etc/passwd']], []],
    [[[null, null]], [['../x', 0o755, 0]]],
    [[[null, null]], [['a', 0o755, 0]]],
    [[[null, null]], [['a/b', 0o755, 0]]],
    [
      [[null, null]],
      [
        ['b', 0o755, 0],
        ['b', 0o755, 0],
      ],
    ],
    [[[null, null]], [['b', 0o755, 0, '']]],
  ])
    assert.throws(() => decode(encodeWire([1, known, folders]), files), isInvalid);
  assert.throws(() => decode(encodeWire([2, [], []]), []), isInvalid);
  const later = encodeWire([1, [[0o600, 5, 'b', 'more']], [['c', 0o700, 5, 'd', 1]], 'more']);
  assert.deepEqual(decode(later, files), {
    files: [file('a', { marks: marks(0o600), link: 'b' })],
    folders: [{ path: 'c', marks: marks(0o700), link: 'd' }],
  });
});

test('decoding arbitrary bytes as file metadata either fails or yields safe paths', () => {
  const sound = encode(tree)!.bytes;
  const damaged = fc
    .tuple(fc.nat({ max: sound.byteLength - 1 }), fc.nat({ max: 255 }))
    .map(([at, byte]) => sound.map((before, i) => (i === at ? byte : before)));
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 100 }), damaged), (bytes) => {
      try {
        const read = decode(bytes, bare(tree.files));
        for (const { path, link } of [...read.files, ...read.folders])
          assert.ok(isSafePath(path) && (link === undefined || isSafePath(link)));
      } catch (error) {
        if (!isSkeinError(error, 'BLOB_INVALID')) throw error;
      }
    }),
    { numRuns: 3000 },
  );
});
