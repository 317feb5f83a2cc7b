import assert from 'node:assert/strict';
import test from 'node:test';
import { cellId, nodeId } from '../../../src/core/lib/ids.ts';
import { run } from '../../../src/runtime/flow.ts';
import { DiskGuard } from '../../../src/runtime/storage/disk-guard.ts';
import { readIdentity, writeIdentity } from '../../../src/runtime/storage/identity.ts';
import { listStorage } from '../../../src/runtime/storage/names.ts';
import {
  finishSettingAside,
  isLeaving,
  previousFiles,
  readPrevious,
  setAside,
} from '../../../src/runtime/storage/previous-log.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';
import { commands, LogNode, meta } from './support.ts';

const cell = cellId('a'.repeat(32));
const previous = { cell, agreed: 20, target: cellId('b'.repeat(32)), targetNodes: [nodeId('n')] };

test('a log stays intact if power fails while it is being archived', () => {
  const outcomes = new Set<string>();
  for (let i = 0; i < 200; i++) {
    const node = new LogNode({ seed: `aside ${i}`, segmentBytes: 100 });
    const guard = (): DiskGuard => new DiskGuard(assert.fail, node.process);
    const identity = { nodeId: nodeId('node-1'), storageId: 'a1b2', cellId: cell };
    writeIdentity(node.disk, guard(), identity, () => undefined);
    for (let index = 1; index <= 20; index += 4) node.persist({ entries: commands(index, 4) });
    node.save(meta(10));
    const { entries } = recoverLog(node.disk);
    run(setAside(node.disk, guard(), previous));
    node.run(i / 20);
    node.crash();
    if (readPrevious(node.disk) === undefined) {
      outcomes.add('not begun');
      assert.deepEqual(readIdentity(node.disk), identity);
      assert.deepEqual(recoverLog(node.disk).entries, entries);
      continue;
    }
    outcomes.add(isLeaving(node.disk) ? 'interrupted' : 'finished');
    if (isLeaving(node.disk)) run(finishSettingAside(node.disk, guard()));
    node.run();
    assert.deepEqual(readPrevious(node.disk), previous);
    assert.deepEqual(recoverLog(previousFiles(node.disk)).entries, entries);
    assert.equal(readIdentity(node.disk), undefined);
    assert.deepEqual(listStorage(node.disk).segments, []);
  }
  assert.equal(outcomes.size, 3);
});
