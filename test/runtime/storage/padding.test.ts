/** Small frames overwrite zeros that an earlier write has put at the end of the segment. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { salvageLog } from '../../../src/runtime/member/salvage.ts';
import { SEGMENT_BYTES } from '../../../src/runtime/storage/log-store.ts';
import { scanSegment } from '../../../src/runtime/storage/scan.ts';
import { command, commands, LogNode, meta, sameEntries } from './support.ts';

function written(count: number, size = 20) {
  const node = new LogNode({ segmentBytes: SEGMENT_BYTES });
  const lengths = new Set();
  node.persist({});
  for (const entry of commands(1, count, 1, size)) {
    node.persist({ entries: [entry] });
    lengths.add(node.disk.read(node.logFiles()[0]!).length);
  }
  const file = node.logFiles()[0]!;
  return { node, lengths, file, scan: scanSegment(node.disk.read(file), undefined) };
}

test('appending small records to a padded log file rarely changes its size', () => {
  const { node, file, lengths, scan } = written(500, 400);
  assert.ok(lengths.size < 50, `${lengths.size} lengths`);
  assert.ok(node.disk.read(file).length <= (9 / 8) * scan.end);
});

test('large log records are not padded', () => {
  const { node, file, scan } = written(3, 10_000);
  assert.equal(node.disk.read(file).length, scan.end);
});

test('padding is not reported as a torn write, and the log continues after a restart', () => {
  const { node, file, scan } = written(5);
  assert.ok(node.disk.read(file).length > scan.end);
  assert.deepEqual(salvageLog(node.disk, '').losses, []);
  const { torn, damage } = node.restart();
  assert.deepEqual({ torn, damage }, { torn: false, damage: undefined });
  node.persist({ entries: [command(6)] });
  sameEntries(node.restart().entries, commands(1, 6));
});

test('in a padded log segment, corruption counts as a torn write only in the last record', () => {
  const last = written(5);
  last.node.disk.flipBit(last.file, last.scan.end - 1, 0);
  const { torn, entries } = last.node.restart();
  assert.equal(torn, true);
  sameEntries(entries, commands(1, 4));
  const earlier = written(5);
  earlier.node.disk.flipBit(earlier.file, earlier.scan.frames.at(-1)!.offset - 1, 0);
  assert.match(earlier.node.restart().damage!.reason, /is damaged/);
});

test('a zeroed record in the middle of a log segment is reported as corruption', () => {
  const { node, file, scan } = written(5);
  const [from, to] = [scan.frames[2]!.offset, scan.frames[3]!.offset];
  node.disk.store(file, from, new Uint8Array(to - from), () => {});
  node.run();
  assert.equal(node.restart().damage?.offset, from);
});

test("a log segment's padding is removed before the next segment is created", () => {
  const { node, file, scan } = written(5);
  const installed = meta(50);
  node.log.installSnapshot(installed, [], () => {});
  node.run();
  node.log.persist({ snapshot: installed, entries: [] }, () => {});
  for (let step = 0; step < 10_000 && node.logFiles().length === 1; step += 1) node.run(0.01);
  assert.equal(node.logFiles().length, 2);
  assert.equal(node.disk.syncedImage().get(file)?.length, scan.end);
});
