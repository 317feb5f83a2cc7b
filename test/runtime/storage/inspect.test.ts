/**
 * Goal: whatever happens to the files of a log with accepted runs, the node neither deletes it nor
 * starts without it.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { imageReader } from '../../../sim/ports/disk.ts';
import { SNAPSHOT_FORMAT } from '../../../src/core/cell/spec/limits.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import type { EncodedValue } from '../../../src/core/lib/encoded-value.ts';
import { isSkeinError } from '../../../src/errors.ts';
import {
  decodeSnapshotValue,
  encodeSnapshotValue,
} from '../../../src/protocol/snapshot-value-codec.ts';
import { inspectStorage } from '../../../src/runtime/storage/inspect.ts';
import { LogStore } from '../../../src/runtime/storage/log-store.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { decodeSnapshot, snapshotSlices } from '../../../src/runtime/storage/snapshot-file.ts';
import {
  acceptedRuns,
  DiskNode,
  filesOf,
  joinedBy,
  flipped,
  framesOf,
  without,
  type Image,
} from './accepted-runs.ts';
import { withoutPadding } from './support.ts';

const self = nodeId('self');
const plain = acceptedRuns(20);
const compacted = acceptedRuns(20, 15);
const [segment] = filesOf(plain).segments as [string];

/** Starts a node on the image and runs it for a minute. */
function kept(image: Image, why: RegExp): DiskNode {
  const node = new DiskNode(image).start();
  node.host.found();
  node.fake.pass(60_000);
  assert.deepEqual(node.image, image, 'no file has changed');
  assert.equal(node.host.member, '', 'it does not vote');
  assert.ok(node.host.holdsRuns);
  assert.match(node.host.damageText, why);
  return node;
}

test('the startup check preserves a damaged log and reports how much of it is readable', () => {
  const frames = framesOf(plain, segment);
  const half = frames[Math.floor(frames.length / 2)]!;
  kept(
    flipped(plain, segment, half + 40),
    /byte \d+: .*damaged\); 19 runs in it can be read.*skein log recover/,
  );
  kept(flipped(plain, segment, half), /damaged\); 19 runs/);
  kept(flipped(plain, segment, 40), /damaged\); 20 runs/);
});

test('the startup check preserves an unreadable snapshot if there is no other to fall back on', () => {
  const { snapshots, segments } = filesOf(compacted);
  assert.ok(snapshots.length > 0 && segments.length > 0);
  const [newest] = snapshots as [string];
  const middle = Math.floor(compacted.get(newest)!.length / 2);
  kept(flipped(compacted, newest, middle), /snapshot is damaged.*; (?:19|20) runs/);
  kept(without(compacted, ...snapshots), /there is no snapshot/);
  kept(without(compacted, ...segments), /its log is missing/);
});

test('a sole voter uses its log even if its identity file is missing or damaged', () => {
  for (const image of [
    without(plain, 'identity'),
    flipped(plain, 'identity', 3),
    without(compacted, 'identity'),
  ]) {
    const node = new DiskNode(image).start();
    node.fake.pass(5000);
    assert.equal(node.runs, 20);
    assert.ok(node.host.leader !== undefined);
    assert.equal(node.fake.notes.filter(({ event }) => event === 'identity-renewed').length, 1);
    assert.deepEqual(node.image.get('identity'), plain.get('identity'));
  }
});

test('the startup check discards and reports a torn write at the end of the log', () => {
  const bytes = withoutPadding(plain.get(segment)!);
  const node = new DiskNode(new Map(plain).set(segment, bytes.slice(0, -3))).start();
  node.fake.pass(5000);
  assert.equal(node.runs, 19);
  assert.equal(node.fake.notes.filter(({ event }) => event === 'log-cut').length, 1);
});

test("the startup check treats another node's log as damaged", () => {
  for (const image of [plain, without(plain, 'identity')]) {
    const found = inspectStorage(nodeId('other'), imageReader(image));
    assert.ok(found.type === 'damaged' && !found.empty);
    assert.notEqual(found.cellId, '');
  }
});

test('a log that has never contained a run does not block startup', () => {
  const empty = acceptedRuns(0);
  const node = new DiskNode(without(empty, 'identity')).start();
  assert.notEqual(node.host.member, '');
  assert.deepEqual(filesOf(node.image), { segments: [], snapshots: [] });
  assert.equal(inspectStorage(nodeId('other'), imageReader(empty)).type, 'blank');
});

test('a node finishes deleting its log at startup if a crash interrupted the deletion', () => {
  for (let ms = 0; ms < 60; ms += 1) {
    const node = new DiskNode(compacted).start();
    node.host.renewStorage(() => undefined);
    node.fake.pass(ms);
    const { image } = node;
    const found = inspectStorage(self, imageReader(image));
    if (found.type === 'whole' && found.identity.cellId !== '') continue;
    const again = new DiskNode(image).start();
    assert.deepEqual(filesOf(again.image), { segments: [], snapshots: [] });
    assert.deepEqual(again.disk.list(), ['identity']);
  }
});

test('data from a newer version prevents startup and is left unchanged', () => {
  for (const image of [withUnknownCommand(), withNextFormat()]) {
    const node = new DiskNode(image);
    assert.throws(
      () => node.start(),
      (error) => isSkeinError(error, 'LOG_NEWER'),
    );
    node.fake.pass(60_000);
    assert.deepEqual(node.image, image);
  }
});

test("the startup check fails with the file's name if a log file cannot be read", () => {
  const reader = imageReader(plain);
  const refused = {
    ...reader,
    read: (): never => {
      throw Object.assign(new Error(`EACCES: permission denied, open '${segment}'`), {
        code: 'EACCES',
      });
    },
  };
  assert.throws(
    () => inspectStorage(self, refused),
    (error) => isSkeinError(error, 'DISK_FAILED') && error.message.includes(segment),
  );
});

/** Returns an image whose last command is unknown to this version. */
function withUnknownCommand(): Image {
  const { disk, fake } = new DiskNode(plain);
  const recovered = recoverLog(disk);
  const log = new LogStore({ disk, clock: fake.process, recovered, fatal: assert.fail });
  const { index, term } = recovered.entries.at(-1)!;
  const data = Uint8Array.of(0x82, 0x18, 99, 0);
  log.persist({ entries: [{ index: index + 1, term, kind: 'command', data }] }, () => undefined);
  fake.pass(1000);
  return new Map(disk.syncedImage());
}

function withNextFormat(): Image {
  const image = new Map(compacted);
  for (const file of filesOf(compacted).snapshots) {
    const { meta, sections } = decodeSnapshot(image.get(file)!);
    const [header, ...runs] = sections;
    const [format, ...rest] = decodeSnapshotValue(header!) as readonly EncodedValue[];
    assert.ok(Number(format) <= SNAPSHOT_FORMAT);
    const next = encodeSnapshotValue([SNAPSHOT_FORMAT + 1, ...rest]);
    const [...slices] = snapshotSlices({ meta, sections: [next, ...runs] });
    image.set(file, Uint8Array.from(Buffer.concat(slices)));
  }
  return image;
}

test('a non-voting node reports when its stored runs cannot continue because there are no other voters', () => {
  const image = acceptedRuns(1);
  for (const [log, told] of [
    [image, true],
    [joinedBy(image, 'other', 'voters'), false],
  ] as const) {
    const node = new DiskNode(log);
    Object.assign(node.fake.context.init, { vote: false });
    node.start();
    assert.ok(node.host.holdsRuns);
    assert.equal(
      node.fake.notes.some(({ event }) => event === 'log-unused'),
      told,
    );
  }
});
